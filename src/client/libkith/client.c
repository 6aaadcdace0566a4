/*
 * The client protocol. A request is sent once, and its response is matched by correlation id; late responses to earlier
 * requests are dropped. A client with a key first sends a hello, the only message that a peer accepts from an unknown
 * key.
 */
#include "kith/client.h"

#include "client/libkith/address.h"
#include "client/libkith/client_status.h"
#include "core/auth/bearer.h"
#include "core/pki/keyfile.h"
#include "core/wire/frame.h"
#include "core/wire/gen/access.h"
#include "core/wire/gen/client.h"
#include "lib/base/mem.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#define OPEN_TIMEOUT_MS 5000
#define HELLO_RETRY_US  KITH_SEC /* peers rate-limit hellos, so one may be dropped */

struct kith_client {
    struct buf uri;
    struct buf name; /* for messages; empty: the uri */
    struct link *link;
    bool wait;
    struct envelope envelope; /* template for outgoing frames */
    struct identity identity; /* zero without a key */
    struct bytes token;       /* in mem; empty: none */
    struct bytes user;        /* in mem; see client_set_user() */
    struct buf frame;         /* scratch */
    struct arena mem;         /* holds the identity and the token */
    char *why;
    struct client_status status;
};

static enum kith_client_result set_error(struct kith_client *c, enum kith_client_result result,
                                         const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static enum kith_client_result set_error(struct kith_client *c, enum kith_client_result result,
                                         const char *format, ...)
{
    va_list args;
    char text[1024];

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    mem_free(c->why);
    c->why = mem_str(text);
    return result;
}

static struct ulid generate_id(void)
{
    struct timespec now;
    struct ulid id;

    clock_gettime(CLOCK_REALTIME, &now);
    while (getrandom(&id, sizeof(id), 0) != sizeof(id))
        ; /* interrupted while waiting for entropy */
    int64_t ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;

    for (int i = 0; i < 6; i++)
        id.b[i] = (uint8_t)(ms >> (8 * (5 - i)));
    return id;
}

static const char *name_of(struct kith_client *c)
{
    return buf_cstr(c->name.len ? &c->name : &c->uri);
}

static enum kith_client_result find_address(struct kith_client *c,
                                            const struct kith_client_options *o)
{
    const char *text = o->address ? o->address : getenv("KITH_ADDR");

    if (!text || !*text)
        text = KITH_DEFAULT_ADDRESS;
    if (address_to_uri(&c->uri, bytes_str(text)))
        return set_error(c, KITH_CLIENT_BAD_ADDRESS,
                         "'%s' is not an address: give HOST, HOST:PORT or the path of a daemon's "
                         "socket",
                         text);
    return 0;
}

/* Checking the socket file gives a more specific error than libzmq would. */
static enum kith_client_result check_socket_file(struct kith_client *c)
{
    const char *path = address_ipc_path(buf_cstr(&c->uri));

    if (!path || path[0] == '@' /* abstract */ || c->wait || access(path, R_OK | W_OK) == 0)
        return 0;
    if (errno == EACCES)
        return set_error(c, KITH_CLIENT_REFUSED,
                         "%s belongs to another user: run as the user of kithd, or give a host's "
                         "address with -a and use the operator's key",
                         path);
    return set_error(
        c, KITH_CLIENT_UNREACHABLE,
        "no kithd is running here (%s: %s): start it, or give a host's address with -a "
        "or KITH_ADDR; `kith setup USER@HOST` creates a cluster",
        path, strerror(errno));
}

static enum kith_client_result read_key(struct kith_client *c, const struct kith_client_options *o)
{
    if (!o->key && c->token.len)
        return set_error(c, KITH_CLIENT_BAD_KEY,
                         "this token is not from `kith token create` or `kith login`, so it cannot "
                         "connect directly to %s: use it over HTTP or at a daemon's socket",
                         name_of(c));
    if (!o->key)
        return set_error(
            c, KITH_CLIENT_BAD_KEY,
            "%s requires a key or a token: set KITH_TOKEN, run `kith login`, or name the "
            "operator's directory with --dir. A cluster without keys needs --insecure",
            name_of(c));
    if (keyfile_read_identity(&c->identity, bytes_str(o->key), &c->mem) ||
        key32_is_zero(&c->identity.ring_public) || !c->identity.certificate.len)
        return set_error(
            c, KITH_CLIENT_BAD_KEY,
            "the key file is damaged or not an operator's key: use the one that `kith cluster "
            "init` wrote");
    c->envelope.sender = c->identity.id;
    c->envelope.cluster = c->identity.cluster;
    return 0;
}

static enum kith_client_result read_token(struct kith_client *c, const char *text)
{
    struct key32 hash;

    c->token = arena_bytes(&c->mem, bytes_str(text));
    keys_init();
    if (c->token.len && c->token.len <= BEARER_REQUEST_TOKEN_MAX &&
        bearer_hash_text(&hash, c->token, &c->envelope.cluster) != BEARER_DAMAGED)
        return 0;
    return set_error(c, KITH_CLIENT_BAD_KEY, "%s", bearer_problem_text(BEARER_DAMAGED));
}

/* A Kith token contains the public half of its cluster's ring key (the CURVE server key of all hosts), so the client
 * can connect with a random key. Returns false for other tokens. */
static bool make_ephemeral_key(struct kith_client *c)
{
    struct bearer_origin origin;
    struct bearer_secret secret;

    if (!bearer_read(&origin, &secret, c->token) || key32_is_zero(&origin.ring_public))
        return false;
    keys_wipe(&secret, sizeof(secret));
    while (getrandom(&c->identity.seed, sizeof(c->identity.seed), 0) != sizeof(c->identity.seed))
        ;
    c->identity.ring_public = origin.ring_public;
    return true;
}

static enum kith_client_result start_link(struct kith_client *c, bool keyed)
{
    struct link_keys keys = {0};
    struct sign_pair pair;

    if (keyed) {
        keys_init();
        keys_make_sign_pair(&pair, &c->identity.seed);
        keys_make_curve_pair(&keys.own, &pair);
        keys.ring_public = c->identity.ring_public;
        keys_wipe(&pair, sizeof(pair));
    }
    c->link = link_open(buf_cstr(&c->uri), keyed ? &keys : NULL);
    keys_wipe(&keys, sizeof(keys));
    return c->link ? 0
                   : set_error(c, KITH_CLIENT_BAD_ADDRESS,
                               "cannot connect to '%s': check the address", name_of(c));
}

static enum kith_client_result fail_unreachable(struct kith_client *c)
{
    if (!address_resolves(buf_cstr(&c->uri)))
        return set_error(
            c, KITH_CLIENT_UNREACHABLE,
            "%s: cannot resolve this host name: give an address that `kith members` shows",
            name_of(c));
    return set_error(
        c, KITH_CLIENT_UNREACHABLE,
        "nothing listens at %s: check that kithd is running there and that no firewall blocks it, or use another host",
        name_of(c));
}

static enum kith_client_result fail_handshake(struct kith_client *c)
{
    if (key32_is_zero(&c->identity.ring_public))
        return set_error(c, KITH_CLIENT_REFUSED,
                         "%s requires keys, or is not kithd: omit --insecure and use your key",
                         name_of(c));
    return set_error(c, KITH_CLIENT_REFUSED,
                     "%s does not accept %s: it belongs to another cluster, runs without keys "
                     "(--insecure), or is not kithd. After `kith cluster rotate` %s",
                     name_of(c), c->token.len ? "this token" : "the keys of this cluster",
                     c->token.len ? "a token must be created again"
                                  : "a key needs `kith auth key renew`");
}

/* Converts the link's state to an error, or returns 0 to keep waiting. `final` means that the deadline has passed. */
static enum kith_client_result check_link_state(struct kith_client *c, bool final)
{
    switch (link_state(c->link)) {
    case LINK_UP:
        return final ? set_error(c, KITH_CLIENT_TIMEOUT,
                                 "%s did not respond in time: it may be busy or stopped; a change "
                                 "may have been applied, so check before you retry",
                                 name_of(c))
                     : 0;
    case LINK_LOST:
        return final || !c->wait
                   ? set_error(c, KITH_CLIENT_UNREACHABLE,
                               "the connection to %s broke before the response: a "
                               "change may have been applied, so check before you retry",
                               name_of(c))
                   : 0;
    case LINK_BAD_HANDSHAKE:
        return final || !c->wait ? fail_handshake(c) : 0;
    case LINK_REFUSED:
        return final || !c->wait ? fail_unreachable(c) : 0;
    case LINK_TRYING:
        break;
    }
    return final ? set_error(c, KITH_CLIENT_UNREACHABLE,
                             "%s cannot be reached: check the address and the network", name_of(c))
                 : 0;
}

static enum kith_client_result await_connection(struct kith_client *c, kith_time deadline_us)
{
    struct bytes ignored;

    while (link_state(c->link) != LINK_UP) {
        enum link_result r = link_wait(c->link, deadline_us, &ignored);
        enum kith_client_result problem = link_state(c->link) == LINK_UP
                                              ? 0
                                              : check_link_state(c, /* final= */ r == LINK_TIMEOUT);

        if (problem)
            return problem;
    }
    return 0;
}

static uint64_t send_frame(struct kith_client *c, enum wire_kind kind, struct bytes payload,
                           int timeout_ms)
{
    struct envelope e = c->envelope;
    const struct wire_kind_info *info = frame_kind(kind);
    struct buf wrapped = {0};

    /* A `bearer_request` message wraps the request together with the bearer token. */
    if ((c->token.len || c->user.len) && kind != WIRE_HELLO) {
        wire_encode_unchecked(
            &wrapped, &bearer_request_struct,
            &(struct bearer_request){
                .kind = (uint16_t)kind, .payload = payload, .token = c->token, .user = c->user});
        kind = WIRE_BEARER_REQUEST;
        payload = buf_bytes(&wrapped);
    }
    c->envelope.seq++;
    e.seq = e.correlation = c->envelope.seq;
    e.kind = (uint16_t)kind;
    e.lane = info ? info->lane : WIRE_LANE_CLIENT;
    e.deadline_ms = (uint64_t)timeout_ms;
    buf_reset(&c->frame);
    frame_pack(&c->frame, &e, payload);
    link_send(c->link, buf_bytes(&c->frame)); /* a failure shows as a missing response */
    buf_deinit(&wrapped);
    return e.correlation;
}

/* Waits for the response with this correlation id, or for any frame if it is 0. A timeout sets no error message. */
static enum kith_client_result await_frame(struct kith_client *c, uint64_t correlation,
                                           kith_time until_us, struct frame *ret)
{
    struct wire_error err;
    struct bytes in;

    for (;;) {
        enum link_result r = link_wait(c->link, until_us, &in);

        if (r == LINK_TIMEOUT)
            return KITH_CLIENT_TIMEOUT;
        if (r == LINK_CHANGED) {
            enum kith_client_result problem = check_link_state(c, /* final= */ false);

            if (problem)
                return problem;
            continue;
        }
        int bad = frame_unpack(ret, in, &c->envelope.cluster, &err);

        c->status.peer = ret->envelope;
        c->status.frame_problem = bad;
        if (bad != FRAME_GARBAGE && bad != FRAME_TOO_LARGE)
            c->status.stage = CLIENT_RESPONDED;
        if (bad == FRAME_BAD_PROTO)
            return set_error(
                c, KITH_CLIENT_REFUSED,
                "%s speaks protocol versions %u to %u and this program %d to %d: update "
                "the older one",
                name_of(c), (unsigned)ret->envelope.proto_min, (unsigned)ret->envelope.proto_max,
                FRAME_PROTO_MIN, FRAME_PROTO_MAX);
        if (bad == FRAME_WRONG_CLUSTER)
            return set_error(c, KITH_CLIENT_REFUSED,
                             "%s belongs to another cluster: check the address", name_of(c));
        if (bad)
            return set_error(c, KITH_CLIENT_GARBLED,
                             "cannot parse the response of %s (%s %s): check that both sides have "
                             "the same version",
                             name_of(c), err.field, err.why);
        if (correlation == 0 || ret->envelope.correlation == correlation)
            return 0;
    }
}

static enum kith_client_result fail_key_rejected(struct kith_client *c, const struct frame *f)
{
    struct arena mem = {0};
    struct hello_refused refusal;
    struct wire_error err;
    enum kith_client_result r = KITH_CLIENT_REFUSED;

    if (hello_refused_decode(&refusal, f->payload, &mem, &err) == 0)
        set_error(c, r, "%s rejected this key: " BYTES_FMT, name_of(c), BYTES_ARG(refusal.why));
    else
        set_error(c, r, "%s rejected this key", name_of(c));
    arena_deinit(&mem);
    return r;
}

/* Repeats the hello until there is a response or the deadline passes. */
static enum kith_client_result exchange_hello(struct kith_client *c, kith_time deadline_us)
{
    struct buf payload = {0};
    struct frame f;
    enum kith_client_result r;

    hello_encode(&payload,
                 &(struct hello){.certificate = c->identity.certificate, .name = c->identity.name});
    do {
        uint64_t correlation = send_frame(c, WIRE_HELLO, buf_bytes(&payload), OPEN_TIMEOUT_MS);

        r = await_frame(c, correlation, kith_time_min(deadline_us, link_now() + HELLO_RETRY_US),
                        &f);
    } while (r == KITH_CLIENT_TIMEOUT && link_now() < deadline_us);
    buf_deinit(&payload);
    if (r == KITH_CLIENT_TIMEOUT)
        return check_link_state(c, /* final= */ true);
    if (r == 0 && f.envelope.kind != WIRE_HELLO_OK)
        return fail_key_rejected(c, &f);
    return r;
}

static enum kith_client_result open_connection(struct kith_client *c,
                                               const struct kith_client_options *o)
{
    enum kith_client_result r = find_address(c, o);
    bool local = !r && address_ipc_path(buf_cstr(&c->uri));
    bool keyed = !local && !o->insecure;
    kith_time deadline_us =
        link_now() + (o->timeout_ms ? o->timeout_ms : OPEN_TIMEOUT_MS) * KITH_MS;

    if (!r && local)
        r = check_socket_file(c);
    if (!r && o->token)
        r = read_token(c, o->token);
    bool ephemeral = !r && keyed && make_ephemeral_key(c);

    if (!r && keyed && !ephemeral)
        r = read_key(c, o);
    if (!r)
        r = start_link(c, keyed);
    if (!r)
        r = await_connection(c, deadline_us);
    if (!r)
        c->status.stage = CLIENT_HANDSHAKE_DONE;
    if (!r && keyed && !ephemeral)
        r = exchange_hello(c, deadline_us);
    if (!r)
        c->status.stage = CLIENT_OPEN;
    return r;
}

struct client_status client_get_status(const struct kith_client *c)
{
    return c->status;
}

void client_set_trace(struct kith_client *c, const struct ulid *id)
{
    c->envelope.trace = *id;
}

void client_set_user(struct kith_client *c, struct bytes name)
{
    c->user = arena_bytes(&c->mem, name);
}

static void save_link_history(struct kith_client *c)
{
    c->status.state = link_state(c->link);
    c->status.history = link_history(c->link);
    if (c->status.stage == CLIENT_UNCONNECTED && c->status.history.connected)
        c->status.stage = CLIENT_CONNECTED;
}

struct kith_client *kith_client_open(const struct kith_client_options *options,
                                     enum kith_client_result *ret)
{
    return client_open_named(options, NULL, ret);
}

struct kith_client *client_new_failed(const char *why)
{
    struct kith_client *c = mem_alloc(sizeof(*c));

    c->why = mem_str(why);
    return c;
}

struct kith_client *client_open_named(const struct kith_client_options *options, const char *name,
                                      enum kith_client_result *ret)
{
    struct kith_client *c = mem_alloc(sizeof(*c));

    buf_str(&c->name, name ? name : "");
    c->wait = options->wait;
    c->envelope = (struct envelope){.format = FRAME_FORMAT,
                                    .sender = generate_id(),
                                    .boot = generate_id(),
                                    .proto_min = FRAME_PROTO_MIN,
                                    .proto_max = FRAME_PROTO_MAX};
    if (options->any_version) {
        c->envelope.proto_min = 1;
        c->envelope.proto_max = UINT16_MAX;
    }
    *ret = open_connection(c, options);
    if (c->link)
        save_link_history(c);
    if (*ret && c->link) {
        link_close(c->link);
        c->link = NULL;
    }
    return c;
}

void kith_client_close(struct kith_client *c)
{
    if (c->link)
        link_close(c->link);
    keys_wipe(&c->identity.seed, sizeof(c->identity.seed));
    buf_deinit(&c->uri);
    buf_deinit(&c->name);
    buf_deinit(&c->frame);
    arena_deinit(&c->mem);
    mem_free(c->why);
    mem_free(c);
}

const char *kith_client_why(const struct kith_client *c)
{
    return c->why ? c->why : "";
}

enum kith_client_result kith_client_request(struct kith_client *c, uint16_t kind,
                                            const void *payload, size_t payload_len, int timeout_ms,
                                            struct kith_answer *ret)
{
    kith_time deadline_us = link_now() + timeout_ms * KITH_MS;
    struct frame f;

    *ret = (struct kith_answer){0};
    if (!c->link)
        return KITH_CLIENT_UNREACHABLE; /* the error from opening is still set */
    enum kith_client_result r = await_connection(c, deadline_us);

    if (r)
        return r;
    uint64_t correlation =
        send_frame(c, (enum wire_kind)kind, bytes_of(payload, payload_len), timeout_ms);

    r = await_frame(c, correlation, deadline_us, &f);
    if (r == KITH_CLIENT_TIMEOUT)
        return check_link_state(c, /* final= */ true);
    if (r == 0)
        *ret = (struct kith_answer){f.envelope.kind, f.payload.data, f.payload.len};
    return r;
}

enum kith_client_result kith_client_send(struct kith_client *c, uint16_t kind, const void *payload,
                                         size_t payload_len)
{
    if (!c->link)
        return KITH_CLIENT_UNREACHABLE; /* the error from opening is still set */
    send_frame(c, (enum wire_kind)kind, bytes_of(payload, payload_len), /* timeout_ms= */ 0);
    return KITH_CLIENT_OK;
}

enum kith_client_result kith_client_next(struct kith_client *c, int timeout_ms,
                                         struct kith_answer *ret)
{
    struct frame f;

    *ret = (struct kith_answer){0};
    if (!c->link)
        return KITH_CLIENT_UNREACHABLE;
    enum kith_client_result r =
        await_frame(c, /* correlation= */ 0, link_now() + timeout_ms * KITH_MS, &f);

    if (r == 0)
        *ret = (struct kith_answer){f.envelope.kind, f.payload.data, f.payload.len};
    return r;
}
