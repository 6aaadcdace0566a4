#include "addons/bus/rules/numeral.h"

#define EXACT_DIGITS 18
#define EXACT_PLACES 300 /* well within DECIMAL_EXPONENT_MAX */
#define PLAIN_PLACES 21  /* decimal_write() uses an exponent beyond this. */
#define EXPONENT_MAX INT64_C(1000000000000000)

struct numeral { /* 0.DIGITS * 10^point */
    /* From the first to the last nonzero digit; may contain the decimal point. */
    struct bytes digits;
    int64_t count, point;
    int sign;
    bool integer; /* Written without a fraction or exponent. */
};

static int64_t read_exponent(struct bytes text, size_t at)
{
    bool negative = at < text.len && text.data[at] == '-';
    int64_t n = 0;

    for (; at < text.len; at++) {
        if (text.data[at] >= '0' && text.data[at] <= '9')
            n = n < EXPONENT_MAX ? n * 10 + (text.data[at] - '0') : EXPONENT_MAX;
    }
    return negative ? -n : n;
}

static struct numeral read_numeral(struct bytes text)
{
    struct numeral ret = {0};
    size_t at = text.data[0] == '-', first = 0;
    int64_t seen = 0;
    bool fraction = false;

    for (; at < text.len && (text.data[at] | 0x20) != 'e'; at++) {
        if (text.data[at] == '.') {
            fraction = true;
            continue;
        }
        if (!seen && text.data[at] == '0') {
            ret.point -= fraction;
            continue;
        }
        first = seen++ ? first : at;
        ret.point += !fraction;
        if (text.data[at] != '0') {
            ret.digits = bytes_of(text.data + first, at + 1 - first);
            ret.count = seen;
        }
    }
    ret.integer = !fraction && at == text.len;
    ret.sign = !ret.count ? 0 : text.data[0] == '-' ? -1 : 1;
    ret.point = ret.count ? ret.point + read_exponent(text, at + 1) : 0;
    return ret;
}

/* Consumes the next digit; returns '0' when none is left. */
static uint8_t take_digit(struct bytes *digits)
{
    size_t point = digits->len && digits->data[0] == '.';

    if (!digits->len)
        return '0';
    uint8_t digit = digits->data[point];

    *digits = bytes_of(digits->data + point + 1, digits->len - point - 1);
    return digit;
}

bool numeral_is_long(struct bytes text)
{
    struct numeral n = read_numeral(text);

    return n.count > EXACT_DIGITS || n.point > (n.integer ? PLAIN_PLACES : EXACT_PLACES) ||
           n.point < -EXACT_PLACES || (int64_t)text.len > EXACT_PLACES;
}

int numeral_compare(struct bytes a, struct bytes b)
{
    struct numeral x = read_numeral(a), y = read_numeral(b);
    int order = (x.point > y.point) - (x.point < y.point);

    if (x.sign != y.sign)
        return x.sign - y.sign;
    while (!order && (x.digits.len || y.digits.len))
        order = take_digit(&x.digits) - take_digit(&y.digits);
    return order * x.sign;
}

void numeral_write(struct buf *out, struct bytes text)
{
    struct numeral n = read_numeral(text);
    bool plain = n.point >= -6 && n.point <= PLAIN_PLACES + (n.count > EXACT_DIGITS ? n.count : 0);
    int64_t before = plain ? n.point : 1; /* digits in front of the point */

    buf_str(out, n.sign < 0 ? "-" : "");
    buf_str(out, before <= 0 ? "0" : "");
    for (int64_t i = before < 0 ? before : 0; i < n.count || i < before; i++) {
        buf_str(out, i == before ? "." : "");
        buf_byte(out, i < 0 ? '0' : take_digit(&n.digits));
    }
    if (!plain)
        buf_printf(out, "e%lld", (long long)(n.point - 1));
}
