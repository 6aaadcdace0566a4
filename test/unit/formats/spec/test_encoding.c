#include "formats/spec/encoding.h"

#include "test.h"

#define RAW(s) bytes_of((s), sizeof(s) - 1)

static void becomes(struct bytes saved, struct bytes plain)
{
    struct buf text = {0};

    buf_append(&text, saved.data, saved.len);
    encoding_to_utf8(&text);
    assert_true(bytes_equal(buf_bytes(&text), plain));
    buf_deinit(&text);
}

/* a, a-umlaut, the euro sign and an emoji: one to four bytes of UTF-8. */
static void text_with_a_bom_is_converted_to_utf8(void **state)
{
    struct bytes plain = RAW("a\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80");

    (void)state;
    becomes(RAW("\xff\xfe\x61\0\xe4\0\xac\x20\x3d\xd8\0\xde"), plain);
    becomes(RAW("\xfe\xff\0\x61\0\xe4\x20\xac\xd8\x3d\xde\0"), plain);
    becomes(RAW("\xef\xbb\xbf\x61\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80"), plain);
    becomes(RAW("\xff\xfe"), RAW(""));
}

static void text_without_a_bom_is_unchanged(void **state)
{
    const struct bytes texts[] = {RAW(""),
                                  RAW("a: 1"),
                                  RAW("\xff"),
                                  RAW("\xff\xfe\x61"),
                                  RAW("\xff\xfe\x3d\xd8"),
                                  RAW("\xff\xfe\0\xde\x61\0"),
                                  RAW("\xff\xfe\x3d\xd8\x61\0")};

    (void)state;
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        becomes(texts[i], texts[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(text_with_a_bom_is_converted_to_utf8),
        cmocka_unit_test(text_without_a_bom_is_unchanged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
