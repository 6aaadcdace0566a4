#ifndef KITH_GOSSIP_TOMBSTONE_GC_H
#define KITH_GOSSIP_TOMBSTONE_GC_H
/*
 * Garbage collection of tombstones. A tombstone keeps a stale copy of its row from coming back. So it stays until every
 * member that is not forgotten, dead or alive, has confirmed that it holds it. After that no stale copy exists.
 *
 * Time is divided into periods by the wall clock. A member that holds tombstones older than the last full period
 * publishes a row with the cutoff time and the digest of those tombstones. Once the rows of all members are equal, all
 * hold the same tombstones, and each drops them. Its row then records up to when they are gone, so that slower and new
 * members drop them too, and no member accepts them again from another. A member that has confirmed a period writes no
 * more tombstones into it, regardless of its clock.
 *
 * An absent member blocks all collection until it confirms or is forgotten (reap.h: a month). A forgotten member that
 * returns starts again. A cluster in which nothing is deleted writes no such rows. A peer with a wrong clock delays its
 * confirmation until the clock is right.
 */
#include "core/gossip/common/gossip_ctx.h"

/* With all members present, a tombstone stays for one to two periods: far longer than any frame is in flight. */
#define TOMBSTONE_GC_PERIOD KITH_HOUR
#define TOMBSTONE_GC_CHECKS 60 /* per period */
/* A tombstone may arrive after its period was collected, to replace a stale row that was delayed even longer. Only
 * that one peer accepts it, so its digest never matches the others'. Such tombstones are dropped once nothing has
 * been collected for this many periods. */
#define TOMBSTONE_GC_LATE_PERIODS 2
/* After late tombstones arrive (from a host that was away, or whose clock was behind), nothing is confirmed for the
 * period divided by this value: their rows may still be in flight. */
#define TOMBSTONE_GC_QUIET_DIVISOR 6

struct tombstone_gc {
    struct gossip_ctx *core;
    kith_time period_us;
    kith_time next_check_us;
    kith_time quiet_until_us; /* nothing is confirmed before this time */
    uint64_t late_count;      /* the last value of state_late_tombstones() */
};

/* period_us: 0 for the default. */
void tombstone_gc_start(struct tombstone_gc *gc, struct gossip_ctx *core, struct turn *t,
                        kith_time period_us);
void tombstone_gc_on_time(struct tombstone_gc *gc, struct turn *t);
kith_time tombstone_gc_deadline(const struct tombstone_gc *gc);

#endif
