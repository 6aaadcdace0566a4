/* Reads and validates the request line and the headers. */
#include "api/http/allowed_hosts.h"
#include "api/http/server_internal.h"
#include "api/http/session.h"
#include "core/network/network_range.h"
#include "lib/base/traceparent.h"
#include "lib/os/listen.h"

#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

const struct refusal server_body_too_large = {413, "too_large", "the request body exceeds 1 MiB"};

const struct refusal server_head_too_large = {431, "too_large",
                                              "the request's path and headers exceed 12 KiB"};

/* RFC 9112, sections 3.2 and 6.3. A proxy may parse such a request differently than this server, which allows
 * request smuggling. */
static const struct refusal without_host = {
    400, "bad_request", "an HTTP/1.1 request must have exactly one Host header"};
static const struct refusal two_lengths = {
    400, "bad_request", "a body must have one length: Content-Length or Transfer-Encoding"};

/* The headers of interest. They are collected in one pass, because each lookup by name would scan all headers. */
enum header_id {
    HOST,
    ACCEPT,
    ACCEPT_ENCODING,
    COOKIE,
    ORIGIN,
    UPGRADE,
    AUTHORIZATION,
    IF_NONE_MATCH,
    LAST_EVENT_ID,
    CONTENT_LENGTH,
    CONTENT_TYPE,
    CONTENT_ENCODING,
    CONSUL_TOKEN,
    FETCH_SITE,
    SESSION_KEY,
    TRACEPARENT,
    TRANSFER_ENCODING,
    HEADER_IDS,
};

#define NAME(text)                                                                                 \
    {                                                                                              \
        sizeof(text) - 1, text                                                                     \
    }
static const struct {
    size_t len;
    const char *text;
} names[HEADER_IDS] = {
    [HOST] = NAME(MHD_HTTP_HEADER_HOST),
    [ACCEPT] = NAME(MHD_HTTP_HEADER_ACCEPT),
    [ACCEPT_ENCODING] = NAME(MHD_HTTP_HEADER_ACCEPT_ENCODING),
    [COOKIE] = NAME(MHD_HTTP_HEADER_COOKIE),
    [ORIGIN] = NAME("Origin"),
    [UPGRADE] = NAME(MHD_HTTP_HEADER_UPGRADE),
    [AUTHORIZATION] = NAME(MHD_HTTP_HEADER_AUTHORIZATION),
    [IF_NONE_MATCH] = NAME(MHD_HTTP_HEADER_IF_NONE_MATCH),
    [LAST_EVENT_ID] = NAME("Last-Event-ID"),
    [CONTENT_LENGTH] = NAME(MHD_HTTP_HEADER_CONTENT_LENGTH),
    [CONTENT_TYPE] = NAME(MHD_HTTP_HEADER_CONTENT_TYPE),
    [CONTENT_ENCODING] = NAME(MHD_HTTP_HEADER_CONTENT_ENCODING),
    [CONSUL_TOKEN] = NAME("X-Consul-Token"),
    [FETCH_SITE] = NAME("Sec-Fetch-Site"),
    [SESSION_KEY] = NAME(SESSION_KEY_HEADER),
    [TRACEPARENT] = NAME("traceparent"),
    [TRANSFER_ENCODING] = NAME(MHD_HTTP_HEADER_TRANSFER_ENCODING),
};

struct head {
    const char *values[HEADER_IDS]; /* first occurrence, or NULL */
    unsigned counts[HEADER_IDS];
    struct preferences accepts;
    size_t bytes; /* connection memory used by all headers */
};

static enum MHD_Result collect_header(void *cls, enum MHD_ValueKind kind, const char *name,
                                      const char *value)
{
    struct head *h = cls;
    size_t len = strlen(name);

    (void)kind;
    value = value ? value : "";
    h->bytes += len + strlen(value) + SERVER_HEADER_COST;
    for (unsigned i = 0; i < HEADER_IDS; i++) {
        if (names[i].len != len || strcasecmp(names[i].text, name) != 0)
            continue;
        if (h->counts[i]++ == 0)
            h->values[i] = value;
        if (i == ACCEPT)
            negotiation_add_accept(&h->accepts, bytes_str(value));
        else if (i == ACCEPT_ENCODING)
            negotiation_add_accept_encoding(&h->accepts, bytes_str(value));
        break;
    }
    return MHD_YES;
}

static struct bytes copy_value(struct server_request *req, const char *value)
{
    return value ? arena_bytes(&req->x.mem, bytes_str(value)) : (struct bytes){0};
}

/* libmicrohttpd closes the connection silently if the request leaves no memory for a response. So write the 431 to
 * the socket directly. */
static const struct refusal *send_raw_431(struct server_request *req)
{
    static const char text[] = "HTTP/1.1 431 Request Header Fields Too Large\r\n"
                               "Content-Type: text/plain\r\n"
                               "Content-Length: 46\r\n"
                               "Connection: close\r\n"
                               "\r\n"
                               "the request's path and headers exceed 12 KiB\r\n";
    gnutls_session_t tls = connection_info_tls(req->connection);

    req->x.response.status = 431;
    if (tls)
        (void)gnutls_record_send(tls, text, sizeof(text) - 1);
    else
        (void)send(connection_info_fd(req->connection), text, sizeof(text) - 1,
                   MSG_DONTWAIT | MSG_NOSIGNAL);
    return &server_head_too_large;
}

void server_read_target(struct server_request *req)
{
    if (strlen(req->raw) > SERVER_MEMORY - SERVER_RESPONSE_MEMORY)
        req->refused = send_raw_431(req);
}

static const struct refusal *validate_head(struct server_request *req, const struct head *h,
                                           const char *version)
{
    const char *length = h->values[CONTENT_LENGTH];
    uint64_t bytes = 0;

    if (strlen(req->raw) + h->bytes > SERVER_MEMORY - SERVER_RESPONSE_MEMORY)
        return send_raw_431(req);
    if (h->counts[HOST] > 1 || (!h->values[HOST] && strcmp(version, MHD_HTTP_VERSION_1_0) != 0))
        return &without_host;
    if (h->counts[CONTENT_LENGTH] + h->counts[TRANSFER_ENCODING] > 1)
        return &two_lengths;
    if (length && (read_number(bytes_str(length), &bytes) != 0 || bytes > SERVER_BODY_MAX))
        return &server_body_too_large;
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
static bool is_cross_site(const struct head *h)
{
    const char *site = h->values[FETCH_SITE], *origin = h->values[ORIGIN];

    if (site && strcmp(site, "none") != 0 && strcmp(site, "same-origin") != 0)
        return true;
    return origin && !is_own_origin(origin, h->values[HOST]);
}

static struct bytes read_session_cookie(struct server_request *req, const struct head *h)
{
    char name[SESSION_NAME_SIZE];

    if (!h->values[COOKIE]) /* fast path: most clients are not browsers */
        return (struct bytes){0};
    session_format_name(name, &req->x.hub->self);
    return copy_value(req, MHD_lookup_connection_value(req->connection, MHD_COOKIE_KIND, name));
}

/* Replies to an address of this host's block never leave the host, so no other machine can connect from one. */
static bool is_in_block(const struct sockaddr *client, uint32_t block)
{
    struct sockaddr_in from;

    if (!block || !client || client->sa_family != AF_INET)
        return false;
    memcpy(&from, client, sizeof(from));
    return block_of(ntohl(from.sin_addr.s_addr)) == block;
}

static void read_client(struct server_request *req, const char *method)
{
    const struct sockaddr *client = connection_info_client(req->connection);

    req->x.client = client;
    req->x.is_tunnelled = connection_info_daemon(req->connection) == req->server->tunnel.daemon;
    req->x.is_local = !req->x.is_tunnelled && client &&
                      listen_is_local_client(client, connection_info_fd(req->connection));
    req->x.from_container =
        connection_info_daemon(req->connection) == req->server->containers.daemon ||
        (!req->x.is_local && is_in_block(req->x.client, req->server->containers.block));
    if (server_config_of(req)->log) {
        snprintf(req->method, sizeof(req->method), "%s", method);
        listen_format_address(req->client, sizeof(req->client), client);
    }
}

static void read_formats(struct exchange *x, const struct head *h)
{
    x->accepts = h->accepts;
    if (h->values[CONTENT_TYPE])
        x->body_format = negotiation_parse_content_type(bytes_str(h->values[CONTENT_TYPE]));
    if (h->counts[CONTENT_ENCODING] > 1)
        x->body_coding = BODY_CODINGS;
    else if (h->values[CONTENT_ENCODING])
        x->body_coding = negotiation_parse_content_encoding(bytes_str(h->values[CONTENT_ENCODING]));
}

void server_read_head(struct server_request *req, const char *method, const char *version)
{
    struct head h = {0};

    MHD_get_connection_values(req->connection, MHD_HEADER_KIND, collect_header, &h);
    const char *token = h.values[CONSUL_TOKEN], *bearer = h.values[AUTHORIZATION];
    const char *host = h.values[HOST], *upgrade = h.values[UPGRADE];

    req->head_read = true;
    req->x.method = route_parse_method(method);
    if (!token && bearer && strncasecmp(bearer, "Bearer ", 7) == 0)
        token = bearer + 7;
    req->x.if_none_match = copy_value(req, h.values[IF_NONE_MATCH]);
    req->x.last_event = copy_value(req, h.values[LAST_EVENT_ID]);
    req->x.token = copy_value(req, token);
    if (h.counts[TRACEPARENT] == 1)
        req->x.trace = traceparent_id(bytes_str(h.values[TRACEPARENT]));
    req->x.session = read_session_cookie(req, &h);
    req->x.session_key = copy_value(req, h.values[SESSION_KEY]);
    req->x.secure = connection_info_tls(req->connection) != NULL;
    req->x.cross_site = is_cross_site(&h);
    req->x.wants_upgrade = upgrade && strcasecmp(upgrade, "websocket") == 0;
    /* Browsers always send Host. */
    if (host && !allowed_hosts_has(server_config_of(req)->hosts, host))
        req->x.unknown_host = copy_value(req, host);
    read_formats(&req->x, &h);
    read_client(req, method);
    if (!req->refused)
        req->refused = validate_head(req, &h, version);
}
