#ifndef KITH_FORECAST_RIDGE_H
#define KITH_FORECAST_RIDGE_H
/*
 * Ridge regression: minimises |y - Xb|^2 + lambda |b|^2 over rows that are added one by one.
 *
 * It keeps the normal equations, and solves them again each time (Cholesky). The usual update of their inverse would be
 * faster, but its rounding errors accumulate until it is no longer finite. In this form they decay with the old rows.
 */
#define RIDGE_MAX 14

#define RIDGE_CELLS(n) ((n) * ((n) + 1) / 2)

/* Adds a row. `a` is the lower triangle of X'X, with RIDGE_CELLS(n) values, and `c` is X'y, with n. Both start at
 * zero. Earlier rows are scaled by `keep`, so 1 forgets nothing. */
void ridge_add(double *restrict a, double *restrict c, unsigned n, const double *restrict x,
               double y, double keep);

void ridge_solve(const double *a, const double *c, unsigned n, double lambda, double *ret_b);

#endif
