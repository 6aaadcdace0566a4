/* A receiver's response, HAProxy's log lines of sampled requests, and the texts of the telemetry settings. */
#include "core/wire/telemetry_rules.h"
#include "core/wire/text.h"
#include "daemon/telemetry/otlp_response.h"
#include "daemon/telemetry/otlp_spans.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct effect_telemetry config;

static void read_response(struct bytes body, long status, const char *type)
{
    struct otlp_outcome o = otlp_response_read(
        &(struct http_response){.status = status, .content_type = type, .body = body}, &config);

    assert(wire_text_ok(bytes_str(o.message)) && !strpbrk(o.message, "\n\x1b"));
}

static void read_spans(struct bytes lines)
{
    struct buf out = {0};

    while (lines.len) {
        buf_reset(&out);
        struct otlp_spans_count count = otlp_spans_encode(&out, &lines, &config);

        assert(!count.spans == !protobuf_find(buf_bytes(&out), 1).bytes.len);
    }
    buf_deinit(&out);
}

static void read_settings(struct bytes text)
{
    const struct pair header = {text, text};
    const struct telemetry_settings all[] = {
        {.endpoint = text}, {.syslog = text}, {.headers = &header, .headers_n = 1}};
    struct buf why = {0};

    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
        if (telemetry_rules_check(&all[i], &why) && text.len)
            assert(!memchr(text.data, '\n', text.len) && !memchr(text.data, 0, text.len));
    }
    buf_deinit(&why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);

    read_response(input, 200, "application/x-protobuf");
    read_response(input, 400, "application/x-protobuf");
    read_response(input, 400, "text/plain");
    read_spans(input);
    read_settings(input);
    return 0;
}
