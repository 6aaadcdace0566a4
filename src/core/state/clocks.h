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

/* Maximum number of peers with a sample; the oldest sample is evicted. It exceeds the number of observers of any
 * host. */
#define CLOCKS_MAX 32
/* Older samples, by the local clock, are ignored: either clock may have been set since. */
#define CLOCKS_SAMPLE_TTL (10 * KITH_SEC)

struct clock_sample {
    struct ulid node;
    kith_time own_wall_us, their_wall_us; /* simultaneous readings, apart from network delay */
    uint64_t seq;
};

struct clocks { /* valid and empty when zeroed */
    struct clock_sample samples[CLOCKS_MAX];
    size_t count;
    uint64_t seq;
    kith_time skew_us; /* see clocks_skew() */
    size_t fresh_n;    /* number of fresh samples that `skew_us` is based on */
};

void clocks_add_sample(struct clocks *c, const struct ulid *node, int64_t their_wall_ms,
                       kith_time own_wall_us);
/* Returns a lower bound on how far this clock is ahead of a majority of the fresh samples; negative if it is behind,
 * and 0 if the skew is within HLC_MAX_AHEAD. Updated only by clocks_add_sample(). */
kith_time clocks_skew(const struct clocks *c);
/* The same from the samples that are fresh now, which excludes those from before a step of this clock. */
kith_time clocks_measure_skew(const struct clocks *c, kith_time own_wall_us, size_t *ret_fresh_n);
/* Returns how far this clock is behind the majority, or 0 if it is not behind. */
kith_time clocks_lag(const struct clocks *c);
/* Whether the skew is based on at least two peers. With only two hosts, either clock could be the wrong one. */
bool clocks_skew_is_certain(const struct clocks *c);
/* Whether this clock is more than HLC_MAX_AHEAD ahead of a majority of the fresh samples. */
bool clocks_is_ahead(const struct clocks *c, kith_time own_wall_us);
/* Whether this clock is within HLC_MAX_AHEAD of a majority of the fresh samples, and so counts as correct. */
bool clocks_agree(const struct clocks *c, kith_time own_wall_us);

#endif
