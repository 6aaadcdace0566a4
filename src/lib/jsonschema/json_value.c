#include "lib/jsonschema/json_value.h"

#include "lib/base/ascii.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INTEGRAL_FROM 9007199254740992.0 /* 2^53: every larger double is an integer */

/* ---- numbers ---- */

/* |number| = digits * 10^exponent. The shortest digit string that round-trips to the double is assumed to be what
 * the user wrote. */
struct decimal {
    uint64_t digits;
    int exponent;
};

bool json_is_integral(const json_t *number)
{
    double value = json_real_value(number);

    return json_is_integer(number) || value >= INTEGRAL_FROM || value <= -INTEGRAL_FROM ||
           value == (double)(int64_t)value;
}

int json_compare_numbers(const json_t *a, const json_t *b)
{
    /* Assumes that long double holds a 64-bit integer exactly. */
    long double x = json_is_integer(a) ? (long double)json_integer_value(a) : json_real_value(a);
    long double y = json_is_integer(b) ? (long double)json_integer_value(b) : json_real_value(b);

    return (x > y) - (x < y);
}

static struct decimal decimal_of(const json_t *number)
{
    struct decimal ret = {0};
    char text[48];
    int fraction_digits = 0;
    bool in_fraction = false;

    if (json_is_integer(number)) {
        json_int_t value = json_integer_value(number);

        return (struct decimal){.digits = value < 0 ? 0 - (uint64_t)value : (uint64_t)value};
    }
    for (int digits = 15; digits <= 17; digits++) {
        snprintf(text, sizeof(text), "%.*e", digits - 1, json_real_value(number));
        if (strtod(text, NULL) == json_real_value(number))
            break;
    }
    char *at = text;

    for (; *at && *at != 'e'; at++) {
        bool digit = ascii_is_digit(*at);

        if (digit)
            ret.digits = ret.digits * 10 + (uint64_t)(*at - '0');
        fraction_digits += digit && in_fraction;
        in_fraction = in_fraction || (!digit && *at != '-');
    }
    ret.exponent = (*at ? atoi(at + 1) : 0) - fraction_digits;
    return ret;
}

static uint64_t times_ten_mod(uint64_t value, uint64_t modulus)
{
    uint64_t ret = 0;

    for (int i = 0; i < 10; i++)
        ret = (ret + value) % modulus; /* both terms are below 2^63, so the sum cannot overflow */
    return ret;
}

bool json_is_multiple(const json_t *number, const json_t *divisor)
{
    struct decimal a = decimal_of(number), b = decimal_of(divisor);

    if (!a.digits || !b.digits)
        return !a.digits;
    for (; b.exponent > a.exponent; b.exponent--) {
        if (b.digits > a.digits / 10)
            return false;
        b.digits *= 10;
    }
    uint64_t rem = a.digits % b.digits;

    for (; rem && a.exponent > b.exponent; a.exponent--)
        rem = times_ten_mod(rem, b.digits);
    return !rem;
}

/* ---- equality ---- */

static int compare_keys(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void print_canonical(struct buf *out, const json_t *value);

static void print_object(struct buf *out, const json_t *object)
{
    const char **keys = mem_alloc((json_object_size(object) + 1) * sizeof(*keys)), *key;
    size_t n = 0;
    json_t *value;

    json_object_foreach((json_t *)(uintptr_t)object, key, value) keys[n++] = key;
    qsort(keys, n, sizeof(*keys), compare_keys);
    buf_byte(out, '{');
    for (size_t i = 0; i < n; i++) {
        buf_append(out, keys[i], strlen(keys[i]) + 1);
        print_canonical(out, json_object_get(object, keys[i]));
    }
    buf_byte(out, '}');
    mem_free(keys);
}

/* Writes a canonical form: two values have the same form exactly if they are equal. */
static void print_canonical(struct buf *out, const json_t *value)
{
    if (json_is_number(value)) {
        struct decimal d = decimal_of(value);

        for (; d.digits && d.digits % 10 == 0; d.digits /= 10)
            d.exponent++;
        buf_printf(out, "%s%llue%d,", json_number_value(value) < 0 ? "-" : "",
                   (unsigned long long)d.digits, d.digits ? d.exponent : 0);
    } else if (json_is_string(value)) {
        buf_printf(out, "\"%zu:", json_string_length(value));
        buf_append(out, json_string_value(value), json_string_length(value));
    } else if (json_is_array(value)) {
        buf_byte(out, '[');
        for (size_t i = 0; i < json_array_size(value); i++)
            print_canonical(out, json_array_get(value, i));
        buf_byte(out, ']');
    } else if (json_is_object(value)) {
        print_object(out, value);
    } else {
        buf_byte(out, json_is_true(value) ? 't' : json_is_false(value) ? 'f' : 'n');
    }
}

bool json_is_equivalent(const json_t *a, const json_t *b)
{
    if (json_is_number(a) && json_is_number(b))
        return json_compare_numbers(a, b) == 0;
    if (json_typeof(a) != json_typeof(b))
        return false;
    if (!json_is_object(a) && !json_is_array(a))
        return json_equal(a, b);
    struct buf x = {0}, y = {0};

    print_canonical(&x, a);
    print_canonical(&y, b);
    bool ret = bytes_equal(buf_bytes(&x), buf_bytes(&y));

    buf_deinit(&x);
    buf_deinit(&y);
    return ret;
}

static int compare_texts(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* Sorts the canonical forms, to avoid comparing all pairs. */
bool json_items_are_unique(const json_t *array)
{
    size_t n = json_array_size(array);
    struct bytes *texts = mem_alloc((n + 1) * sizeof(*texts));
    struct buf all = {0};
    bool ret = true;

    for (size_t i = 0; i < n; i++) {
        size_t from = all.len;

        print_canonical(&all, json_array_get(array, i));
        texts[i].len = all.len - from;
    }
    for (size_t i = 0, from = 0; i < n; from += texts[i++].len)
        texts[i].data = all.data + from;
    qsort(texts, n, sizeof(*texts), compare_texts);
    for (size_t i = 1; i < n && ret; i++)
        ret = !bytes_equal(texts[i - 1], texts[i]);
    buf_deinit(&all);
    mem_free(texts);
    return ret;
}

size_t json_count_code_points(const json_t *string)
{
    const char *text = json_string_value(string);
    size_t ret = 0;

    for (size_t i = 0; i < json_string_length(string); i++)
        ret += (text[i] & 0xc0) != 0x80;
    return ret;
}
