#include "metrics/forecast/ridge.h"

#include "test.h"

#include <math.h>

#define N 3

static bool is_near(double a, double b)
{
    return fabs(a - b) < 1e-6;
}

/* Adds rows of y = 2 x1 - x2 + 5 x3 with independent columns. */
static void add_rows(double *a, double *c, int rows, double keep)
{
    for (int i = 0; i < rows; i++) {
        double x[N] = {i % 3, i % 5, i % 7};

        ridge_add(a, c, N, x, 2 * x[0] - x[1] + 5 * x[2], keep);
    }
}

static void true_coefficients_are_recovered(void **unused)
{
    double a[RIDGE_CELLS(N)] = {0}, c[N] = {0}, b[N];

    (void)unused;
    add_rows(a, c, 105, 1);
    ridge_solve(a, c, N, 0, b);
    assert_true(is_near(b[0], 2) && is_near(b[1], -1) && is_near(b[2], 5));
}

static void coefficients_are_zero_without_rows(void **unused)
{
    double a[RIDGE_CELLS(N)] = {0}, c[N] = {0}, b[N];

    (void)unused;
    ridge_solve(a, c, N, 10, b);
    assert_true(is_near(b[0], 0) && is_near(b[1], 0) && is_near(b[2], 0));
}

/* Two identical columns have no unique solution, so they share the weight. */
static void identical_columns_share_the_weight(void **unused)
{
    double a[RIDGE_CELLS(2)] = {0}, c[2] = {0}, b[2];

    (void)unused;
    for (int i = 0; i < 10; i++)
        ridge_add(a, c, 2, (double[]){i, i}, 4 * i, 1);
    ridge_solve(a, c, 2, 1e-3, b);
    assert_true(fabs(b[0] - b[1]) < 1e-3 && fabs(b[0] + b[1] - 4) < 1e-2);
}

static void old_rows_are_forgotten(void **unused)
{
    double a[1] = {0}, c[1] = {0}, b;

    (void)unused;
    for (int i = 0; i < 200; i++)
        ridge_add(a, c, 1, (double[]){1}, i < 100 ? 1 : 9, .9);
    ridge_solve(a, c, 1, 0, &b);
    assert_true(fabs(b - 9) < .01);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(true_coefficients_are_recovered),
        cmocka_unit_test(coefficients_are_zero_without_rows),
        cmocka_unit_test(identical_columns_share_the_weight),
        cmocka_unit_test(old_rows_are_forgotten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
