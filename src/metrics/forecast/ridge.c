#include "metrics/forecast/ridge.h"

#include <math.h>

#define PIVOT_MIN 1e-9 /* collinear data would give a zero pivot */

void ridge_add(double *restrict a, double *restrict c, unsigned n, const double *restrict x,
               double y, double keep)
{
    for (unsigned i = 0; i < n; a += ++i) {
        double xi = x[i];

        for (unsigned k = 0; k <= i; k++)
            a[k] = a[k] * keep + xi * x[k];
        c[i] = c[i] * keep + x[i] * y;
    }
}

void ridge_solve(const double *a, const double *c, unsigned n, double lambda, double *ret_b)
{
    double lower[RIDGE_CELLS(RIDGE_MAX)], *row = lower;

    for (unsigned i = 0; i < n; row += ++i) {
        const double *above = lower;
        double sum = c[i];

        for (unsigned k = 0; k < i; above += ++k) {
            double cell = *a++;

            for (unsigned m = 0; m < k; m++)
                cell -= row[m] * above[m];
            row[k] = cell / above[k];
            sum -= row[k] * ret_b[k];
        }
        double pivot = *a++ + lambda;

        for (unsigned m = 0; m < i; m++)
            pivot -= row[m] * row[m];
        row[i] = sqrt(pivot > PIVOT_MIN ? pivot : PIVOT_MIN);
        ret_b[i] = sum / row[i];
    }
    for (unsigned i = n; i-- > 0;) {
        for (unsigned m = i + 1; m < n; m++)
            ret_b[i] -= lower[RIDGE_CELLS(m) + i] * ret_b[m];
        ret_b[i] /= lower[RIDGE_CELLS(i) + i];
    }
}
