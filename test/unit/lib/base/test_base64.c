#include "lib/base/base64.h"

#include "lib/base/rng.h"
#include "test.h"

#include <sodium.h>
#include <string.h>

#define DATA_MAX 70

static int sodium_variant(unsigned flags)
{
    return flags & BASE64_URL ? sodium_base64_VARIANT_URLSAFE_NO_PADDING
                              : sodium_base64_VARIANT_ORIGINAL;
}

static void encodes_as_libsodium_does(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 1);
    for (unsigned round = 0; round < 5000; round++) {
        unsigned flags = round % 2 ? BASE64_URL : BASE64_STANDARD;
        uint8_t data[DATA_MAX], back[DATA_MAX + 1];
        char expected[2 * DATA_MAX];
        size_t len = rng_below(&rng, DATA_MAX + 1);
        struct buf text = {0};
        struct arena mem = {0};

        rng_bytes(&rng, data, sizeof(data));
        sodium_bin2base64(expected, sizeof(expected), data, len, sodium_variant(flags));
        base64_print(&text, bytes_of(data, len), flags);
        assert_string_equal(buf_cstr(&text), expected);
        if (flags == BASE64_STANDARD)
            assert_string_equal(base64_text(&mem, bytes_of(data, len)), expected);
        assert_false(base64_read_exact(back, len + 1, buf_bytes(&text), flags));
        assert_false(len && base64_read_exact(back, len - 1, buf_bytes(&text), flags));
        assert_true(base64_read_exact(back, len, buf_bytes(&text), flags));
        assert_memory_equal(back, data, len);
        buf_deinit(&text);
        arena_deinit(&mem);
    }
}

static void accepts_what_libsodium_accepts(void **state)
{
    (void)state;
    static const char alphabet[] = "AAAQQgwZaz09+/-_=== \n@[`{:";
    unsigned accepted = 0;
    struct rng rng;

    rng_seed(&rng, 2);
    for (unsigned round = 0; round < 200000; round++) {
        unsigned flags = (unsigned)rng_below(&rng, 4);
        char text[9];
        uint8_t expected[sizeof(text)];
        size_t len = rng_below(&rng, sizeof(text) + 1), expected_len = 0;
        struct buf out = {0};

        for (size_t i = 0; i < sizeof(text); i++)
            text[i] = alphabet[rng_below(&rng, sizeof(alphabet) - 1)];
        bool valid = sodium_base642bin(expected, sizeof(expected), text, len,
                                       flags & BASE64_SKIP_SPACE ? " \n" : NULL, &expected_len,
                                       NULL, sodium_variant(flags)) == 0;

        if (base64_read(&out, bytes_of(text, len), flags) != valid)
            fail_msg("libsodium judges '%.*s' differently, flags %u", (int)len, text, flags);
        assert_true(bytes_equal(buf_bytes(&out), bytes_of(expected, valid ? expected_len : 0)));
        accepted += valid && len > 0;
        buf_deinit(&out);
    }
    assert_true(accepted > 5000);
}

static void only_the_alphabet_has_digits(void **state)
{
    (void)state;
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    for (unsigned c = 0; c < 256; c++) {
        uint8_t text[] = {(uint8_t)c, 'A', 'A', 'A'}, value[3];

        assert_int_equal(base64_read_exact(value, 3, bytes_of(text, 4), BASE64_STANDARD),
                         memchr(digits, (int)c, 64) != NULL);
    }
}

static void unused_bits_are_ignored_only_on_request(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct bytes value;

    assert_false(base64_read_copy(&value, bytes_str("Zh=="), BASE64_STANDARD, &mem));
    assert_null(value.data);
    assert_true(base64_read_copy(&value, bytes_str("Zh=="), BASE64_ANY_LAST_BITS, &mem));
    assert_string_equal((const char *)value.data, "f");
    assert_false(base64_read_copy(&value, bytes_str("Zh="), BASE64_ANY_LAST_BITS, &mem));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(encodes_as_libsodium_does),
        cmocka_unit_test(accepts_what_libsodium_accepts),
        cmocka_unit_test(only_the_alphabet_has_digits),
        cmocka_unit_test(unused_bits_are_ignored_only_on_request),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
