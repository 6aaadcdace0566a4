#include "lib/base/ascii.h"

#include "lib/base/rng.h"
#include "test.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

static void digits_are_those_of_libc(void **state)
{
    (void)state;
    for (int c = 0; c < 256; c++) {
        int value = isxdigit(c) ? (int)strtol((const char[]){(char)c, '\0'}, NULL, 16) : -1;

        assert_int_equal(ascii_is_digit(c), isdigit(c) != 0);
        assert_int_equal(ascii_hex_value(c), value);
        assert_int_equal(ascii_lower_hex_value(c), isupper(c) ? -1 : value);
    }
}

static void numbers_are_read_as_by_strtoull(void **state)
{
    (void)state;
    static const char *const starts[] = {"", "", "", "", "00", "-", "+", " ", "x"};
    static const char *const ends[] = {"", "", "", "0", "9", " ", "x1"};
    struct rng rng;

    rng_seed(&rng, 1);
    for (unsigned round = 0; round < 50000; round++) {
        uint64_t max = UINT64_MAX >> rng_below(&rng, 64), value = 42, whole = 42;
        struct buf text = {0};
        char *end;

        buf_str(&text, starts[rng_below(&rng, sizeof(starts) / sizeof(*starts))]);
        buf_printf(&text, "%" PRIu64,
                   round % 2 ? max + 1 - rng_below(&rng, 3) : rng_u64(&rng) & max);
        buf_str(&text, ends[rng_below(&rng, sizeof(ends) / sizeof(*ends))]);
        errno = 0;
        uint64_t expected = strtoull(buf_cstr(&text), &end, 10);
        bool valid = isdigit(text.data[0]) && errno == 0 && expected <= max;
        struct bytes rest = buf_bytes(&text);

        assert_int_equal(ascii_take_number(&rest, max, &value), valid);
        assert_int_equal(value, valid ? expected : 42);
        assert_true(bytes_equal(rest, valid ? bytes_str(end) : buf_bytes(&text)));
        assert_int_equal(ascii_read_number(buf_bytes(&text), max, &whole), valid && !*end);
        assert_int_equal(whole, valid && !*end ? expected : 42);
        buf_deinit(&text);
    }
    assert_false(ascii_read_number((struct bytes){0}, 1, &(uint64_t){0}));
}

static void hex_is_that_of_libsodium(void **state)
{
    (void)state;
    uint8_t data[256];
    char expected[2 * sizeof(data) + 1];
    struct buf out = {0};

    for (size_t i = 0; i < sizeof(data); i++)
        data[i] = (uint8_t)i;
    ascii_print_hex(&out, bytes_of(data, sizeof(data)));
    assert_string_equal(buf_cstr(&out),
                        sodium_bin2hex(expected, sizeof(expected), data, sizeof(data)));
    buf_deinit(&out);
}

static void letters_are_those_of_libc(void **state)
{
    (void)state;
    for (int c = -1; c < 256; c++) {
        assert_int_equal(ascii_is_alnum(c), isalnum(c) != 0);
        assert_int_equal(ascii_is_lower_alnum(c), islower(c) || isdigit(c));
    }
}

static void hex_is_read_only_at_its_exact_length(void **state)
{
    uint8_t data[2];

    (void)state;
    assert_true(ascii_read_hex(bytes_str("0aF9"), data, sizeof(data)));
    assert_memory_equal(data, "\x0a\xf9", sizeof(data));
    assert_false(ascii_read_hex(bytes_str("0aF"), data, sizeof(data)));
    assert_false(ascii_read_hex(bytes_str("0aF900"), data, sizeof(data)));
    assert_false(ascii_read_hex(bytes_str("0aFg"), data, sizeof(data)));
}

static void only_the_given_blanks_are_trimmed(void **state)
{
    (void)state;
    assert_true(bytes_equal_str(ascii_trim(bytes_str(" \ta b\n "), " \t"), "a b\n"));
    assert_int_equal(ascii_trim(bytes_str("  "), " ").len, 0);
    assert_int_equal(ascii_trim(bytes_of("\0 ", 2), " ").len, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(digits_are_those_of_libc),
        cmocka_unit_test(numbers_are_read_as_by_strtoull),
        cmocka_unit_test(hex_is_that_of_libsodium),
        cmocka_unit_test(letters_are_those_of_libc),
        cmocka_unit_test(hex_is_read_only_at_its_exact_length),
        cmocka_unit_test(only_the_given_blanks_are_trimmed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
