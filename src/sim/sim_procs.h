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

/* This program never answers its checks. */
#define PROCS_NEVER_HEALTHY "/usr/bin/bad"
/* This one ends by itself after a while. */
#define PROCS_ENDS "/usr/bin/job"

struct sim_procs;

struct sim_procs *sim_procs_new(uint32_t host, struct rng *rng, struct sim_queue *queue,
                                struct fault_counts *counts);
void sim_procs_free(struct sim_procs *p);

/* Start: NULL, or what is wrong with it (a safety violation): a port that another live process here
 * has, an instance that runs already. */
const char *sim_procs_start(struct sim_procs *p, const struct effect_start *start,
                            const struct event_started *data /* sim/sim_data_dirs.h */,
                            uint32_t run, kith_time now_us, kith_time wall_us);
void sim_procs_claim(struct sim_procs *p, const struct effect_claim *claim, uint32_t run,
                     kith_time now_us);
void sim_procs_signal(struct sim_procs *p, const struct effect_signal *signal, kith_time now_us);
void sim_procs_check(struct sim_procs *p, const struct effect_check *check, uint32_t run,
                     kith_time now_us);
/* b of a SIM_CHECKED item. */
enum procs_check { PROCS_BAD, PROCS_GOOD, PROCS_REFUSED, PROCS_SILENT };

/* Answers its checks since before `from_us`, and was not told to end. */
bool sim_procs_is_healthy(struct sim_procs *p, const struct ulid *instance, kith_time from_us,
                          kith_time now_us);
/* The same at `from_us` or later. */
bool sim_procs_was_healthy(struct sim_procs *p, const struct ulid *instance, kith_time from_us,
                           kith_time now_us);
bool sim_procs_listens(struct sim_procs *p, uint16_t port, kith_time now_us);
void sim_procs_clean(struct sim_procs *p, const struct ulid *instance);

/* SIM_STARTED, SIM_CLAIMED, SIM_EXITED, SIM_CHECKED: fills the event to hand to the daemon. False:
 * it is not there any more. Lists in mem. */
bool sim_procs_item(struct sim_procs *p, const struct sim_item *item, struct event *ret,
                    struct arena *mem);

/* What service and slot a process is of, as the next two name it. */
void sim_procs_name(struct buf *out, const struct effect_start *start);
/* The instance of one that lives; NULL: none does. Its daemon may hear of its end later. */
const struct ulid *sim_procs_of(struct sim_procs *p, const char *name, kith_time now_us);

/* It may run until then, and is ended by itself, whatever became of its daemon. */
void sim_procs_lease(struct sim_procs *p, const struct ulid *instance, kith_time until_us);
/* SIM_LAPSE. True: now it is told to end for that. */
bool sim_procs_lapse(struct sim_procs *p, const struct sim_item *item);
/* It would be by then. */
bool sim_procs_lapses(struct sim_procs *p, const struct ulid *instance, kith_time by_us);

void sim_procs_power_off(
    struct sim_procs *p,
    kith_time now_us); /* all are gone, and their run directories say nothing */
bool sim_procs_fail_one(struct sim_procs *p, bool sick,
                        kith_time now_us); /* one ends, or is sick for a while */
void sim_procs_take_port(
    struct sim_procs *p); /* somebody else binds a port: the next claim fails once */
size_t sim_procs_running(const struct sim_procs *p);

/* What a starting daemon finds. What was told to end and did not goes on: the new daemon knows nothing of it. */
void sim_procs_found(struct sim_procs *p, struct event_start *ret, struct arena *mem);

#endif
