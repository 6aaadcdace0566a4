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

/* off: only what others report (check_violation) is kept, nothing is looked at. */
struct check *check_new(uint32_t hosts, bool off);
void check_free(struct check *c);
void check_host(struct check *c, uint32_t host, const struct ulid *node);
/* A host's daemon starts: what it saw healthy before is forgotten. */
/* What its host wrote until now may be lost; `gone` with the host: what it had sent may still come. */
void check_dropped(struct check *c, uint32_t host, kith_time now_us, bool gone);
void check_boot(struct check *c, uint32_t host);
/* A host's daemon ended: of what it gave to its disk in this run, batches after `kept` are lost. Nobody
 * was to hear of them, so their versions may be used again. */
void check_crash(struct check *c, uint32_t host, uint64_t kept);

/* One step of a host: its effects before they are executed, what it holds after it. */
void check_step(struct check *c, uint32_t host, kith_time now_us, const struct effects *effects,
                const struct state *state, const struct members *members, const struct disk *disk);

/* The host was forgotten, and drops all its rows in this step. */
bool check_starts_empty(const struct effects *effects);

/* A client was told that its command is done. */
void check_acknowledged(struct check *c, uint32_t host, kith_time now_us,
                        const struct ulid *command, const struct disk *disk);

/* After convergence: what one peer holds, against all that was ever on disk or acknowledged. */
void check_final(struct check *c, uint32_t host, kith_time now_us, const struct state *state);

void check_violation(struct check *c, uint32_t host, kith_time now_us, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
size_t check_violations(const struct check *c,
                        const char *const **ret); /* the first few, as text */
size_t check_acknowledged_count(const struct check *c);

#endif
