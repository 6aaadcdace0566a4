#include "daemon/telemetry/otlp_spans.h"

#include <string.h>

#include "test.h"

#define TRACE "4bf92f3577b34da6a3ce929d0e0e4736"
#define SPAN  TRACE ":00f067aa0ba902b7:-:1000:474554:68747470:-:2F613B783D31 2000\n"

static const struct effect_telemetry config;

static bool contains(struct bytes text, const char *part)
{
    return memmem(text.data, text.len, part, strlen(part)) != NULL;
}

static struct bytes encode_span(struct buf *out, const char *line)
{
    struct bytes lines = bytes_str(line);

    buf_reset(out);
    assert_int_equal(otlp_spans_encode(out, &lines, &config).spans, 1);
    return protobuf_find(protobuf_find(protobuf_find(buf_bytes(out), 1).bytes, 2).bytes, OTLP_ITEM)
        .bytes;
}

static bool is_error(struct bytes span)
{
    return protobuf_find(protobuf_find(span, 15).bytes, 3).number == 2;
}

static void a_4xx_is_an_error_only_of_a_client(void **state)
{
    (void)state;
    struct buf out = {0};

    assert_false(is_error(encode_span(&out, "web web - 404 -- 0 9 us 0 1 _in " SPAN)));
    assert_true(is_error(encode_span(&out, "web web - 404 -- 0 9 us 0 1 _ " SPAN)));
    assert_false(is_error(encode_span(&out, "web web - 400 CH 0 - us 0 1 _ " SPAN)));
    assert_true(contains(encode_span(&out, "web web - 504 sH 0 - us 0 1 _in " SPAN), "timeout"));
    buf_deinit(&out);
}

static void path_parameters_are_not_exported(void **state)
{
    (void)state;
    struct buf out = {0};
    struct bytes span = encode_span(&out, "web web - 200 -- 0 9 us 0 1 _ " SPAN);

    assert_true(contains(span, "/a") && !contains(span, "x=1"));
    assert_true(bytes_equal_str(protobuf_find(span, 5).bytes, "GET web"));
    buf_deinit(&out);
}

static void requests_are_bounded_and_bad_lines_are_counted(void **state)
{
    (void)state;
    struct buf in = {0}, out = {0};

    buf_str(&in, "nonsense\nweb web - 200 -- 0 9 us 0 1 _ " TRACE ":short 2000\n");
    for (unsigned i = 0; i < OTLP_SPANS_MAX + 3; i++)
        buf_str(&in, "web web - 200 -- 0 9 us 0 1 _ " SPAN);
    struct bytes lines = buf_bytes(&in);
    struct otlp_spans_count first = otlp_spans_encode(&out, &lines, &config);

    assert_int_equal(first.malformed, 2);
    assert_int_equal(first.spans, OTLP_SPANS_MAX);
    assert_int_equal(otlp_spans_encode(&out, &lines, &config).spans, 3);
    assert_int_equal(lines.len, 0);
    buf_deinit(&in);
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_4xx_is_an_error_only_of_a_client),
        cmocka_unit_test(path_parameters_are_not_exported),
        cmocka_unit_test(requests_are_bounded_and_bad_lines_are_counted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
