#include "metrics/forecast/profile.h"

#include <assert.h>
#include <string.h>

#define SEEN_MOST 15u

void profile_init(struct profile *p, uint32_t period_s, unsigned parts, unsigned plain,
                  float weight)
{
    assert(parts > 0 && parts <= PROFILE_PARTS_MAX && period_s % parts == 0 && plain <= SEEN_MOST);
    memset(p, 0, sizeof(*p));
    p->period_s = period_s;
    p->parts = (uint16_t)parts;
    p->plain = (uint8_t)plain;
    p->weight = weight;
}

static unsigned seen_of(const struct profile *p, unsigned part)
{
    return (unsigned)p->seen[part / 2] >> 4 * (part % 2) & SEEN_MOST;
}

static void take_over(struct profile *p)
{
    float *mean = &p->mean[p->now], value = p->now_sum / (float)p->now_n;
    unsigned seen = seen_of(p, p->now);

    *mean += (value - *mean) * (seen < p->plain ? 1 / ((float)seen + 1) : p->weight);
    if (seen < SEEN_MOST)
        p->seen[p->now / 2] = (uint8_t)(p->seen[p->now / 2] + (1u << 4 * (p->now % 2)));
    p->now_n = 0;
    p->now_sum = 0;
}

void profile_add(struct profile *p, uint64_t at_s, float value)
{
    uint16_t part = (uint16_t)(at_s % p->period_s / (p->period_s / p->parts));

    if (p->now_n > 0 && part != p->now)
        take_over(p);
    p->now = part;
    p->now_sum += value;
    p->now_n++;
}

bool profile_read(const struct profile *p, uint64_t at_s, float *ret)
{
    uint32_t part_s = p->period_s / p->parts;
    uint64_t from_middle_s = at_s % p->period_s + p->period_s - part_s / 2;
    unsigned before = (unsigned)(from_middle_s / part_s) % p->parts;
    unsigned after = (before + 1) % p->parts;
    float share = (float)(from_middle_s % part_s) / (float)part_s;

    if (seen_of(p, before) == 0 || seen_of(p, after) == 0)
        return false;
    *ret = p->mean[before] + (p->mean[after] - p->mean[before]) * share;
    return true;
}
