#include "daemon/telemetry/otlp_response.h"
#include "core/wire/text.h"
#include "daemon/telemetry/protobuf.h"
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { RESPONSE_PARTIAL_SUCCESS = 1 };
enum { PARTIAL_REJECTED = 1, PARTIAL_MESSAGE = 2 };
enum { STATUS_MESSAGE = 2 }; /* google.rpc.Status */

static bool has_type(const struct http_response *r, const char *type)
{
    return strncasecmp(r->content_type, type, strlen(type)) == 0;
}

/* Receivers quote a token without its scheme, so this searches only for the last word of each secret. */
static bool quotes_secret(struct bytes text, const struct effect_telemetry *config)
{
    for (uint32_t i = 0; i < config->secrets_n && text.len > 0; i++) {
        struct bytes secret = config->secrets[i];
        size_t from = secret.len;
        while (from > 0 && secret.data[from - 1] != ' ')
            from--;
        if (memmem(text.data, text.len, secret.data + from, secret.len - from) != NULL)
            return true;
    }
    return false;
}

static void set_message(struct otlp_outcome *o, const char *what, struct bytes detail,
                        const struct effect_telemetry *config)
{
    struct arena mem = {0};
    struct buf line = {0};
    if (quotes_secret(detail, config))
        detail = bytes_str("(its text is withheld, because it contains a secret)");
    while (detail.len > 0 && detail.data[detail.len - 1] <= ' ')
        detail.len--;
    buf_printf(&line, "%s%s", what, detail.len > 0 ? ": " : "");
    for (size_t i = 0; i < detail.len; i++)
        buf_byte(&line, detail.data[i] < ' ' || detail.data[i] == 0x7f ? ' ' : detail.data[i]);
    struct bytes text = wire_text_sanitize(&mem, buf_bytes(&line), sizeof o->message - 1);
    memcpy(o->message, text.data, text.len);
    o->message[text.len] = '\0';
    buf_deinit(&line);
    arena_deinit(&mem);
}

static void read_success(struct otlp_outcome *o, const struct http_response *r,
                         const struct effect_telemetry *config)
{
    if (has_type(r, "text/html")) {
        o->verdict = OTLP_REJECTED;
        set_message(o, "the endpoint is not an OTLP receiver", bytes_str("it returns a web page"),
                    config);
        return;
    }
    if (!has_type(r, "application/x-protobuf"))
        return;
    struct bytes partial = protobuf_find(r->body, RESPONSE_PARTIAL_SUCCESS).bytes;
    struct bytes text = protobuf_find(partial, PARTIAL_MESSAGE).bytes;
    o->rejected = protobuf_find(partial, PARTIAL_REJECTED).number;
    if (o->rejected > 0 || text.len > 0)
        set_message(
            o, o->rejected > 0 ? "the receiver rejected a part of a request" : "the receiver warns",
            text, config);
}

static struct bytes failure_text(const struct http_response *r)
{
    if (has_type(r, "application/x-protobuf"))
        return protobuf_find(r->body, STATUS_MESSAGE).bytes;
    return has_type(r, "text/plain") || has_type(r, "application/json") ? r->body
                                                                        : (struct bytes){0};
}

struct otlp_outcome otlp_response_read(const struct http_response *r,
                                       const struct effect_telemetry *config)
{
    struct otlp_outcome o = {.status = r->status};
    char what[64];
    if (r->cancelled) {
        o.verdict = OTLP_CANCELLED;
    } else if (r->status == 0) {
        o.verdict = OTLP_RETRY;
        set_message(&o, "no response from the receiver", bytes_str(r->why), config);
    } else if (r->status >= 200 && r->status <= 299) {
        read_success(&o, r, config);
    } else {
        bool temporary = r->status == 429 || (r->status >= 502 && r->status <= 504);
        o.verdict = temporary ? OTLP_RETRY : OTLP_REJECTED;
        o.retry_us = r->retry_after_s < OTLP_RETRY_AFTER_MAX / KITH_SEC
                         ? r->retry_after_s * KITH_SEC
                         : OTLP_RETRY_AFTER_MAX;
        snprintf(what, sizeof what, "the receiver responds with status %ld", r->status);
        set_message(&o, what, failure_text(r), config);
    }
    return o;
}
