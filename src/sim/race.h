#ifndef KITH_SIM_RACE_H
#define KITH_SIM_RACE_H
/*
 * Clients that race for one key and one lock. Each host has one, which talks to that host's peer. A client increments
 * the key by compare-and-set on the value that its peer shows. It also opens a session, acquires the lock, holds it for
 * a while and releases it. These invariants hold under all faults:
 *
 * - No two acknowledged increments produce the same number. The final value is at least the number of acknowledged
 *   increments, and at most that plus the number of increments with an unknown outcome.
 * - No two clients are granted the lock with the same LockIndex.
 *
 * After healing, every client has to succeed once more. Then it stops.
 */
#include "sim/site.h"

#define RACE_ROUTE (1ull << 62)

struct race;

/* If `counters` is not 0, only the clients of the first `counters` hosts run, and they only increment the key. */
struct race *race_new(struct site_world *w, uint32_t counters);
void race_free(struct race *r); /* accepts NULL */

/* Runs one action of the host's client. Returns the time of its next action, or KITH_NEVER. */
kith_time race_act(struct race *r, uint32_t host, kith_time now_us);
void race_on_reply(struct race *r, uint32_t host, uint64_t route, struct bytes frame,
                   kith_time now_us);

/* Call when the faults have healed. */
void race_heal(struct race *r);
/* Returns whether every client has succeeded since healing. If not, *why names one. */
bool race_has_recovered(const struct race *r, struct buf *why);
/* Checks the key's final value on this host. */
void race_check_final(struct race *r, uint32_t host, kith_time now_us);

struct race_counts {
    uint64_t counted, locked;    /* successful increments and lock acquisitions */
    uint64_t conflicts, refused; /* failed conditions; errors that changed nothing */
    uint64_t unknown;            /* increments with an unknown outcome */
    kith_time p50_us, p99_us;    /* latency of increments, including failed conditions */
};

struct race_counts race_counts(const struct race *r);

#endif
