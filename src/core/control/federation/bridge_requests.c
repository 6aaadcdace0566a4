#include "core/control/federation/bridge_requests.h"

#include "core/control/catalog/realm_rows.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/federation/gateways.h"
#include "core/control/services/bus.h"

#define DEFAULT_TOKEN_TTL (60 * KITH_MIN)

static void fail_not_stored(struct turn *t, const struct incoming *in)
{
    turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
}

/* Fails the request and returns false if this cluster cannot have bridges. */
static bool check_bridge_support(struct bridges *b, const struct context *c, struct turn *t,
                                 const struct incoming *in)
{
    struct curve_pair gateway_keys;
    bool has_keys = bridges_get_gateway_keys(b, t, &gateway_keys);

    if (!has_keys)
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "a cluster without keys (--insecure) cannot authenticate to another cluster");
    else if (members_feature_level(c->catalog.members) < FEATURE_BRIDGES)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "some hosts run a version without bridges");
    else
        return true;
    return false;
}

static bool is_service_pattern(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];

        if (c <= ' ' || c == '@' || c == '/' || (c == '*' && i + 1 < text.len))
            return false;
    }
    return text.len > 0;
}

/* Validates the user's exports and gateway addresses, and stores them in *ret, using mem. On error, fails the
 * request and returns false. */
static bool read_exports_and_gateways(struct turn *t, const struct incoming *in,
                                      const struct bytes *exports, uint32_t exports_n,
                                      const struct bytes *gateways, uint32_t gateways_n,
                                      struct bridge_row *ret, struct arena *mem)
{
    struct bytes *uris = arena_array(mem, gateways_n, sizeof(*uris));

    for (uint32_t i = 0; i < exports_n; i++) {
        if (!is_service_pattern(exports[i])) {
            turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                      "\"" BYTES_FMT "\" is not a service: write a name, or a prefix followed by *",
                      BYTES_ARG(exports[i]));
            return false;
        }
    }
    for (uint32_t i = 0; i < gateways_n; i++) {
        uris[i] = gateways_parse_uri(gateways[i], mem);
        if (uris[i].len == 0 || uris[i].len > BRIDGE_ROW_LOCAL_GATEWAYS_MAX) {
            turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                      "\"" BYTES_FMT "\" is not an address: write HOST or HOST:PORT",
                      BYTES_ARG(gateways[i]));
            return false;
        }
    }
    ret->exports = exports;
    ret->exports_n = exports_n;
    ret->local_gateways = uris;
    ret->local_gateways_n = gateways_n;
    return true;
}

/* Whether the other side has refused the token, or has not accepted it yet. */
static bool is_join_incomplete(const struct bridge *b)
{
    return b->row.why.len || !key32_is_zero(&b->row.secret);
}

/* A name is available if it is unused, or belongs to an unused invitation, a refused join, or an incomplete join of
 * `cluster` (may be NULL). Otherwise fails the request. */
static bool check_name_available(struct turn *t, const struct incoming *in, struct bytes name,
                                 const struct ulid *cluster, struct arena *mem)
{
    struct bridge existing;

    if (!bridge_name_ok(name))
        turn_fail(
            t, in, FAIL_CODE_BAD_REQUEST,
            "\"" BYTES_FMT
            "\" is not a valid cluster name: use 1 to %u lower case letters, digits and inner hyphens",
            BYTES_ARG(name), BRIDGE_NAME_MAX);
    else if (bridge_rows_find(t, name, &existing, mem) && !ulid_is_zero(&existing.row.cluster) &&
             !existing.row.why.len &&
             !(cluster && ulid_equal(cluster, &existing.row.cluster) &&
               is_join_incomplete(&existing)))
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "the bridge " BYTES_FMT
                  " already exists: remove it with `kith bridge rm " BYTES_FMT
                  "`, or use another name",
                  BYTES_ARG(name), BYTES_ARG(name));
    else
        return true;
    return false;
}

static bool is_at_bridge_limit(const struct turn *t)
{
    struct arena mem = {0};
    struct row row = {0};
    struct bridge b;
    uint32_t n = 0;

    while (bridge_rows_next(t, &row, &b, &mem))
        n += !b.row.removed_ms;
    arena_deinit(&mem);
    return n >= BRIDGES_MAX;
}

static void create_invitation(struct bridges *b, struct context *c, struct turn *t,
                              const struct incoming *in, const struct invite_bridge *request,
                              struct arena *mem)
{
    struct bridge bridge = {.name = request->name};
    struct bridge_invited response = {.cluster = t->post->cluster, .issuer = t->ring->issuer};
    struct curve_pair gateway_keys;
    struct buf out = {0};

    bridge.row.invite = request->invite;
    bridge.row.created_ms = t->wall_us / KITH_MS;
    bridge.row.expires_ms = request->expires_ms
                                ? request->expires_ms
                                : bridge.row.created_ms + DEFAULT_TOKEN_TTL / KITH_MS;
    if (!read_exports_and_gateways(t, in, request->exports, request->exports_n, request->gateways,
                                   request->gateways_n, &bridge.row, mem))
        return;
    if (bridge_rows_put(c, t, &bridge)) {
        fail_not_stored(t, in);
        return;
    }
    (void)bridges_get_gateway_keys(b, t, &gateway_keys);
    response.gateway = gateway_keys.public_key;
    response.expires_ms = bridge.row.expires_ms;
    if (bridge_name_ok(c->cluster_name))
        response.name = c->cluster_name;
    response.gateways = bridge.row.local_gateways;
    response.gateways_n = bridge.row.local_gateways_n;
    if (!response.gateways_n)
        response.gateways_n = gateways_list_own(c->catalog.members, &response.gateways, mem);
    response.private_only = response.gateways_n > 0;
    for (uint32_t i = 0; i < response.gateways_n; i++)
        response.private_only = response.private_only && gateways_is_private(response.gateways[i]);
    bridge_invited_encode(&out, &response);
    turn_reply(t, in, WIRE_BRIDGE_INVITED, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
}

void bridge_invite(struct bridges *b, struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct invite_bridge request;
    struct wire_error err;

    if (invite_bridge_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if (!check_bridge_support(b, c, t, in) ||
             !check_name_available(t, in, request.name, /* cluster= */ NULL, &mem))
        ; /* The error response has been sent. */
    else if (bytes_equal(request.name, c->cluster_name))
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  BYTES_FMT " is the name of this cluster: give the name of the other cluster",
                  BYTES_ARG(request.name));
    else if (is_at_bridge_limit(t))
        turn_fail(t, in, FAIL_CODE_REJECTED, "the limit of %u bridges is reached", BRIDGES_MAX);
    else
        create_invitation(b, c, t, in, &request, &mem);
    arena_deinit(&mem);
}

static void respond_done(struct turn *t, const struct incoming *in, const char *text)
{
    struct done response = {.text = bytes_str(text)};
    struct buf out = {0};

    done_encode(&out, &response);
    turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
}

/* Returns why the token cannot be used in this cluster, or NULL. */
static const char *find_token_error(const struct context *c, const struct turn *t,
                                    const struct bridge_token *token, struct bytes name,
                                    struct arena *mem)
{
    struct bridge other;

    if (ulid_equal(&token->cluster, &t->post->cluster))
        return "this token was created by this cluster: use it in the other cluster";
    if (token->expires_ms < t->wall_us / KITH_MS)
        return "this token has expired: create another one with `kith bridge create`";
    if (bridge_rows_find_cluster(t, &token->cluster, &other, mem) && !is_join_incomplete(&other))
        return "there is a bridge to that cluster already: see `kith bridge ls`";
    if (name.len == 0)
        return "choose a local name for the other cluster: --as NAME";
    if (bytes_equal(name, c->cluster_name))
        return "the other cluster has the same name as this one: choose a local name for it with --as NAME";
    return NULL;
}

static void start_join(struct context *c, struct turn *t, const struct incoming *in,
                       const struct join_bridge *request, const struct bridge_token *token,
                       struct arena *mem)
{
    struct bytes name = request->name.len ? request->name : token->name;
    const char *why = find_token_error(c, t, token, name, mem);
    struct bridge bridge = {.name = name,
                            .row = {.cluster = token->cluster,
                                    .issuer = token->issuer,
                                    .gateway = token->gateway,
                                    .gateways = token->gateways,
                                    .gateways_n = token->gateways_n,
                                    .secret = token->secret,
                                    .expires_ms = token->expires_ms,
                                    .created_ms = t->wall_us / KITH_MS,
                                    .dials = true}};

    if (why) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
        return;
    }
    if (!check_name_available(t, in, name, &token->cluster, mem) ||
        !read_exports_and_gateways(t, in, request->exports, request->exports_n, request->gateways,
                                   request->gateways_n, &bridge.row, mem))
        return;
    struct bridge previous;

    if (bridge_rows_find_cluster(t, &token->cluster, &previous, mem) &&
        !bytes_equal(previous.name, name))
        (void)bridge_rows_remove(c, t, &previous);
    if (bridge_rows_put(c, t, &bridge))
        fail_not_stored(t, in);
    else
        respond_done(t, in,
                     arena_printf(mem,
                                  "joining " BYTES_FMT ": its services are SERVICE@" BYTES_FMT
                                  " here; `kith bridge " BYTES_FMT "` shows the progress",
                                  BYTES_ARG(name), BYTES_ARG(name), BYTES_ARG(name)));
}

void bridge_join(struct bridges *b, struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct join_bridge request;
    struct bridge_token token;
    struct wire_error err;

    if (join_bridge_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if (bridge_token_decode(&token, request.token, &mem, &err))
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "this is not a token from `kith bridge create`: %s",
                  err.why);
    else if (!check_bridge_support(b, c, t, in))
        ; /* The error response has been sent. */
    else if (is_at_bridge_limit(t))
        turn_fail(t, in, FAIL_CODE_REJECTED, "the limit of %u bridges is reached", BRIDGES_MAX);
    else
        start_join(c, t, in, &request, &token, &mem);
    arena_deinit(&mem);
}

static const char *describe_removal(const struct turn *t, struct bytes bridge, struct arena *mem)
{
    bool is_used = false;
    struct realm realm;

    for (struct row row = {0}; !is_used && realm_rows_next(t->state, &row, &realm, mem);)
        is_used = bytes_equal(realm.row.bridge, bridge) || bytes_equal(realm.row.arbiter, bridge);
    return arena_printf(mem, "removed the bridge " BYTES_FMT "%s", BYTES_ARG(bridge),
                        is_used ? "; warning: a realm needs it to fail over: see `kith realm ls`"
                                : "");
}

void bridge_finish(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct remove_bridge request;
    struct wire_error err;
    struct bridge bridge;

    if (remove_bridge_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if (!bridge_rows_find(t, request.name, &bridge, &mem))
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no bridge " BYTES_FMT,
                  BYTES_ARG(request.name));
    else if (bridge_rows_remove(c, t, &bridge))
        fail_not_stored(t, in);
    else
        respond_done(t, in, describe_removal(t, request.name, &mem));
    arena_deinit(&mem);
}

static const char *find_stream_error(const struct bytes *list, uint32_t n, const char *what,
                                     struct arena *mem)
{
    for (uint32_t i = 0; i < n; i++) {
        struct bytes name = list[i];

        name.len -= name.len && name.data[name.len - 1] == '*';
        if (!list[i].len || (name.len && !bus_stream_is_exportable(name)))
            return arena_printf(
                mem,
                "\"" BYTES_FMT
                "\" is not a %s that can be exported: write the name of one that was created in this cluster, or a prefix followed by *",
                BYTES_ARG(list[i]), what);
    }
    return NULL;
}

/* Returns an error message for the first invalid name or pattern, or NULL. */
static const char *find_export_error(const struct export_bridge *request, struct arena *mem)
{
    struct pattern pattern;

    for (uint32_t i = 0; i < request->services_n; i++) {
        if (!is_service_pattern(request->services[i]))
            return arena_printf(
                mem, "\"" BYTES_FMT "\" is not a service: write a name, or a prefix followed by *",
                BYTES_ARG(request->services[i]));
    }
    for (uint32_t i = 0; i < request->topics_n; i++) {
        int parse_error = pattern_parse(&pattern, request->topics[i]);

        if (parse_error || pattern.cluster_offset)
            return arena_printf(mem, "\"" BYTES_FMT "\" is not a valid topic pattern: %s",
                                BYTES_ARG(request->topics[i]),
                                parse_error
                                    ? pattern_strerror(parse_error)
                                    : "imports from other clusters cannot be exported again");
    }
    const char *why = find_stream_error(request->streams, request->streams_n, "stream", mem);

    return why ? why : find_stream_error(request->queues, request->queues_n, "queue", mem);
}

void bridge_export(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct export_bridge request;
    struct wire_error err;
    struct bridge bridge;
    const char *why;

    if (export_bridge_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else if (!bridge_rows_find(t, request.name, &bridge, &mem) || bridge.row.removed_ms) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no bridge " BYTES_FMT,
                  BYTES_ARG(request.name));
    } else if (members_feature_level(c->catalog.members) < FEATURE_REMOTE_TOPICS &&
               request.keys_n + request.topics_n + request.streams_n + request.queues_n) {
        turn_fail(
            t, in, FAIL_CODE_NOT_READY,
            "some hosts run a version that cannot export keys and topics: upgrade them first");
    } else if ((why = find_export_error(&request, &mem))) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s", why);
    } else {
        bridge.row.exports = request.services;
        bridge.row.exports_n = request.services_n;
        bridge.row.keys = request.keys;
        bridge.row.keys_n = request.keys_n;
        bridge.row.topics = request.topics;
        bridge.row.topics_n = request.topics_n;
        bridge.row.streams = request.streams;
        bridge.row.streams_n = request.streams_n;
        bridge.row.queues = request.queues;
        bridge.row.queues_n = request.queues_n;
        if (bridge_rows_put(c, t, &bridge))
            fail_not_stored(t, in);
        else
            respond_done(
                t, in,
                arena_printf(&mem,
                             "the exports to " BYTES_FMT
                             " now list %u services, %u keys, %u topics, %u streams and %u queues",
                             BYTES_ARG(bridge.name), request.services_n, request.keys_n,
                             request.topics_n, request.streams_n, request.queues_n));
    }
    arena_deinit(&mem);
}
