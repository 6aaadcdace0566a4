#include "addons/bus/rules/decimal.h"

#include <assert.h>

#define PLACES 18

/* Products and quotients need twice the digits, before they are rounded. */
__extension__ typedef __int128 wide;

static const int64_t powers[PLACES + 1] = {1,
                                           10,
                                           100,
                                           1000,
                                           10000,
                                           100000,
                                           1000000,
                                           10000000,
                                           100000000,
                                           1000000000,
                                           10000000000,
                                           100000000000,
                                           1000000000000,
                                           10000000000000,
                                           100000000000000,
                                           1000000000000000,
                                           10000000000000000,
                                           100000000000000000,
                                           1000000000000000000};

/* ---- rounding ---- */

static wide drop_digits(wide digits, int places) /* 0 to 18; rounds halves away from zero. */
{
    wide half = powers[places] / 2;

    return places ? (digits + (digits < 0 ? -half : half)) / powers[places] : digits;
}

static bool round_to_fit(struct decimal *ret, wide digits, int exponent)
{
    wide size = digits < 0 ? -digits : digits;
    int places = 0;

    if (size > DECIMAL_DIGITS_MAX) {
        wide rest = size / powers[PLACES];

        assert(rest <= DECIMAL_DIGITS_MAX);
        while (places < PLACES && powers[places] <= rest)
            places++;
        digits = drop_digits(digits, places);
        exponent += places;
        if (digits > DECIMAL_DIGITS_MAX || digits < -DECIMAL_DIGITS_MAX) { /* 999...9.5 */
            digits = drop_digits(digits, 1);
            exponent++;
        }
    }
    if (exponent < -DECIMAL_EXPONENT_MAX || digits == 0)
        digits = exponent = 0;
    *ret = (struct decimal){(int64_t)digits, exponent};
    return exponent <= DECIMAL_EXPONENT_MAX;
}

/* Strips trailing zeros, which gives each number a unique form. */
static struct decimal strip_zeros(struct decimal d)
{
    while (d.digits && d.digits % 10 == 0) {
        d.digits /= 10;
        d.exponent++;
    }
    return d.digits ? d : (struct decimal){0};
}

/* ---- text ---- */

struct decimal decimal_of(int64_t n)
{
    struct decimal ret;

    round_to_fit(&ret, n, 0);
    return ret;
}

static size_t read_exponent(struct bytes text, size_t at, int *ret)
{
    bool negative = at < text.len && text.data[at] == '-';
    size_t from = at += at < text.len && (text.data[at] == '-' || text.data[at] == '+');
    int n = 0;

    for (; at < text.len && text.data[at] >= '0' && text.data[at] <= '9'; at++)
        n = n < 100000 ? n * 10 + (text.data[at] - '0') : n;
    *ret = negative ? -n : n;
    return at > from ? at : 0;
}

bool decimal_read(struct decimal *ret, struct bytes text)
{
    bool negative = text.len && text.data[0] == '-', point = false;
    size_t at = negative, digits = 0;
    int exponent = 0, written_exponent = 0;
    wide n = 0;

    for (; at < text.len; at++) {
        uint8_t c = text.data[at];

        if (c == '.' && !point && digits) {
            point = true;
            digits = 0; /* A digit is required after the point too. */
            continue;
        }
        if (c < '0' || c > '9')
            break;
        digits++;
        if (n > DECIMAL_DIGITS_MAX) { /* Further digits do not affect rounding. */
            exponent += !point;
            continue;
        }
        n = n * 10 + (c - '0');
        exponent -= point;
    }
    if (!digits)
        return false;
    if (at < text.len && (text.data[at] | 0x20) == 'e')
        at = read_exponent(text, at + 1, &written_exponent);
    return at == text.len && round_to_fit(ret, negative ? -n : n, exponent + written_exponent);
}

void decimal_write(struct buf *out, struct decimal d)
{
    char text[PLACES + 2];
    size_t n = 0;

    d = strip_zeros(d);
    uint64_t left = (uint64_t)(d.digits < 0 ? -d.digits : d.digits);

    if (d.digits < 0)
        buf_byte(out, '-');
    do
        text[n++] = (char)('0' + left % 10);
    while (left /= 10);
    int point = (int)n + d.exponent; /* Digits before the decimal point. */

    if (point > 21 || point < -6) {
        buf_byte(out, (uint8_t)text[--n]);
        if (n)
            buf_byte(out, '.');
        while (n)
            buf_byte(out, (uint8_t)text[--n]);
        buf_printf(out, "e%d", point - 1);
        return;
    }
    if (point <= 0)
        buf_str(out, "0.");
    for (int i = point; i < 0; i++)
        buf_byte(out, '0');
    while (n) {
        buf_byte(out, (uint8_t)text[--n]);
        if (--point == 0 && n)
            buf_byte(out, '.');
    }
    for (; point > 0; point--)
        buf_byte(out, '0');
}

/* ---- arithmetic ---- */

/* Scales both to the smaller exponent. Returns false if their digits do not overlap. */
static bool align_exponents(struct decimal a, struct decimal b, wide *ret_a, wide *ret_b,
                            int *exponent)
{
    if (a.exponent < b.exponent)
        return align_exponents(b, a, ret_b, ret_a, exponent);
    int places = a.exponent - b.exponent;

    *exponent = b.exponent;
    *ret_b = b.digits;
    *ret_a = a.digits;
    if (places > PLACES && a.digits)
        return false;
    *ret_a = a.digits ? (wide)a.digits * powers[places] : 0;
    return true;
}

int decimal_compare(struct decimal a, struct decimal b)
{
    wide left, right;
    int exponent;

    if (a.exponent == b.exponent)
        return (a.digits > b.digits) - (a.digits < b.digits);
    if (align_exponents(a, b, &left, &right, &exponent))
        return (left > right) - (left < right);
    /* The number with the larger exponent is not 0, so it has the larger magnitude. */
    const struct decimal *large = a.exponent > b.exponent ? &a : &b;
    int sign = large->digits > 0 ? 1 : -1;

    return large == &a ? sign : -sign;
}

bool decimal_add(struct decimal *ret, struct decimal a, struct decimal b)
{
    wide left, right;
    int exponent;

    if (align_exponents(a, b, &left, &right, &exponent))
        return round_to_fit(ret, left + right, exponent);
    struct decimal large = a.exponent > b.exponent ? a : b;
    struct decimal small = a.exponent > b.exponent ? b : a;

    /* Round the smaller operand to the precision of the sum. */
    left = (wide)large.digits * powers[PLACES];
    exponent = large.exponent - PLACES;
    int places = exponent - small.exponent;

    right = places > PLACES ? 0 : drop_digits(small.digits, places);
    return round_to_fit(ret, left + right, exponent);
}

struct decimal decimal_negate(struct decimal d)
{
    return (struct decimal){-d.digits, d.exponent};
}

bool decimal_multiply(struct decimal *ret, struct decimal a, struct decimal b)
{
    return round_to_fit(ret, (wide)a.digits * b.digits, a.exponent + b.exponent);
}

bool decimal_divide(struct decimal *ret, struct decimal a, struct decimal b)
{
    if (!b.digits)
        return false;
    b = strip_zeros(b); /* Keeps the divisor small, so that the quotient gets more digits. */
    wide n = (wide)a.digits * powers[PLACES], rest = n % b.digits, q = n / b.digits;
    int exponent = a.exponent - b.exponent - PLACES;

    while (q && q < DECIMAL_DIGITS_MAX && q > -DECIMAL_DIGITS_MAX && rest) {
        q = q * 10 + rest * 10 / b.digits;
        rest = rest * 10 % b.digits;
        exponent--;
    }
    bool fits = round_to_fit(ret, q, exponent);

    *ret = strip_zeros(*ret);
    return fits;
}

bool decimal_remainder(struct decimal *ret, struct decimal a, struct decimal b)
{
    wide left, right;
    int exponent;

    if (!b.digits)
        return false;
    if (align_exponents(a, b, &left, &right, &exponent))
        return round_to_fit(ret, left % right, exponent);
    *ret = a;
    return a.exponent < b.exponent; /* If |a| < |b|, the remainder is a. */
}

struct decimal decimal_round(struct decimal d, int decimals)
{
    int places = -decimals - d.exponent;

    if (places <= 0)
        return d;
    if (places > PLACES)
        return (struct decimal){0};
    return strip_zeros((struct decimal){(int64_t)drop_digits(d.digits, places), -decimals});
}

struct decimal decimal_floor(struct decimal d)
{
    if (d.exponent >= 0)
        return d;
    if (-d.exponent > PLACES)
        return (struct decimal){d.digits < 0 ? -1 : 0, 0};
    int64_t unit = powers[-d.exponent], rest = d.digits % unit;

    return (struct decimal){d.digits / unit - (rest < 0), 0};
}

bool decimal_to_int(int64_t *ret, struct decimal d)
{
    if (d.digits < 0) {
        bool fits = decimal_to_int(ret, decimal_negate(d));

        *ret = -*ret;
        return fits;
    }
    d = decimal_floor(d);
    *ret = 0;
    if (d.exponent > PLACES || (d.digits && d.digits > INT64_MAX / powers[d.exponent]))
        return false;
    *ret = d.digits * powers[d.exponent];
    return true;
}
