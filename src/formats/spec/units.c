#include "formats/spec/units.h"

#include "lib/base/ascii.h"

#include <stdckdint.h>
#include <stddef.h>
#include <string.h>

/* The value must also fit when it is expressed in thousandths. */
#define INTEGER_MAX (UINT64_MAX / 1000 - 1)

struct unit {
    const char *name;
    uint64_t size;
};

static int consume_integer(struct bytes *text, uint64_t *ret)
{
    if (!text->len || !ascii_is_digit(text->data[0]))
        return UNITS_BAD;
    return ascii_take_number(text, INTEGER_MAX, ret) ? 0 : UNITS_RANGE;
}

/* Parses the leading number into thousandths, and advances *text past it. */
static int consume_millis(struct bytes *text, uint64_t *ret)
{
    uint64_t value;
    int result = consume_integer(text, &value);

    if (result)
        return result;
    value *= 1000;
    if (text->len && text->data[0] == '.') {
        uint64_t part = 100;

        *text = bytes_of(text->data + 1, text->len - 1);
        if (!text->len || !ascii_is_digit(text->data[0]))
            return UNITS_BAD;
        for (; text->len && ascii_is_digit(text->data[0]); text->data++, text->len--, part /= 10) {
            if (!part && text->data[0] != '0')
                return UNITS_RANGE;
            value += part * (uint64_t)(text->data[0] - '0');
        }
    }
    *ret = value;
    return 0;
}

static uint8_t swap_case(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ? c ^ 0x20 : c;
}

/* Matches the exact spelling, or all lower or all upper case: 64mib is unambiguous, while Mb may mean bits. */
static bool matches_unit(struct bytes name, const char *unit)
{
    bool all_lower = true, all_upper = true;

    if (bytes_equal_str(name, unit))
        return true;
    if (name.len < 2 || name.len != strlen(unit))
        return false;
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];

        if (c != (uint8_t)unit[i] && swap_case(c) != (uint8_t)unit[i])
            return false;
        all_lower = all_lower && !(c >= 'A' && c <= 'Z');
        all_upper = all_upper && !(c >= 'a' && c <= 'z');
    }
    return all_lower || all_upper;
}

static const struct unit *find_unit(const struct unit *units, struct bytes name)
{
    for (; units->name; units++) {
        if (matches_unit(name, units->name))
            return units;
    }
    return NULL;
}

static struct bytes skip_spaces(struct bytes text)
{
    while (text.len && text.data[0] == ' ')
        text = bytes_of(text.data + 1, text.len - 1);
    return text;
}

/* Parses the leading number and its unit, and advances *text past them. *ret is the number times the unit's size. */
static int consume_quantity(struct bytes *text, const struct unit *units,
                            const struct unit **ret_unit, uint64_t *ret)
{
    uint64_t millis, product;
    size_t len = 0;
    int result = consume_millis(text, &millis);

    if (result)
        return result;
    *text = skip_spaces(*text);
    while (len < text->len && !ascii_is_digit(text->data[len]) && text->data[len] != ' ')
        len++;
    if (!len && millis)
        return UNITS_NO_UNIT;
    *ret_unit = len ? find_unit(units, bytes_of(text->data, len)) : units;
    if (!*ret_unit)
        return UNITS_UNKNOWN;
    if (ckd_mul(&product, millis, (*ret_unit)->size) || product % 1000)
        return UNITS_RANGE;
    *ret = product / 1000;
    *text = skip_spaces(bytes_of(text->data + len, text->len - len));
    return 0;
}

static int parse_quantity(struct bytes text, const struct unit *units, uint64_t *ret)
{
    const struct unit *unit;
    uint64_t value;
    int result = consume_quantity(&text, units, &unit, &value);

    if (result)
        return result;
    if (text.len)
        return UNITS_UNKNOWN;
    *ret = value;
    return 0;
}

int units_parse_uint(struct bytes text, uint64_t *ret)
{
    uint64_t value = 0;
    int result = consume_integer(&text, &value);

    if (result)
        return result;
    if (text.len)
        return UNITS_BAD;
    *ret = value;
    return 0;
}

int units_parse_duration_us(struct bytes text, int64_t *ret)
{
    static const struct unit units[] = {
        {"us", 1},
        {"ms", 1000},
        {"s", 1000000},
        {"sec", 1000000},
        {"second", 1000000},
        {"seconds", 1000000},
        {"m", 60000000},
        {"min", 60000000},
        {"minute", 60000000},
        {"minutes", 60000000},
        {"h", 3600000000u},
        {"hour", 3600000000u},
        {"hours", 3600000000u},
        {"d", 86400000000u},
        {"day", 86400000000u},
        {"days", 86400000000u},
        {NULL, 0},
    };
    uint64_t sum = 0, part, last = UINT64_MAX;

    do { /* 1m30s: each unit is smaller than the one before it */
        const struct unit *unit;
        int result = consume_quantity(&text, units, &unit, &part);

        if (result)
            return result;
        if (unit->size >= last)
            return UNITS_BAD;
        /* Leave headroom for adding it to a timestamp. */
        if (part > INT64_MAX / 4 || sum + part > INT64_MAX / 2)
            return UNITS_RANGE;
        last = unit->size;
        sum += part;
    } while (text.len);
    *ret = (int64_t)sum;
    return 0;
}

int units_parse_size(struct bytes text, uint64_t *ret)
{
    static const struct unit units[] = {
        {"B", 1},
        {"kB", 1000},
        {"MB", 1000000},
        {"GB", 1000000000},
        {"TB", 1000000000000},
        {"KiB", UINT64_C(1) << 10},
        {"MiB", UINT64_C(1) << 20},
        {"GiB", UINT64_C(1) << 30},
        {"TiB", UINT64_C(1) << 40},
        {"Ki", UINT64_C(1) << 10},
        {"Mi", UINT64_C(1) << 20},
        {"Gi", UINT64_C(1) << 30},
        {"Ti", UINT64_C(1) << 40},
        {NULL, 0},
    };

    return parse_quantity(text, units, ret);
}

int units_parse_millis(struct bytes text, uint64_t *ret)
{
    uint64_t millis = 0;
    int result = consume_millis(&text, &millis);

    if (result)
        return result;
    if (bytes_equal_str(text, "m")) { /* thousandths already */
        if (millis % 1000)
            return UNITS_RANGE;
        millis /= 1000;
    } else if (text.len) {
        return UNITS_UNKNOWN;
    }
    *ret = millis;
    return 0;
}

int units_parse_percent(struct bytes text, uint32_t *ret)
{
    static const struct unit percent[] = {{"%", 10000}, {NULL, 0}};
    uint64_t ppm;
    int result = parse_quantity(text, percent, &ppm);

    if (result)
        return result;
    if (ppm > 1000000)
        return UNITS_RANGE;
    *ret = (uint32_t)ppm;
    return 0;
}

void units_print_percent(struct buf *out, uint32_t ppm)
{
    uint32_t decimals = ppm % 10000;
    int digits = 4;

    buf_printf(out, "%u", (unsigned)(ppm / 10000));
    for (; decimals && decimals % 10 == 0; digits--)
        decimals /= 10;
    if (decimals)
        buf_printf(out, ".%0*u", digits, (unsigned)decimals);
    buf_str(out, " %");
}

void units_print_ms(struct buf *out, uint32_t ms)
{
    if (ms % 60000 == 0)
        buf_printf(out, "%um", ms / 60000);
    else if (ms % 1000 == 0)
        buf_printf(out, "%us", ms / 1000);
    else
        buf_printf(out, "%ums", ms);
}

void units_print_size(struct buf *out, uint64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    size_t i = 0;

    for (; i < 4 && bytes && bytes % 1024 == 0; i++)
        bytes /= 1024;
    buf_printf(out, "%llu%s", (unsigned long long)bytes, units[i]);
}
