#ifndef KITH_FLAGS_FLAG_TALLY_H
#define KITH_FLAGS_FLAG_TALLY_H
/* What applications reported about one value of a trial. The tallies of several hosts can be added together. */
#include "core/wire/gen/flag.h"
#include "lib/base/histogram.h"

#define FLAG_SCORE_MAX                                                                             \
    INT64_C(1000000000) /* thousandths, either side of 0: its square has 60 bits */

struct flag_tally { /* a zeroed one is valid and empty */
    uint64_t requests, errors;
    struct histogram took;
    uint64_t scores;
    int64_t sum;
    uint64_t squares_high, squares_low;
};

/* Its score is within FLAG_SCORE_MAX. */
void flag_tally_count(struct flag_tally *t, const struct flag_report *report);
void flag_tally_add(struct flag_tally *t, const struct flag_arm *arm);
/* Requests so far count half from now on. Scores stay. */
void flag_tally_fade(struct flag_tally *t);
/* Points into the tally. */
struct flag_arm flag_tally_arm(const struct flag_tally *t);

#endif
