#include "metrics/forecast/profile.h"

#include <assert.h>
#include <string.h>

#define SEEN_MAX 15u

void profile_init(struct profile *p, uint32_t period_s, unsigned intervals, unsigned warmup,
                  float weight)
{
    assert(intervals > 0 && intervals <= PROFILE_INTERVALS_MAX && period_s % intervals == 0 &&
           warmup <= SEEN_MAX);
    memset(p, 0, sizeof(*p));
    p->period_s = period_s;
    p->intervals = (uint16_t)intervals;
    p->warmup = (uint8_t)warmup;
    p->weight = weight;
}

static unsigned periods_seen(const struct profile *p, unsigned interval)
{
    return (unsigned)p->seen[interval / 2] >> 4 * (interval % 2) & SEEN_MAX;
}

static void finish_interval(struct profile *p)
{
    float *mean = &p->mean[p->current], value = p->current_sum / (float)p->current_n;
    unsigned seen = periods_seen(p, p->current);

    *mean += (value - *mean) * (seen < p->warmup ? 1 / ((float)seen + 1) : p->weight);
    if (seen < SEEN_MAX)
        p->seen[p->current / 2] = (uint8_t)(p->seen[p->current / 2] + (1u << 4 * (p->current % 2)));
    p->current_n = 0;
    p->current_sum = 0;
}

void profile_add(struct profile *p, uint64_t at_s, float value)
{
    uint16_t interval = (uint16_t)(at_s % p->period_s / (p->period_s / p->intervals));

    if (p->current_n > 0 && interval != p->current)
        finish_interval(p);
    p->current = interval;
    p->current_sum += value;
    p->current_n++;
}

bool profile_read(const struct profile *p, uint64_t at_s, float *ret)
{
    uint32_t interval_s = p->period_s / p->intervals;
    uint64_t from_middle_s = at_s % p->period_s + p->period_s - interval_s / 2;
    unsigned before = (unsigned)(from_middle_s / interval_s) % p->intervals;
    unsigned after = (before + 1) % p->intervals;
    float fraction = (float)(from_middle_s % interval_s) / (float)interval_s;

    if (periods_seen(p, before) == 0 || periods_seen(p, after) == 0)
        return false;
    *ret = p->mean[before] + (p->mean[after] - p->mean[before]) * fraction;
    return true;
}
