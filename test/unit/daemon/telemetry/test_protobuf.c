#include "daemon/telemetry/protobuf.h"

#include "test.h"

#define LITERAL(text) bytes_of((const uint8_t *)(text), sizeof(text) - 1)

/* The first three are the examples of the format's documentation. */
static void fields_have_the_documented_encoding(void **state)
{
    (void)state;
    struct buf out = {0};

    protobuf_varint(&out, 1, 150);
    protobuf_string(&out, 2, bytes_str("testing"));
    size_t nested = protobuf_begin(&out, 3);

    protobuf_varint(&out, 1, 150);
    protobuf_end(&out, nested);
    protobuf_double(&out, 16, 1.0);
    assert_true(bytes_equal(buf_bytes(&out), LITERAL("\x08\x96\x01"
                                                     "\x12\x07testing"
                                                     "\x1a\x03\x08\x96\x01"
                                                     "\x81\x01\0\0\0\0\0\0\xf0\x3f")));
    buf_deinit(&out);
}

static void nested_messages_of_any_length(void **state)
{
    (void)state;
    static const uint8_t zeros[16400];
    struct buf out = {0};

    for (size_t len = 0; len < sizeof zeros; len += len < 200 || len > 16300 ? 1 : 50) {
        buf_reset(&out);
        size_t outer = protobuf_begin(&out, 1), inner = protobuf_begin(&out, 2);

        buf_append(&out, zeros, len);
        protobuf_end(&out, inner);
        protobuf_varint(&out, 3, UINT64_MAX);
        protobuf_end(&out, outer);
        struct bytes message = protobuf_find(buf_bytes(&out), 1).bytes;

        assert_int_equal(protobuf_find(message, 2).bytes.len, len);
        assert_int_equal(protobuf_find(message, 3).number, UINT64_MAX);
    }
    buf_deinit(&out);
}

static void a_string_becomes_utf8(void **state)
{
    (void)state;
    struct buf out = {0};

    protobuf_string(&out, 1, bytes_str("\xff\xc3\xa4\xfe"));
    assert_true(bytes_equal_str(protobuf_find(buf_bytes(&out), 1).bytes,
                                "\xef\xbf\xbd\xc3\xa4\xef\xbf\xbd"));
    buf_deinit(&out);
}

static void reading_ends_at_a_malformed_field(void **state)
{
    (void)state;
    assert_int_equal(protobuf_find(LITERAL("\x08\x01\x15"
                                           "abcd\x08\x02\x0a\x7f"),
                                   1)
                         .number,
                     2);
    assert_int_equal(protobuf_find(LITERAL("\x0a\x05"
                                           "abc"),
                                   1)
                         .bytes.len,
                     0);
    assert_int_equal(
        protobuf_find(LITERAL("\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"), 1).number, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_have_the_documented_encoding),
        cmocka_unit_test(nested_messages_of_any_length),
        cmocka_unit_test(a_string_becomes_utf8),
        cmocka_unit_test(reading_ends_at_a_malformed_field),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
