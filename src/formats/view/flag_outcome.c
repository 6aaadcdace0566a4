#include "formats/view/flag_outcome.h"

#include <math.h>

/* The 97.5 % quantile of the standard normal distribution. */
#define Z_975 1.959964

double flag_outcome_mean(const struct flag_arm *arm)
{
    return (double)arm->sum / (double)arm->scores / 1000;
}

/* Scores are in thousandths, and the sum of their squares is a 128-bit integer in two halves. */
static double variance_of_mean(const struct flag_arm *arm)
{
    long double n = arm->scores, sum = arm->sum;
    long double squares = ldexpl(arm->squares_high, 64) + arm->squares_low;

    return fmax(0, (double)((squares - sum * sum / n) / (n - 1) / n / 1e6L));
}

bool flag_outcome_compare(const struct flag_arm *arm, const struct flag_arm *baseline,
                          struct flag_outcome *ret)
{
    if (arm->scores < FLAG_OUTCOME_MIN_SCORES || baseline->scores < FLAG_OUTCOME_MIN_SCORES)
        return false;
    double a = variance_of_mean(arm), b = variance_of_mean(baseline);

    ret->difference = flag_outcome_mean(arm) - flag_outcome_mean(baseline);
    if (a + b <= 0) {
        ret->low = ret->high = ret->difference;
        return ret->difference != 0;
    }
    /* Approximates Student's t quantile by the first term of its expansion, with the Welch-Satterthwaite degrees of
     * freedom. */
    double freedom = (a + b) * (a + b) /
                     (a * a / (double)(arm->scores - 1) + b * b / (double)(baseline->scores - 1));
    double half_width = (Z_975 + (pow(Z_975, 3) + Z_975) / (4 * freedom)) * sqrt(a + b);

    ret->low = ret->difference - half_width;
    ret->high = ret->difference + half_width;
    return true;
}
