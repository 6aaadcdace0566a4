#include "addons/earn/month_forecast.h"

#define DAYS_MAX       28
#define DAYS_BANDED    3
#define OBSERVED_MIN_S 600
#define DEVIATION_MAX  (WORTH_MAX / 10) /* keeps the squares within 128 bits */

/* The 95th percentile of Student's t in thousandths, for 2, 3, ... degrees of freedom. The last entry also serves
 * for higher ones. */
static const int64_t student[] = {2920, 2353, 2132, 2015, 1943, 1895, 1860, 1833, 1812,
                                  1796, 1782, 1771, 1761, 1753, 1746, 1740, 1734, 1729};

static money square_root(money n)
{
    money root = n, next = (n + 1) / 2;

    for (; next < root; next = (root + n / root) / 2)
        root = next;
    return root;
}

/* Returns t * s * sqrt(d + d^2 / n) for d remaining days. Deviations are squared in millionths, regardless of the
 * currency's scale. */
static money half_band(const struct cashbook *b, unsigned scale, int64_t first, int64_t n,
                       money mean, int64_t left_s)
{
    size_t last = sizeof(student) / sizeof(*student) - 1, row = (size_t)(n - DAYS_BANDED);
    money squares = 0, days = (money)left_s * 1000 / DAY_S; /* in thousandths */

    for (int64_t day = first; day < first + n; day++) {
        money deviation = money_rescale(cashbook_day(b, day) - mean, scale, WORTH_SCALE);

        deviation =
            deviation > DEVIATION_MAX || deviation < -DEVIATION_MAX ? DEVIATION_MAX : deviation;
        squares += deviation * deviation;
    }
    money spread = square_root(squares / (n - 1)) * square_root(days * 1000 + days * days / n);

    return money_rescale(spread * student[row < last ? row : last] / MILLION, WORTH_SCALE, scale);
}

struct month_forecast month_forecast(const struct cashbook *b, unsigned scale, int64_t now_s)
{
    int64_t month = month_of(now_s), begin_s = month_begin_s(month);
    int64_t left_s = month_begin_s(month + 1) - (b->at_s > begin_s ? b->at_s : begin_s);
    int64_t today = b->at_s / DAY_S, n = today - b->since_s / DAY_S - 1;
    money so_far = cashbook_month(b, month), mean = 0, half = 0;

    left_s = left_s > 0 ? left_s : 0;
    n = n < DAYS_MAX ? n : DAYS_MAX;
    if (b->at_s - b->since_s < OBSERVED_MIN_S)
        return (struct month_forecast){.expected = so_far, .low = so_far, .high = so_far};
    for (int64_t day = today - n; day < today; day++)
        mean += cashbook_day(b, day);
    mean = n > 0 ? mean / n : money_clamp(b->earned * DAY_S / (b->at_s - b->since_s));
    if (n >= DAYS_BANDED)
        half = half_band(b, scale, today - n, n, mean, left_s);
    money more = mean > 0 ? mean * left_s / DAY_S : 0;

    return (struct month_forecast){.known = true,
                                   .banded = n >= DAYS_BANDED,
                                   .expected = money_clamp(so_far + more),
                                   .low = money_clamp(so_far + (more > half ? more - half : 0)),
                                   .high = money_clamp(so_far + more + half)};
}
