#ifndef KITH_FLAGS_FLAG_TALLY_H
#define KITH_FLAGS_FLAG_TALLY_H
/* Aggregates the reports of applications about one value of a rollout or experiment. The tallies of several hosts
 * can be added together. */
#include "core/wire/gen/flag.h"
#include "lib/base/histogram.h"

/* Max absolute score, in thousandths. Its square fits into 60 bits. */
#define FLAG_SCORE_MAX INT64_C(1000000000)

struct flag_tally { /* valid and empty when zeroed */
    uint64_t requests, errors;
    struct histogram latency;
    /* The number of reported scores, their sum, and the 128-bit sum of their squares. */
    uint64_t scores;
    int64_t sum;
    uint64_t squares_high, squares_low;
};

/* Counts one report. Its score must be within FLAG_SCORE_MAX. */
void flag_tally_count(struct flag_tally *t, const struct flag_report *report);
/* Adds another tally, given in its wire format. */
void flag_tally_add(struct flag_tally *t, const struct flag_arm *arm);
/* Halves the request, error and latency counts. Scores are unchanged. */
void flag_tally_decay(struct flag_tally *t);
/* Converts the tally to its wire format. The result points into the tally. */
struct flag_arm flag_tally_to_arm(const struct flag_tally *t);

#endif
