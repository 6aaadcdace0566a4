#include "metrics/forecast/novelty.h"

#include <math.h>
#include <string.h>

static void begin(struct novelty *n, float value)
{
    n->any = true;
    n->part = (fabsf(value) * .01f + 1e-6f) / NOVELTY_PARTS;
    n->low = value - n->part * NOVELTY_PARTS / 2;
    n->least = n->most = value;
}

/* Advances to `span`, expiring old hits. */
static void pass(struct novelty *n, uint32_t span)
{
    uint32_t by = span - n->span;

    for (unsigned i = 0; by && i < NOVELTY_PARTS; i++)
        n->left[i] = (uint8_t)(n->left[i] > by ? n->left[i] - by : 0);
    n->span = span;
}

/* Doubles the range upwards or downwards, merging pairs of buckets. */
static void widen(struct novelty *n, bool up)
{
    uint8_t left[NOVELTY_PARTS] = {0};

    for (unsigned i = 0; i < NOVELTY_PARTS; i++) {
        uint8_t *to = &left[i / 2 + (up ? 0 : NOVELTY_PARTS / 2)];

        *to = n->left[i] > *to ? n->left[i] : *to;
    }
    if (!up)
        n->low -= n->part * NOVELTY_PARTS;
    n->part *= 2;
    memcpy(n->left, left, sizeof(left));
}

static bool is_seen(const struct novelty *n, int i)
{
    return i >= 0 && i < NOVELTY_PARTS && n->left[i];
}

/* Returns the signed distance to the nearest recently hit bucket, or NOVELTY_BUCKETS if there is none. */
static int nearest(const struct novelty *n, int at)
{
    for (int away = 0; away < NOVELTY_PARTS; away++) {
        if (is_seen(n, at - away))
            return -away;
        if (is_seen(n, at + away))
            return away;
    }
    return NOVELTY_PARTS;
}

float novelty_add(struct novelty *n, uint32_t hour, float value, float range, float *ret_near)
{
    bool first = !n->any;

    if (first)
        begin(n, value);
    /* If the clock was set back, existing hits age from the new time. */
    n->span = first || hour / NOVELTY_SPAN < n->span ? hour / NOVELTY_SPAN : n->span;
    pass(n, hour / NOVELTY_SPAN);
    while (value < n->low || value >= n->low + n->part * NOVELTY_PARTS)
        widen(n, value >= n->low);
    int at = (int)((value - n->low) / n->part);

    at = at < NOVELTY_PARTS ? at : NOVELTY_PARTS - 1;
    int away = nearest(n, at);
    float far = fabsf((float)away) * n->part, all = fmaxf(n->most - n->least, range);

    *ret_near = away == NOVELTY_PARTS ? value : value + (float)away * n->part;
    n->left[at] = NOVELTY_HOURS / NOVELTY_SPAN;
    n->least = fminf(n->least, value);
    n->most = fmaxf(n->most, value);
    return first || away == 0 ? 0 : all > far ? far / all : 1;
}
