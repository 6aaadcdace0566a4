#ifndef KITH_SIM_CHECK_H
#define KITH_SIM_CHECK_H
/*
 * The safety checker. After every step of every host it checks that none of these has happened:
 *
 * - an effect is executed before the batch that it waits for is on disk
 * - a client receives an acknowledgement of a command that is not on disk
 * - a row has two contents under one version, reaches another host before its origin has it on disk, or is an owned row
 *   that a host other than its owner has written
 * - a stored row disappears without having expired, although neither the host that stored it nor the host that it
 *   belongs to was forgotten
 * - data that only a forgotten host had reaches another host after the forgotten one has started again
 * - an instance starts although a service that it needs has not recently been healthy in its host's own view
 * - a port is assigned twice on a host, or an instance is started twice (reported by sim_procs.h)
 *
 * At the end it checks that all acknowledged changes are on every host, and that deleted rows stay deleted. No row may
 * be older than the newest version that was ever on a disk, except for what a host wrote before it was forgotten and
 * started again.
 */
#include "core/state/members.h"
#include "core/wire/effect.h"
#include "sim/disk.h"

#define CHECK_VIOLATIONS_MAX 16

struct check;

/* With `off`, the per-step and final checks are skipped, but check_violation() still records. */
struct check *check_new(uint32_t hosts, bool off);
void check_free(struct check *c);
void check_set_node(struct check *c, uint32_t host, const struct ulid *node);
/* Allows the host's writes so far to be lost. With `gone`, the host itself is gone, and rows that it sent may still
 * arrive at any time. */
void check_on_data_dropped(struct check *c, uint32_t host, kith_time now_us, bool gone);
/* Call when a host's daemon starts. Clears the record of the services that it saw healthy. */
void check_on_boot(struct check *c, uint32_t host);
/* Call when a host's daemon has exited. Its batches after token `kept` are lost. They must never have been sent, so
 * their versions may be reused. */
void check_on_crash(struct check *c, uint32_t host, uint64_t kept);

/* Checks one step of a host: its effects before they are executed, and its resulting state. */
void check_step(struct check *c, uint32_t host, kith_time now_us, const struct effects *effects,
                const struct state *state, const struct members *members, const struct disk *disk);

/* Returns whether the host drops all its rows in this step, because it was forgotten. */
bool check_is_state_reset(const struct effects *effects);

/* Call when a client has received the acknowledgement of a command. */
void check_acknowledged(struct check *c, uint32_t host, kith_time now_us,
                        const struct ulid *command, const struct disk *disk);

/* Call after convergence. Compares one peer's state with everything that was ever on disk or acknowledged. */
void check_final(struct check *c, uint32_t host, kith_time now_us, const struct state *state);

/* Records a violation. */
void check_violation(struct check *c, uint32_t host, kith_time now_us, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The first CHECK_VIOLATIONS_MAX messages. */
size_t check_get_violations(const struct check *c, const char *const **ret);
size_t check_acknowledged_count(const struct check *c);

#endif
