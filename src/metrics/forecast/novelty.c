#include "metrics/forecast/novelty.h"

#include <math.h>
#include <string.h>

static void init_range(struct novelty *n, float value)
{
    n->started = true;
    n->width = (fabsf(value) * .01f + 1e-6f) / NOVELTY_BUCKETS;
    n->low = value - n->width * NOVELTY_BUCKETS / 2;
    n->min = n->max = value;
}

/* Advances to `span`, expiring old hits. */
static void age_buckets(struct novelty *n, uint32_t span)
{
    uint32_t elapsed = span - n->span;

    for (unsigned i = 0; elapsed && i < NOVELTY_BUCKETS; i++)
        n->ttl[i] = (uint8_t)(n->ttl[i] > elapsed ? n->ttl[i] - elapsed : 0);
    n->span = span;
}

/* Doubles the range upwards or downwards, merging pairs of buckets. */
static void double_range(struct novelty *n, bool up)
{
    uint8_t ttl[NOVELTY_BUCKETS] = {0};

    for (unsigned i = 0; i < NOVELTY_BUCKETS; i++) {
        uint8_t *to = &ttl[i / 2 + (up ? 0 : NOVELTY_BUCKETS / 2)];

        *to = n->ttl[i] > *to ? n->ttl[i] : *to;
    }
    if (!up)
        n->low -= n->width * NOVELTY_BUCKETS;
    n->width *= 2;
    memcpy(n->ttl, ttl, sizeof(ttl));
}

static bool is_seen(const struct novelty *n, int i)
{
    return i >= 0 && i < NOVELTY_BUCKETS && n->ttl[i];
}

/* Returns the signed distance to the nearest recently hit bucket, or NOVELTY_BUCKETS if there is none. */
static int find_nearest_hit(const struct novelty *n, int at)
{
    for (int offset = 0; offset < NOVELTY_BUCKETS; offset++) {
        if (is_seen(n, at - offset))
            return -offset;
        if (is_seen(n, at + offset))
            return offset;
    }
    return NOVELTY_BUCKETS;
}

float novelty_add(struct novelty *n, uint32_t hour, float value, float range, float *ret_near)
{
    bool first = !n->started;

    if (first)
        init_range(n, value);
    /* If the clock was set back, existing hits age from the new time. */
    n->span = first || hour / NOVELTY_SPAN < n->span ? hour / NOVELTY_SPAN : n->span;
    age_buckets(n, hour / NOVELTY_SPAN);
    while (value < n->low || value >= n->low + n->width * NOVELTY_BUCKETS)
        double_range(n, value >= n->low);
    int at = (int)((value - n->low) / n->width);

    at = at < NOVELTY_BUCKETS ? at : NOVELTY_BUCKETS - 1;
    int offset = find_nearest_hit(n, at);
    float distance = fabsf((float)offset) * n->width, scale = fmaxf(n->max - n->min, range);

    *ret_near = offset == NOVELTY_BUCKETS ? value : value + (float)offset * n->width;
    n->ttl[at] = NOVELTY_HOURS / NOVELTY_SPAN;
    n->min = fminf(n->min, value);
    n->max = fmaxf(n->max, value);
    return first || offset == 0 ? 0 : scale > distance ? distance / scale : 1;
}
