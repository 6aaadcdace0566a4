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
#include "core/gossip/common/core.h"

/* Tombstones stay for one to two of these when all members are there: far longer than any frame is under way. */
#define TOMBSTONE_GC_PERIOD KITH_HOUR
#define TOMBSTONE_GC_LOOKS  60 /* in a period */
/* One that comes after it was collected, over a stale row that was under way even longer, is taken by that peer alone,
 * and the digests of the others' never match its own. It is dropped when nothing was collected for so many periods. */
#define TOMBSTONE_GC_LATE 2
/* After tombstones that came late, as from a host that was away or whose clock was behind, none is confirmed for this
 * part of a period: their rows may be under way still. */
#define TOMBSTONE_GC_QUIET 6

struct tombstone_gc {
    struct core *core;
    kith_time period_us;
    kith_time look_us;
    kith_time quiet_us; /* until then nothing is confirmed */
    uint64_t late;      /* state_late_tombstones() by now */
};

/* period_us: 0 for the default. */
void tombstone_gc_start(struct tombstone_gc *c, struct core *core, struct turn *t,
                        kith_time period_us);
void tombstone_gc_time(struct tombstone_gc *c, struct turn *t);
kith_time tombstone_gc_deadline(const struct tombstone_gc *c);

#endif
