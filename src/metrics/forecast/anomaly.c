#include "metrics/forecast/anomaly.h"

#include <math.h>
#include <string.h>

#define SILENT_S (2 * 86400u)
#define FINE     .02f /* the novelty that scores 1 */
#define HOUR_S   3600u

void anomaly_init(struct anomaly *o, uint32_t step_s)
{
    memset(o, 0, sizeof(*o));
    minutes_init(&o->next, step_s, 1);
}

/* Scores the novelty of a value. Like the forecast, it works on square roots. */
static float look_at_value(struct anomaly *o, uint64_t at_s, float root)
{
    float near, share = novelty_add(&o->value, (uint32_t)(at_s / HOUR_S), root,
                                    .1f * fmaxf(o->value.most, root), &near);

    o->near = (double)near * near;
    return log2f(1 + share / FINE);
}

/* Scores the novelty of the mean of the recent forecast errors. */
static float look_at_misses(struct anomaly *o, uint64_t at_s)
{
    float sum = 0, near;

    o->misses[o->misses_n++ % ANOMALY_MISSES] = o->next.miss;
    for (unsigned i = 0; i < ANOMALY_MISSES; i++)
        sum += o->misses[i];
    if (o->misses_n <= ANOMALY_MISSES)
        return 0;
    return .7f * log2f(1 + novelty_add(&o->miss, (uint32_t)(at_s / HOUR_S), sum / ANOMALY_MISSES,
                                       .05f * o->value.most, &near) /
                               FINE);
}

static bool is_alarm(struct anomaly *o, uint64_t at_s)
{
    if (o->score < ANOMALY_ALARM || at_s < o->begin_s + SILENT_S)
        return false;
    if (o->alarm_s && at_s >= o->alarm_s &&
        at_s - o->alarm_s < (uint64_t)ANOMALY_QUIET * o->next.step_s && o->score <= o->worst)
        return false;
    o->alarm_s = at_s;
    o->worst = o->score;
    return true;
}

void anomaly_recall(struct anomaly *o, uint64_t at_s, double value)
{
    if (!o->begin_s)
        o->begin_s = at_s;
    look_at_value(o, at_s, value > 0 ? (float)sqrt(value) : 0);
}

bool anomaly_add(struct anomaly *o, uint64_t at_s, double value)
{
    float root = value > 0 ? (float)sqrt(value) : 0;

    if (!o->begin_s || at_s < o->begin_s)
        o->begin_s = at_s;
    o->expected = o->next.next;
    minutes_add(&o->next, at_s, value);
    float alone = look_at_value(o, at_s, root), hour = look_at_misses(o, at_s);

    o->score = alone + hour;
    o->as_a_whole = hour > alone;
    return is_alarm(o, at_s);
}
