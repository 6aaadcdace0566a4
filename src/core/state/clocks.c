#include "core/state/clocks.h"

#include "lib/base/hlc.h"

static struct clock_sample *find_sample_slot(struct clocks *c, const struct ulid *node)
{
    struct clock_sample *oldest = &c->samples[0];

    for (size_t i = 0; i < c->count; i++) {
        if (ulid_equal(&c->samples[i].node, node))
            return &c->samples[i];
        if (c->samples[i].seq < oldest->seq)
            oldest = &c->samples[i];
    }
    return c->count < CLOCKS_MAX ? &c->samples[c->count++] : oldest;
}

/* Larger readings can only be errors. Ignoring them keeps the arithmetic in range. */
#define WALL_MAX_MS (INT64_MAX / KITH_MS / 4)

static bool is_fresh(const struct clock_sample *s, kith_time own_wall_us)
{
    kith_time age = own_wall_us - s->own_wall_us;

    return age >= 0 && age <= CLOCKS_SAMPLE_TTL;
}

/* Computes the median skew. In the sorted offsets, the elements from index (n - 1) / 2 onwards are a majority, and
 * so are those up to index n / 2. */
kith_time clocks_measure_skew(const struct clocks *c, kith_time own_wall_us, size_t *ret_fresh_n)
{
    kith_time ahead[CLOCKS_MAX];
    size_t n = 0;

    for (size_t i = 0; i < c->count; i++) {
        const struct clock_sample *s = &c->samples[i];
        kith_time by_us = s->own_wall_us - s->their_wall_us;
        size_t at = n;

        if (!is_fresh(s, own_wall_us))
            continue;
        for (n++; at > 0 && ahead[at - 1] > by_us; at--)
            ahead[at] = ahead[at - 1];
        ahead[at] = by_us;
    }
    *ret_fresh_n = n;
    if (n > 0 && ahead[(n - 1) / 2] > HLC_MAX_AHEAD)
        return ahead[(n - 1) / 2];
    return n > 0 && ahead[n / 2] < -HLC_MAX_AHEAD ? ahead[n / 2] : 0;
}

void clocks_add_sample(struct clocks *c, const struct ulid *node, int64_t their_wall_ms,
                       kith_time own_wall_us)
{
    kith_time off_us;

    if (their_wall_ms < 0 || their_wall_ms > WALL_MAX_MS)
        return;
    *find_sample_slot(c, node) = (struct clock_sample){
        .node = *node,
        .own_wall_us = own_wall_us,
        .their_wall_us = their_wall_ms * KITH_MS,
        .seq = ++c->seq,
    };
    off_us = own_wall_us - their_wall_ms * KITH_MS;
    if (c->skew_us != 0 || off_us > HLC_MAX_AHEAD || off_us < -HLC_MAX_AHEAD)
        c->skew_us = clocks_measure_skew(c, own_wall_us, &c->fresh_n); /* rare */
}

kith_time clocks_skew(const struct clocks *c)
{
    return c->skew_us;
}

kith_time clocks_lag(const struct clocks *c)
{
    return c->skew_us < 0 ? -c->skew_us : 0;
}

bool clocks_skew_is_certain(const struct clocks *c)
{
    return c->fresh_n > 1;
}

/* Returns the number of fresh samples. *ret_ahead and *ret_behind count the samples for which this clock is more
 * than HLC_MAX_AHEAD ahead or behind. */
static size_t count_fresh(const struct clocks *c, kith_time own_wall_us, size_t *ret_ahead,
                          size_t *ret_behind)
{
    size_t fresh = 0;

    *ret_ahead = *ret_behind = 0;
    for (size_t i = 0; i < c->count; i++) {
        const struct clock_sample *s = &c->samples[i];

        if (!is_fresh(s, own_wall_us))
            continue;
        fresh++;
        *ret_ahead += s->own_wall_us - s->their_wall_us > HLC_MAX_AHEAD;
        *ret_behind += s->their_wall_us - s->own_wall_us > HLC_MAX_AHEAD;
    }
    return fresh;
}

bool clocks_is_ahead(const struct clocks *c, kith_time own_wall_us)
{
    size_t ahead, behind, fresh = count_fresh(c, own_wall_us, &ahead, &behind);

    return 2 * ahead > fresh;
}

bool clocks_agree(const struct clocks *c, kith_time own_wall_us)
{
    size_t ahead, behind, fresh = count_fresh(c, own_wall_us, &ahead, &behind);

    return 2 * (ahead + behind) < fresh;
}
