/* Reads and validates the request line and the headers. */
#include "api/http/allowed_hosts.h"
#include "api/http/server_internal.h"
#include "api/http/session.h"
#include "lib/base/traceparent.h"
#include "lib/os/listen.h"

#include <gnutls/gnutls.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

const struct refusal server_too_large = {413, "too_large", "the request body exceeds 1 MiB"};

const struct refusal server_too_much = {431, "too_large",
                                        "the request's path and headers exceed 12 KiB"};

/* RFC 9112, sections 3.2 and 6.3. A proxy may parse such a request differently than this server, which allows
 * request smuggling. */
static const struct refusal without_host = {
    400, "bad_request", "an HTTP/1.1 request must have exactly one Host header"};
static const struct refusal two_lengths = {
    400, "bad_request", "a body must have one length: Content-Length or Transfer-Encoding"};

/* The headers of interest. They are collected in one pass, because each lookup by name would scan all headers. */
enum named {
    HOST,
    COOKIE,
    ORIGIN,
    UPGRADE,
    AUTHORIZATION,
    IF_NONE_MATCH,
    LAST_EVENT_ID,
    CONTENT_LENGTH,
    CONSUL_TOKEN,
    FETCH_SITE,
    SESSION_KEY,
    TRACEPARENT,
    TRANSFER_ENCODING,
    NAMED,
};

#define NAME(text)                                                                                 \
    {                                                                                              \
        sizeof(text) - 1, text                                                                     \
    }
static const struct {
    size_t len;
    const char *text;
} names[NAMED] = {
    [HOST] = NAME(MHD_HTTP_HEADER_HOST),
    [COOKIE] = NAME(MHD_HTTP_HEADER_COOKIE),
    [ORIGIN] = NAME("Origin"),
    [UPGRADE] = NAME(MHD_HTTP_HEADER_UPGRADE),
    [AUTHORIZATION] = NAME(MHD_HTTP_HEADER_AUTHORIZATION),
    [IF_NONE_MATCH] = NAME(MHD_HTTP_HEADER_IF_NONE_MATCH),
    [LAST_EVENT_ID] = NAME("Last-Event-ID"),
    [CONTENT_LENGTH] = NAME(MHD_HTTP_HEADER_CONTENT_LENGTH),
    [CONSUL_TOKEN] = NAME("X-Consul-Token"),
    [FETCH_SITE] = NAME("Sec-Fetch-Site"),
    [SESSION_KEY] = NAME(SESSION_KEY_HEADER),
    [TRACEPARENT] = NAME("traceparent"),
    [TRANSFER_ENCODING] = NAME(MHD_HTTP_HEADER_TRANSFER_ENCODING),
};

struct head {
    const char *said[NAMED]; /* first occurrence, or NULL */
    unsigned times[NAMED];
    size_t bytes; /* connection memory used by all headers */
};

static enum MHD_Result take(void *cls, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct head *h = cls;
    size_t len = strlen(name);

    (void)kind;
    value = value ? value : "";
    h->bytes += len + strlen(value) + SERVER_HEADER_COST;
    for (unsigned i = 0; i < NAMED; i++) {
        if (names[i].len != len || strcasecmp(names[i].text, name) != 0)
            continue;
        if (h->times[i]++ == 0)
            h->said[i] = value;
        break;
    }
    return MHD_YES;
}

static struct bytes kept(struct visit *v, const char *value)
{
    return value ? arena_bytes(&v->x.mem, bytes_str(value)) : (struct bytes){0};
}

/* libmicrohttpd closes the connection silently if the request leaves no memory for a response. So write the 431 to
 * the socket directly. */
static const struct refusal *refuse_unaided(struct visit *v)
{
    static const char text[] = "HTTP/1.1 431 Request Header Fields Too Large\r\n"
                               "Content-Type: text/plain\r\n"
                               "Content-Length: 46\r\n"
                               "Connection: close\r\n"
                               "\r\n"
                               "the request's path and headers exceed 12 KiB\r\n";
    const union MHD_ConnectionInfo *tls =
        MHD_get_connection_info(v->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

    v->x.answer.status = 431;
    if (tls)
        (void)gnutls_record_send(tls->tls_session, text, sizeof(text) - 1);
    else
        (void)send(server_descriptor(v), text, sizeof(text) - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    return &server_too_much;
}

void server_read_target(struct visit *v)
{
    if (strlen(v->raw) > SERVER_MEMORY - SERVER_ANSWER_MEMORY)
        v->refused = refuse_unaided(v);
}

static const struct refusal *find_fault(struct visit *v, const struct head *h, const char *version)
{
    const char *length = h->said[CONTENT_LENGTH];
    uint64_t bytes = 0;

    if (strlen(v->raw) + h->bytes > SERVER_MEMORY - SERVER_ANSWER_MEMORY)
        return refuse_unaided(v);
    if (h->times[HOST] > 1 || (!h->said[HOST] && strcmp(version, MHD_HTTP_VERSION_1_0) != 0))
        return &without_host;
    if (h->times[CONTENT_LENGTH] + h->times[TRANSFER_ENCODING] > 1)
        return &two_lengths;
    if (length && (read_number(bytes_str(length), &bytes) != 0 || bytes > SERVER_BODY_MAX))
        return &server_too_large;
    return NULL;
}

/* Compares Origin with Host. The scheme is ignored, because it may differ behind a proxy. */
static bool is_own_origin(const char *origin, const char *host)
{
    const char *name = strstr(origin, "://");

    return name && host && strcasecmp(name + 3, host) == 0;
}

/* A page cannot forge these headers. Browsers send Sec-Fetch-Site only over TLS or to loopback, so Origin is checked
 * too. */
static bool is_from_page(const struct head *h)
{
    const char *site = h->said[FETCH_SITE], *origin = h->said[ORIGIN];

    if (site && strcmp(site, "none") != 0 && strcmp(site, "same-origin") != 0)
        return true;
    return origin && !is_own_origin(origin, h->said[HOST]);
}

static struct bytes session(struct visit *v, const struct head *h)
{
    char name[SESSION_NAME_SIZE];

    if (!h->said[COOKIE]) /* fast path: most clients are not browsers */
        return (struct bytes){0};
    session_name(name, &v->x.hub->self);
    return kept(v, MHD_lookup_connection_value(v->connection, MHD_COOKIE_KIND, name));
}

static void read_client(struct visit *v, const char *method)
{
    const union MHD_ConnectionInfo *client =
        MHD_get_connection_info(v->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);

    v->x.client = client ? client->client_addr : NULL;
    v->x.from_here = client && listen_is_own(client->client_addr, server_descriptor(v));
    if (server_config_of(v)->log) {
        snprintf(v->method, sizeof(v->method), "%s", method);
        listen_address(v->client, sizeof(v->client), client ? client->client_addr : NULL);
    }
}

void server_read_head(struct visit *v, const char *method, const char *version)
{
    struct head h = {0};

    MHD_get_connection_values(v->connection, MHD_HEADER_KIND, take, &h);
    const char *token = h.said[CONSUL_TOKEN], *bearer = h.said[AUTHORIZATION];
    const char *host = h.said[HOST], *upgrade = h.said[UPGRADE];

    v->read = true;
    v->x.method = route_method(method);
    if (!token && bearer && strncasecmp(bearer, "Bearer ", 7) == 0)
        token = bearer + 7;
    v->x.known = kept(v, h.said[IF_NONE_MATCH]);
    v->x.last_event = kept(v, h.said[LAST_EVENT_ID]);
    v->x.token = kept(v, token);
    if (h.times[TRACEPARENT] == 1)
        v->x.trace = traceparent_id(bytes_str(h.said[TRACEPARENT]));
    v->x.session = session(v, &h);
    v->x.session_key = kept(v, h.said[SESSION_KEY]);
    v->x.secure =
        MHD_get_connection_info(v->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION) != NULL;
    v->x.from_page = is_from_page(&h);
    v->x.upgrades = upgrade && strcasecmp(upgrade, "websocket") == 0;
    /* Browsers always send Host. */
    if (host && !allowed_hosts_has(server_config_of(v)->hosts, host))
        v->x.stranger = kept(v, host);
    read_client(v, method);
    if (!v->refused)
        v->refused = find_fault(v, &h, version);
}
