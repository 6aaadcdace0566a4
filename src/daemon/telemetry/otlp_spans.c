#include "daemon/telemetry/otlp_spans.h"
#include "core/mesh/requests.h"
#include "lib/base/ascii.h"
#include <string.h>

enum {
    SPAN_TRACE = 1,
    SPAN_ID = 2,
    SPAN_PARENT = 4,
    SPAN_NAME = 5,
    SPAN_KIND = 6,
    SPAN_START = 7,
    SPAN_END = 8,
    SPAN_ATTRIBUTES = 9,
    SPAN_STATUS = 15,
};
enum { KIND_SERVER = 2, KIND_CLIENT = 3 };
enum { STATUS_CODE = 3, STATUS_CODE_ERROR = 2 };

/* Returns NULL for a method that the semantic conventions do not list, which must not appear in a span name. */
static const char *known_method(struct bytes method)
{
    static const char *const methods[] = {"GET",     "POST",  "PUT",   "DELETE", "HEAD",
                                          "OPTIONS", "PATCH", "TRACE", "CONNECT"};
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        if (bytes_equal_str(method, methods[i]))
            return methods[i];
    return NULL;
}

/* Derives error.type from HAProxy's termination state. Returns NULL unless the server side timed out or aborted. */
static const char *transport_error(struct bytes state)
{
    uint8_t cause = state.data[0], phase = state.len > 1 ? state.data[1] : '-';
    if (cause == 's')
        return phase == 'Q' ? "queue_timeout" : "timeout";
    if (cause == 'S')
        return phase == 'C' ? "connection_failed" : "connection_reset";
    return NULL;
}

static void write_status(struct buf *out, const struct request *r, struct arena *mem)
{
    /* For a server, a 4xx is the client's error. */
    uint32_t min_error_status = r->origin == REQUEST_INGRESS ? 500 : 400;
    bool client_aborted = r->outcome == REQUEST_ABORTED;
    const char *error = transport_error(r->state);
    if (r->status != 0)
        otlp_int(out, SPAN_ATTRIBUTES, "http.response.status_code", r->status);
    if (error == NULL && !client_aborted && r->status >= min_error_status)
        error = arena_printf(mem, "%u", (unsigned)r->status);
    if (!bytes_starts(r->state, bytes_str("--")))
        otlp_string(out, SPAN_ATTRIBUTES, "haproxy.termination_state", r->state);
    if (error == NULL)
        return;
    otlp_string(out, SPAN_ATTRIBUTES, "error.type", bytes_str(error));
    size_t status = protobuf_begin(out, SPAN_STATUS);
    protobuf_varint(out, STATUS_CODE, STATUS_CODE_ERROR);
    protobuf_end(out, status);
}

static struct bytes without_port(struct bytes host)
{
    size_t len = host.len;
    while (len > 0 && ascii_is_digit(host.data[len - 1]))
        len--;
    return len > 0 && host.data[len - 1] == ':' ? bytes_of(host.data, len - 1) : host;
}

static void write_attributes(struct buf *out, const struct request *r, const struct request_span *s)
{
    const uint32_t field = SPAN_ATTRIBUTES;
    const char *method = known_method(s->method);
    bool outside = r->origin == REQUEST_INGRESS;
    otlp_string(out, field, "http.request.method", bytes_str(method != NULL ? method : "_OTHER"));
    if (method == NULL)
        otlp_string(out, field, "http.request.method_original", s->method);
    otlp_string(out, field, "url.scheme",
                bytes_str(outside && bytes_equal_str(s->scheme, "https") ? "https" : "http"));
    otlp_string(out, field, "url.path", s->path);
    if (s->path_truncated)
        otlp_int(out, field, "kith.path.truncated_to", REQUEST_PATH_MAX);
    otlp_string(out, field, "server.address", outside ? without_port(s->host) : r->service);
    if (r->retries > 0)
        otlp_int(out, field, "http.request.resend_count", r->retries);
    otlp_string(out, field, "kith.service", r->service);
    if (!ulid_is_zero(&r->server))
        otlp_string(out, field, "kith.instance.id", bytes_str(ulid_text(&r->server).s));
}

static void write_span(struct buf *out, const struct request *r, const struct request_span *s,
                       struct arena *mem)
{
    const char *method = known_method(s->method);
    size_t span = protobuf_begin(out, OTLP_ITEM);
    protobuf_bytes(out, SPAN_TRACE, bytes_of(s->trace, sizeof s->trace));
    protobuf_bytes(out, SPAN_ID, bytes_of(s->id, sizeof s->id));
    if (s->has_parent)
        protobuf_bytes(out, SPAN_PARENT, bytes_of(s->parent, sizeof s->parent));
    protobuf_string(out, SPAN_NAME,
                    bytes_str(arena_printf(mem, "%s " BYTES_FMT, method != NULL ? method : "HTTP",
                                           BYTES_ARG(r->service))));
    protobuf_varint(out, SPAN_KIND, r->origin == REQUEST_INGRESS ? KIND_SERVER : KIND_CLIENT);
    otlp_time(out, SPAN_START, s->start_us);
    otlp_time(out, SPAN_END, s->end_us);
    write_attributes(out, r, s);
    write_status(out, r, mem);
    protobuf_end(out, span);
}

static void write_group(struct buf *out, const char *service, const struct buf *spans,
                        const struct effect_telemetry *config)
{
    if (spans->len == 0)
        return;
    struct otlp_group g = otlp_group_begin(out);
    otlp_string(out, OTLP_RESOURCE_ATTRIBUTES, "service.name", bytes_str(service));
    otlp_string(out, OTLP_RESOURCE_ATTRIBUTES, "service.instance.id", config->host);
    otlp_host_attributes(out, config);
    otlp_begin_items(out, &g, config);
    buf_append(out, spans->data, spans->len);
    otlp_group_end(out, &g);
}

static struct bytes next_line(struct bytes *lines)
{
    const uint8_t *end = memchr(lines->data, '\n', lines->len);
    size_t len = end != NULL ? (size_t)(end - lines->data) : lines->len,
           consumed = len + (end != NULL);
    struct bytes line = bytes_of(lines->data, len);
    *lines = bytes_of(lines->data + consumed, lines->len - consumed);
    return line;
}

struct otlp_spans_count otlp_spans_encode(struct buf *out, struct bytes *lines,
                                          const struct effect_telemetry *config)
{
    struct otlp_spans_count count = {0};
    struct buf ingress = {0}, mesh = {0};
    struct arena mem = {0};
    while (lines->len > 0 && count.spans < OTLP_SPANS_MAX &&
           ingress.len + mesh.len < OTLP_REQUEST_BYTES) {
        struct request r;
        struct request_span s;
        arena_reset(&mem);
        if (request_read(&r, next_line(lines)) == REQUEST_BAD ||
            request_read_span(&s, &r, &mem) != 0) {
            count.malformed++;
            continue;
        }
        write_span(r.origin == REQUEST_INGRESS ? &ingress : &mesh, &r, &s, &mem);
        count.spans++;
    }
    write_group(out, "kith-ingress", &ingress, config);
    write_group(out, "kith-mesh", &mesh, config);
    buf_deinit(&ingress);
    buf_deinit(&mesh);
    arena_deinit(&mem);
    return count;
}
