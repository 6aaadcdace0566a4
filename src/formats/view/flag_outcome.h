#ifndef KITH_VIEW_FLAG_OUTCOME_H
#define KITH_VIEW_FLAG_OUTCOME_H
/*
 * The result of a feature flag's A/B experiment: the difference of two mean scores with its 95 % confidence interval,
 * by Welch's standard error. It assumes one score per user, and a single evaluation at a time chosen in advance.
 */
#include "core/wire/gen/flag.h"

/* Minimum number of scores per arm (the users that get one value). With fewer, the mean is too far from normally
 * distributed. */
#define FLAG_OUTCOME_MIN_SCORES 30u

struct flag_outcome {
    double difference, low, high;
};

double flag_outcome_mean(const struct flag_arm *arm); /* requires arm->scores > 0 */
/* Compares `arm` with `baseline`. Returns false if either has too few scores, or all scores are equal. */
bool flag_outcome_compare(const struct flag_arm *arm, const struct flag_arm *baseline,
                          struct flag_outcome *ret);

#endif
