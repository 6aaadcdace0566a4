#include "core/control/federation/bridge_requests.h"

#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/federation/gateways.h"
#include "core/control/services/bus.h"

#define TOKEN_LASTS (60 * KITH_MIN)

static void not_now(struct turn *t, const struct incoming *in)
{
    turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
}

/* Fails the request and returns false if this cluster cannot have bridges. */
static bool is_able(struct bridges *b, const struct context *c, struct turn *t,
                    const struct incoming *in)
{
    struct curve_pair gate;
    bool keys = bridges_gate(b, t, &gate);

    if (!keys)
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "a cluster without keys (--insecure) cannot authenticate to another cluster");
    else if (members_feature(c->catalog.members) < FEATURE_BRIDGES)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "some hosts run a version without bridges");
    else
        return true;
    return false;
}

static bool is_pattern(struct bytes text)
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
static bool read_lists(struct turn *t, const struct incoming *in, const struct bytes *exports,
                       uint32_t exports_n, const struct bytes *gateways, uint32_t gateways_n,
                       struct bridge_row *ret, struct arena *mem)
{
    struct bytes *uris = arena_array(mem, gateways_n, sizeof(*uris));

    for (uint32_t i = 0; i < exports_n; i++) {
        if (!is_pattern(exports[i])) {
            turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                      "\"" BYTES_FMT "\" is not a service: write a name, or a prefix followed by *",
                      BYTES_ARG(exports[i]));
            return false;
        }
    }
    for (uint32_t i = 0; i < gateways_n; i++) {
        uris[i] = gateways_uri(gateways[i], mem);
        if (uris[i].len == 0 || uris[i].len > BRIDGE_ROW_OWN_MAX) {
            turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                      "\"" BYTES_FMT "\" is not an address: write HOST or HOST:PORT",
                      BYTES_ARG(gateways[i]));
            return false;
        }
    }
    ret->exports = exports;
    ret->exports_n = exports_n;
    ret->own = uris;
    ret->own_n = gateways_n;
    return true;
}

/* Whether the other side has refused the token, or has not accepted it yet. */
static bool only_tries(const struct bridge *b)
{
    return b->row.why.len || !key32_is_zero(&b->row.secret);
}

/* A name is available if it is unused, or belongs to an unused invitation, a refused join, or an incomplete join of
 * `cluster` (may be NULL). Otherwise fails the request. */
static bool is_free(struct turn *t, const struct incoming *in, struct bytes name,
                    const struct ulid *cluster, struct arena *mem)
{
    struct bridge held;

    if (!bridge_name_ok(name))
        turn_fail(
            t, in, FAIL_CODE_BAD_REQUEST,
            "\"" BYTES_FMT
            "\" is not a valid cluster name: use 1 to %u lower case letters, digits and inner hyphens",
            BYTES_ARG(name), BRIDGE_NAME_MAX);
    else if (bridge_rows_find(t, name, &held, mem) && !ulid_is_zero(&held.row.cluster) &&
             !held.row.why.len &&
             !(cluster && ulid_equal(cluster, &held.row.cluster) && only_tries(&held)))
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "the bridge " BYTES_FMT
                  " already exists: remove it with `kith bridge rm " BYTES_FMT
                  "`, or use another name",
                  BYTES_ARG(name), BYTES_ARG(name));
    else
        return true;
    return false;
}

static bool is_full(const struct turn *t)
{
    struct arena mem = {0};
    struct row row = {0};
    struct bridge b;
    uint32_t n = 0;

    while (bridge_rows_next(t, &row, &b, &mem))
        n += !b.row.ended_ms;
    arena_deinit(&mem);
    return n >= BRIDGES_MAX;
}

static void invite(struct bridges *b, struct context *c, struct turn *t, const struct incoming *in,
                   const struct invite_bridge *request, struct arena *mem)
{
    struct bridge of = {.name = request->name};
    struct bridge_invited says = {.cluster = t->post->cluster, .issuer = t->ring->issuer};
    struct curve_pair gate;
    struct buf out = {0};

    of.row.invite = request->invite;
    of.row.made_ms = t->wall_us / KITH_MS;
    of.row.expires_ms =
        request->expires_ms ? request->expires_ms : of.row.made_ms + TOKEN_LASTS / KITH_MS;
    if (!read_lists(t, in, request->exports, request->exports_n, request->gateways,
                    request->gateways_n, &of.row, mem))
        return;
    if (bridge_rows_put(c, t, &of)) {
        not_now(t, in);
        return;
    }
    (void)bridges_gate(b, t, &gate);
    says.gateway = gate.public_key;
    says.expires_ms = of.row.expires_ms;
    if (bridge_name_ok(c->cluster_name))
        says.name = c->cluster_name;
    says.gateways = of.row.own;
    says.gateways_n = of.row.own_n;
    if (!says.gateways_n)
        says.gateways_n = gateways_own(c->catalog.members, &says.gateways, mem);
    says.hidden = says.gateways_n > 0;
    for (uint32_t i = 0; i < says.gateways_n; i++)
        says.hidden = says.hidden && gateways_is_private(says.gateways[i]);
    bridge_invited_encode(&out, &says);
    turn_reply(t, in, WIRE_BRIDGE_INVITED, buf_bytes(&out), state_unstored(t->state));
    buf_deinit(&out);
}

void bridge_invite(struct bridges *b, struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct invite_bridge request;
    struct wire_error err;

    if (invite_bridge_decode(&request, in->payload, &mem, &err))
        reply_bad(t, in, &err);
    else if (!is_able(b, c, t, in) || !is_free(t, in, request.name, /* cluster= */ NULL, &mem))
        ; /* The error response has been sent. */
    else if (bytes_equal(request.name, c->cluster_name))
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  BYTES_FMT " is the name of this cluster: give the name of the other cluster",
                  BYTES_ARG(request.name));
    else if (is_full(t))
        turn_fail(t, in, FAIL_CODE_REJECTED, "the limit of %u bridges is reached", BRIDGES_MAX);
    else
        invite(b, c, t, in, &request, &mem);
    arena_deinit(&mem);
}

static void done(struct turn *t, const struct incoming *in, const char *text)
{
    struct done says = {.text = bytes_str(text)};
    struct buf out = {0};

    done_encode(&out, &says);
    turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored(t->state));
    buf_deinit(&out);
}

/* Returns why the token cannot be used in this cluster, or NULL. */
static const char *refusal(const struct context *c, const struct turn *t,
                           const struct bridge_token *token, struct bytes name, struct arena *mem)
{
    struct bridge other;

    if (ulid_equal(&token->cluster, &t->post->cluster))
        return "this token was created by this cluster: use it in the other cluster";
    if (token->expires_ms < t->wall_us / KITH_MS)
        return "this token has expired: create another one with `kith bridge new`";
    if (bridge_rows_of_cluster(t, &token->cluster, &other, mem) && !only_tries(&other))
        return "there is a bridge to that cluster already: see `kith bridges`";
    if (name.len == 0)
        return "choose a local name for the other cluster: --as NAME";
    if (bytes_equal(name, c->cluster_name))
        return "the other cluster has the same name as this one: choose a local name for it with --as NAME";
    return NULL;
}

static void join(struct context *c, struct turn *t, const struct incoming *in,
                 const struct join_bridge *request, const struct bridge_token *token,
                 struct arena *mem)
{
    struct bytes name = request->name.len ? request->name : token->name;
    const char *why = refusal(c, t, token, name, mem);
    struct bridge of = {.name = name,
                        .row = {.cluster = token->cluster,
                                .issuer = token->issuer,
                                .gateway = token->gateway,
                                .gateways = token->gateways,
                                .gateways_n = token->gateways_n,
                                .secret = token->secret,
                                .expires_ms = token->expires_ms,
                                .made_ms = t->wall_us / KITH_MS,
                                .dials = true}};

    if (why) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
        return;
    }
    if (!is_free(t, in, name, &token->cluster, mem) ||
        !read_lists(t, in, request->exports, request->exports_n, request->gateways,
                    request->gateways_n, &of.row, mem))
        return;
    struct bridge former;

    if (bridge_rows_of_cluster(t, &token->cluster, &former, mem) && !bytes_equal(former.name, name))
        (void)bridge_rows_end(c, t, &former);
    if (bridge_rows_put(c, t, &of))
        not_now(t, in);
    else
        done(t, in,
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
        reply_bad(t, in, &err);
    else if (bridge_token_decode(&token, request.token, &mem, &err))
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "this is not a token from `kith bridge new`: %s",
                  err.why);
    else if (!is_able(b, c, t, in))
        ; /* The error response has been sent. */
    else if (is_full(t))
        turn_fail(t, in, FAIL_CODE_REJECTED, "the limit of %u bridges is reached", BRIDGES_MAX);
    else
        join(c, t, in, &request, &token, &mem);
    arena_deinit(&mem);
}

void bridge_finish(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct end_bridge request;
    struct wire_error err;
    struct bridge of;

    if (end_bridge_decode(&request, in->payload, &mem, &err))
        reply_bad(t, in, &err);
    else if (!bridge_rows_find(t, request.name, &of, &mem))
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no bridge " BYTES_FMT,
                  BYTES_ARG(request.name));
    else if (bridge_rows_end(c, t, &of))
        not_now(t, in);
    else
        done(t, in, arena_printf(&mem, "removed the bridge " BYTES_FMT, BYTES_ARG(request.name)));
    arena_deinit(&mem);
}

static const char *bad_streams(const struct bytes *list, uint32_t n, const char *what,
                               struct arena *mem)
{
    for (uint32_t i = 0; i < n; i++) {
        struct bytes name = list[i];

        name.len -= name.len && name.data[name.len - 1] == '*';
        if (!list[i].len || (name.len && !bus_stream_may_cross(name)))
            return arena_printf(
                mem,
                "\"" BYTES_FMT
                "\" is not a %s that can be exported: write the name of one that was created in this cluster, or a prefix followed by *",
                BYTES_ARG(list[i]), what);
    }
    return NULL;
}

/* Returns an error message for the first invalid name or pattern, or NULL. */
static const char *bad_export(const struct export_bridge *request, struct arena *mem)
{
    struct pattern pattern;

    for (uint32_t i = 0; i < request->services_n; i++) {
        if (!is_pattern(request->services[i]))
            return arena_printf(
                mem, "\"" BYTES_FMT "\" is not a service: write a name, or a prefix followed by *",
                BYTES_ARG(request->services[i]));
    }
    for (uint32_t i = 0; i < request->topics_n; i++) {
        int bad = pattern_parse(&pattern, request->topics[i]);

        if (bad || pattern.at)
            return arena_printf(mem, "\"" BYTES_FMT "\" is not a valid topic pattern: %s",
                                BYTES_ARG(request->topics[i]),
                                bad ? pattern_problem(bad)
                                    : "imports from other clusters cannot be exported again");
    }
    const char *why = bad_streams(request->streams, request->streams_n, "stream", mem);

    return why ? why : bad_streams(request->queues, request->queues_n, "queue", mem);
}

void bridge_export(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct export_bridge request;
    struct wire_error err;
    struct bridge of;
    const char *why;

    if (export_bridge_decode(&request, in->payload, &mem, &err)) {
        reply_bad(t, in, &err);
    } else if (!bridge_rows_find(t, request.name, &of, &mem) || of.row.ended_ms) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no bridge " BYTES_FMT,
                  BYTES_ARG(request.name));
    } else if (members_feature(c->catalog.members) < FEATURE_CROSSING &&
               request.keys_n + request.topics_n + request.streams_n + request.queues_n) {
        turn_fail(
            t, in, FAIL_CODE_NOT_READY,
            "some hosts run a version that cannot export keys and topics: upgrade them first");
    } else if ((why = bad_export(&request, &mem))) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s", why);
    } else {
        of.row.exports = request.services;
        of.row.exports_n = request.services_n;
        of.row.keys = request.keys;
        of.row.keys_n = request.keys_n;
        of.row.topics = request.topics;
        of.row.topics_n = request.topics_n;
        of.row.streams = request.streams;
        of.row.streams_n = request.streams_n;
        of.row.queues = request.queues;
        of.row.queues_n = request.queues_n;
        if (bridge_rows_put(c, t, &of))
            not_now(t, in);
        else
            done(t, in,
                 arena_printf(&mem,
                              "the exports to " BYTES_FMT
                              " now list %u services, %u keys, %u topics, %u streams and %u queues",
                              BYTES_ARG(of.name), request.services_n, request.keys_n,
                              request.topics_n, request.streams_n, request.queues_n));
    }
    arena_deinit(&mem);
}
