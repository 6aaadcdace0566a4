#include "core/mesh/concurrency.h"

#include "lib/base/isqrt.h"

#define MILLI     UINT64_C(1000)
#define COUNT_MAX 4000000u /* more requests than a host can have open; prevents overflow */
#define RATIO_MAX (100000 * MILLI)

static uint64_t min_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t max_of(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void concurrency_count_open(struct concurrency_sample *s, uint32_t open, uint32_t per_instance)
{
    uint64_t served = min_of(open, per_instance);

    s->served = (uint32_t)min_of(s->served + served, COUNT_MAX);
    s->queued = (uint32_t)min_of(s->queued + (open - served), COUNT_MAX);
}

void concurrency_add_sample(struct concurrency *c, const struct concurrency_sample *s)
{
    if (!s->queued || !c->count)
        c->unqueued_endpoints = s->endpoints;
    c->samples[c->next] = *s;
    c->next = (c->next + 1) % CONCURRENCY_SAMPLES;
    c->count += c->count < CONCURRENCY_SAMPLES;
}

/* `back` 0 is the latest. */
static const struct concurrency_sample *sample_at(const struct concurrency *c, uint32_t back)
{
    return &c->samples[(c->next + CONCURRENCY_SAMPLES - 1 - back) % CONCURRENCY_SAMPLES];
}

struct window_stats {
    uint32_t samples;
    uint64_t busy, capacity; /* means, in thousandths of an instance */
    uint64_t completed;
    int64_t growth; /* of the queue */
    bool any_open;  /* at least one request was open */
    bool saturated; /* all endpoints were saturated, and their number was constant */
};

static struct window_stats summarize_window(const struct concurrency *c, uint32_t per_instance,
                                            uint32_t now_ms, uint32_t length_ms)
{
    const struct concurrency_sample *last = sample_at(c, 0);
    struct window_stats ret = {.saturated = true};

    for (; ret.samples < c->count; ret.samples++) {
        const struct concurrency_sample *s = sample_at(c, ret.samples);

        if (now_ms - s->at_ms > length_ms)
            break;
        ret.busy += s->served * MILLI / per_instance;
        ret.capacity += s->endpoints * MILLI;
        ret.completed = last->completed - s->completed;
        ret.growth = (int64_t)last->queued - s->queued;
        ret.any_open = ret.any_open || s->served;
        ret.saturated = ret.saturated && s->endpoints == last->endpoints &&
                        s->served >= (uint64_t)s->endpoints * per_instance;
    }
    ret.busy /= max_of(ret.samples, 1);
    ret.capacity /= max_of(ret.samples, 1);
    return ret;
}

/* Arrivals per completion, in thousandths. A count of n has a noise of its square root. */
static uint64_t arrival_ratio(const struct window_stats *s)
{
    int64_t arrived = (int64_t)s->completed + 1 + s->growth;

    if (s->growth <= 0)
        return arrived > 0 ? (uint64_t)arrived * MILLI / (s->completed + 1) : 0;
    uint64_t ratio = (uint64_t)arrived * MILLI / (s->completed + 1 + isqrt(s->completed));

    return min_of(max_of(ratio, MILLI), RATIO_MAX);
}

static bool has_standing_queue(const struct concurrency *c, const struct window_stats *s)
{
    uint64_t change = (uint64_t)(s->growth < 0 ? -s->growth : s->growth);

    return s->saturated && s->samples < c->count + (c->count == CONCURRENCY_SAMPLES) &&
           sample_at(c, 0)->endpoints > c->unqueued_endpoints && change <= isqrt(s->completed) / 4;
}

static struct concurrency_load estimate_load(const struct window_stats *s, uint64_t ratio,
                                             uint64_t open)
{
    uint64_t load = min_of(s->busy * ratio / MILLI, max_of(s->busy, open));

    return (struct concurrency_load){.load = (uint32_t)min_of(load, UINT32_MAX),
                                     .ceiling =
                                         (uint32_t)min_of(s->capacity * ratio / MILLI, UINT32_MAX)};
}

struct concurrency_load concurrency_load(const struct concurrency *c, uint32_t per_instance,
                                         uint32_t now_ms)
{
    const struct concurrency_sample *last = sample_at(c, 0);
    struct window_stats window = summarize_window(c, per_instance, now_ms, CONCURRENCY_WINDOW_MS);
    struct window_stats recent = summarize_window(c, per_instance, now_ms, CONCURRENCY_RECENT_MS);
    uint64_t open = ((uint64_t)last->served + last->queued) * MILLI / per_instance;

    if (!window.samples)
        return (struct concurrency_load){0};
    struct concurrency_load ret = estimate_load(
        &window, has_standing_queue(c, &window) ? MILLI * 3 / 2 : arrival_ratio(&window), open);

    /* Ignore growth that is within the noise. */
    if (recent.growth > 2 * (int64_t)isqrt(recent.completed + 1)) {
        struct concurrency_load sudden = estimate_load(&recent, arrival_ratio(&recent), open);

        ret = sudden.load > ret.load ? sudden : ret;
    }
    if (!ret.load && (window.any_open || window.completed))
        ret.load = 1;
    return ret;
}
