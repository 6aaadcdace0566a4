#ifndef KITH_SIM_PROCS_H
#define KITH_SIM_PROCS_H
/*
 * The processes of one virtual host, as kith-run manages them. They outlive the daemon, keep their exit status until it
 * is read, listen shortly after their start, and obey signals, sometimes late.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"
#include "lib/base/rng.h"
#include "sim/faults.h"
#include "sim/sim_queue.h"

/* This program never passes its health checks. */
#define PROCS_NEVER_HEALTHY "/usr/bin/bad"
/* This program exits on its own after a random time. */
#define PROCS_EXITS "/usr/bin/job"

struct sim_procs;

struct sim_procs *sim_procs_new(uint32_t host, struct rng *rng, struct sim_queue *queue,
                                struct fault_counts *counts);
void sim_procs_free(struct sim_procs *p);

/* Starts a process. Returns NULL, or a safety violation: another live process on this host has one of its ports, or
 * the instance is already running. */
const char *sim_procs_start(struct sim_procs *p, const struct effect_start *start,
                            const struct event_started *data /* sim/sim_data_dirs.h */,
                            uint32_t run, kith_time now_us, kith_time wall_us);
void sim_procs_reserve_ports(struct sim_procs *p, const struct effect_probe_ports *claim,
                             uint32_t run, kith_time now_us);
void sim_procs_signal(struct sim_procs *p, const struct effect_signal *signal, kith_time now_us);
void sim_procs_check(struct sim_procs *p, const struct effect_check *check, uint32_t run,
                     kith_time now_us);
/* Field `b` of a SIM_CHECKED item. */
enum procs_check { PROCS_BAD, PROCS_GOOD, PROCS_REFUSED, PROCS_TIMEOUT };

/* Returns whether the process has been healthy since `from_us`, and was not signalled to stop. */
bool sim_procs_is_healthy(struct sim_procs *p, const struct ulid *instance, kith_time from_us,
                          kith_time now_us);
/* Returns whether the process was still healthy at `from_us` or later, even if it has exited since. */
bool sim_procs_was_healthy(struct sim_procs *p, const struct ulid *instance, kith_time from_us,
                           kith_time now_us);
/* For disturb.h: records that the service has enough healthy instances without this one. */
void sim_procs_mark_surplus(struct sim_procs *p, const struct ulid *instance, kith_time now_us);
bool sim_procs_was_surplus(struct sim_procs *p, const struct ulid *instance, kith_time from_us);
bool sim_procs_is_listening(struct sim_procs *p, uint16_t port, kith_time now_us);
void sim_procs_clean(struct sim_procs *p, const struct ulid *instance);

/* Converts SIM_STARTED, SIM_CLAIMED, SIM_EXITED or SIM_CHECKED into the event for the daemon, with lists in `mem`.
 * Returns false if the item is stale. */
bool sim_procs_make_event(struct sim_procs *p, const struct sim_item *item, struct event *ret,
                          struct arena *mem);

/* Appends SERVICE/SLOT, the name that sim_procs_find_live() takes. */
void sim_procs_print_slot(struct buf *out, const struct effect_start *start);
/* Returns the instance of a live process of this slot, or NULL. Uses the real exit time, even if the daemon learns
 * of it later. */
const struct ulid *sim_procs_find_live(struct sim_procs *p, const char *name, kith_time now_us);

/* Sets the time at which the process is stopped, whether or not its daemon is running. */
void sim_procs_set_lease(struct sim_procs *p, const struct ulid *instance, kith_time until_us);
/* Handles SIM_LEASE_EXPIRY. Returns true when the process is first signalled because its lease expired. */
bool sim_procs_expire_lease(struct sim_procs *p, const struct sim_item *item);
/* Returns whether the process's lease expires by `by_us`. */
bool sim_procs_lease_expires(struct sim_procs *p, const struct ulid *instance, kith_time by_us);

/* Removes all processes, without leaving an exit status. */
void sim_procs_power_off(struct sim_procs *p, kith_time now_us);
/* Makes a random process exit or, with `unhealthy`, fail its checks for a while. Returns false if none runs. */
bool sim_procs_fail_one(struct sim_procs *p, bool unhealthy, kith_time now_us);
/* Simulates another program binding a port: the next port reservation fails once. */
void sim_procs_take_port(struct sim_procs *p);
size_t sim_procs_count_running(const struct sim_procs *p);

/* Lists the processes that a starting daemon finds. One that ignored its stop signal counts as running normally
 * again, because the new daemon does not know of the signal. */
void sim_procs_list_found(struct sim_procs *p, struct event_start *ret, struct arena *mem);

#endif
