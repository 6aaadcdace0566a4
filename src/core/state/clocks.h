#ifndef KITH_STATE_CLOCKS_H
#define KITH_STATE_CLOCKS_H
/*
 * Detects whether this host's clock is ahead of most others. They would then refuse its timestamps or, worse, its
 * writes would win over later ones. So it writes no timestamped rows until its clock is corrected. The decision uses
 * the clock readings that other hosts sent recently. A clock that is behind harms no other host; its host adopts the
 * time of the others' timestamps. Internal to src/core/state.
 */
#include "lib/base/time.h"
#include "lib/base/ulid.h"

/* Peers remembered; the one heard of longest ago gives way. More than anybody's observers. */
#define CLOCKS_MAX 32
/* What was heard longer ago, by its own clock, is no evidence: one of the two was set since. */
#define CLOCKS_FRESH (10 * KITH_SEC)

struct clock_seen {
    struct ulid node;
    kith_time own_wall_us, their_wall_us; /* at the same moment, less the time on the way */
    uint64_t order;
};

struct clocks { /* a zeroed one is valid and empty */
    struct clock_seen seen[CLOCKS_MAX];
    size_t count;
    uint64_t order;
    kith_time off_us; /* see clocks_off() */
    size_t heard;     /* of so many lately, when that was judged */
};

void clocks_saw(struct clocks *c, const struct ulid *node, int64_t their_wall_ms,
                kith_time own_wall_us);
/* How far this clock is ahead of more than half of those heard of lately, at least; negative: behind. 0: by no more
 * than HLC_MAX_AHEAD. As of the last clocks_saw(). */
kith_time clocks_off(const struct clocks *c);
/* What is to be added to this clock for the time that most others have; 0 unless it is behind that. */
kith_time clocks_late(const struct clocks *c);
/* And two at least say so: of two hosts nobody knows whose clock is wrong. */
bool clocks_sure(const struct clocks *c);
/* Ahead of more than half of those heard of lately by more than HLC_MAX_AHEAD. */
bool clocks_ahead(const struct clocks *c, kith_time own_wall_us);
/* Within HLC_MAX_AHEAD, either way, of more than half of those heard of lately: it is right. */
bool clocks_agree(const struct clocks *c, kith_time own_wall_us);

#endif
