#include "core/flags/flag_tally.h"

static_assert(FLAG_ARM_LATENCY_BUCKETS_MAX_ITEMS == HISTOGRAM_BUCKETS, "an arm holds a histogram");

static void add_scores(struct flag_tally *t, const struct flag_arm *arm)
{
    t->scores += arm->scores;
    /* Unsigned, because remote values may overflow. */
    t->sum = (int64_t)((uint64_t)t->sum + (uint64_t)arm->sum);
    t->squares_low += arm->squares_low;
    t->squares_high += arm->squares_high + (t->squares_low < arm->squares_low);
}

void flag_tally_count(struct flag_tally *t, const struct flag_report *r)
{
    if (r->scored)
        add_scores(t, &(struct flag_arm){.scores = 1,
                                         .sum = r->score,
                                         .squares_low = (uint64_t)(r->score * r->score)});
    if (r->scored && !r->failed && !r->duration_us)
        return;
    t->requests++;
    t->errors += r->failed;
    if (r->duration_us)
        histogram_add(&t->latency,
                      r->duration_us < KITH_HOUR ? (kith_time)r->duration_us : KITH_HOUR);
}

void flag_tally_add(struct flag_tally *t, const struct flag_arm *arm)
{
    t->requests += arm->requests;
    t->errors += arm->errors;
    for (uint32_t i = 0; i < arm->latency_buckets_n; i++) {
        uint32_t headroom = UINT32_MAX - t->latency.bucket[i];
        uint32_t more = arm->latency_buckets[i] < headroom ? arm->latency_buckets[i] : headroom;

        t->latency.bucket[i] += more;
        t->latency.count += more;
    }
    add_scores(t, arm);
}

void flag_tally_decay(struct flag_tally *t)
{
    t->requests /= 2;
    t->errors /= 2;
    t->latency.count = 0;
    for (uint32_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        t->latency.bucket[i] /= 2;
        t->latency.count += t->latency.bucket[i];
    }
}

struct flag_arm flag_tally_to_arm(const struct flag_tally *t)
{
    uint32_t n = HISTOGRAM_BUCKETS;

    while (n && !t->latency.bucket[n - 1])
        n--;
    return (struct flag_arm){.requests = t->requests,
                             .errors = t->errors,
                             .latency_buckets = t->latency.bucket,
                             .latency_buckets_n = n,
                             .scores = t->scores,
                             .sum = t->sum,
                             .squares_high = t->squares_high,
                             .squares_low = t->squares_low};
}
