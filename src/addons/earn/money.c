#include "addons/earn/money.h"

#include <stdckdint.h>

#define DIGITS_MAX   400 /* Longest accepted input. */
#define EXPONENT_MAX 1000

money money_pow10(unsigned scale)
{
    money ret = 1;

    while (scale--)
        ret *= 10;
    return ret;
}

money money_clamp(money m)
{
    return m > MONEY_MAX ? MONEY_MAX : m < -MONEY_MAX ? -MONEY_MAX : m;
}

static size_t digits_end(struct bytes t, size_t at)
{
    while (at < t.len && t.data[at] >= '0' && t.data[at] <= '9')
        at++;
    return at;
}

/* Parses an optional exponent such as "e-7". */
static bool read_exponent(int *ret, struct bytes t, size_t at)
{
    *ret = 0;
    if (at == t.len)
        return true;
    if ((t.data[at++] | 0x20) != 'e' || at == t.len)
        return false;
    int sign = t.data[at] == '-' ? -1 : 1;

    at += t.data[at] == '-' || t.data[at] == '+';
    if (at == t.len || digits_end(t, at) != t.len)
        return false;
    for (; at < t.len && *ret < EXPONENT_MAX; at++)
        *ret = *ret * 10 + (t.data[at] - '0');
    *ret *= sign;
    return true;
}

bool money_read(money *ret, struct bytes text, unsigned scale)
{
    size_t from = text.len && text.data[0] == '-', point = digits_end(text, from), end = point;
    money m = 0;
    int power;

    if (point < text.len && text.data[point] == '.')
        end = digits_end(text, point + 1);
    if (point == from || end == point + 1 || text.len > DIGITS_MAX ||
        !read_exponent(&power, text, end))
        return false;
    /* The number of digits down to the minor unit. The next digit rounds. */
    int left = (int)(point - from) + power + (int)scale;

    for (size_t at = from; left >= 0 && m <= MONEY_MAX; at++, left--) {
        at += at == point;
        int digit = at < end ? text.data[at] - '0' : 0;

        m = left ? m * 10 + digit : m + (digit >= 5);
    }
    if (m > MONEY_MAX)
        return false;
    *ret = from ? -m : m;
    return true;
}

void money_write(struct buf *out, money m, unsigned scale)
{
    uint8_t digits[64]; /* Least significant first. */
    unsigned n = 0, last = 0;

    if (m < 0)
        buf_byte(out, '-');
    for (m = m < 0 ? -m : m; m || n <= scale; m /= 10)
        digits[n++] = (uint8_t)('0' + m % 10);
    while (last + 2 < scale && digits[last] == '0')
        last++;
    for (; n > last; n--) {
        if (n == scale)
            buf_byte(out, '.');
        buf_byte(out, digits[n - 1]);
    }
}

money money_rescale(money m, unsigned from, unsigned to)
{
    if (to >= from)
        return m * money_pow10(to - from);
    money by = money_pow10(from - to);

    return (m + (m < 0 ? -by : by) / 2) / by;
}

bool money_to_worth(worth *ret, money m, unsigned scale, money rate)
{
    /* Keeps the product within 128 bits. */
    unsigned fine = scale < RATE_SCALE ? scale : RATE_SCALE;
    money product;

    if (rate <= 0 || ckd_mul(&product, money_rescale(m, scale, fine), rate))
        return false;
    money limit = money_rescale(WORTH_MAX, WORTH_SCALE, fine + RATE_SCALE);

    if (product > limit || product < -limit)
        return false;
    *ret = (worth)money_rescale(product, fine + RATE_SCALE, WORTH_SCALE);
    return true;
}
