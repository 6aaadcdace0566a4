#include "daemon/net/zap.h"
#include "daemon/net/sockets.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

#define ENDPOINT   "inproc://zeromq.zap.01"
#define FRAMES_MAX 16 /* a CURVE request has 9 */
#define PART_MAX   256
#define KEY_TEXT   41 /* Z85 of 32 bytes, and NUL */

struct admitted {
    struct key32 key;
    TREE_ENTRY(admitted) by_key;
};

static int compare_admitted(const struct admitted *a, const struct admitted *b)
{
    return key32_compare(&a->key, &b->key);
}

TREE_DEFINE(admitted_tree, admitted, by_key, compare_admitted)

struct request;

struct handler {
    void *socket; /* NULL: closed */
    struct pollset_item item;
    bool used; /* it has received a request, so libzmq holds pipes for it */
};

struct zap {
    void *ctx;
    struct pollset *set;
    struct handler handlers[2];
    struct handler *bound, *draining;
    kith_time release_us; /* of the next release_pipes(); KITH_NEVER: there are no pipes */
    zap_refused_fn *refused;
    void *arg;
    struct admitted_tree keys;
    struct request *first, **end; /* delayed requests, oldest first */
    size_t waiting;
};

/* One request: the routing id of the requesting session, then the parts defined by RFC 27. */
struct request {
    uint8_t part[FRAMES_MAX][PART_MAX];
    size_t len[FRAMES_MAX];
    size_t count;
    struct handler *handler; /* the handler that received the request */
    struct request *next;
    struct key32 key;
    kith_time deadline_us;
};

enum {
    PART_ROUTE,
    PART_EMPTY,
    PART_VERSION,
    PART_ID,
    PART_DOMAIN,
    PART_ADDRESS,
    PART_IDENTITY,
    PART_MECHANISM,
    PART_KEY,
    PART_COUNT
};

static void open_handler(struct zap *z, struct handler *h)
{
    h->socket = zmq_socket(z->ctx, ZMQ_ROUTER);
    assert(h->socket != NULL);
    sockets_set(h->socket, ZMQ_LINGER, 0);
    sockets_set(h->socket, ZMQ_SNDHWM, 0);
    sockets_set(h->socket, ZMQ_RCVHWM, 0);
    pollset_add(z->set, &h->item, h->socket, /* on_ready= */ NULL, /* arg= */ NULL);
}

static void bind_handler(struct handler *h)
{
    int rc = zmq_bind(h->socket, ENDPOINT);
    assert(rc == 0); /* each context has only one peer */
}

static void close_handler(struct handler *h)
{
    pollset_remove(&h->item);
    sockets_close(&h->socket);
    h->used = false;
}

struct zap *zap_new(void *ctx, struct pollset *set, zap_refused_fn *refused, void *arg)
{
    struct zap *z = mem_alloc(sizeof *z);
    z->ctx = ctx;
    z->set = set;
    z->refused = refused;
    z->arg = arg;
    z->end = &z->first;
    z->release_us = KITH_NEVER;
    z->bound = &z->handlers[0];
    z->draining = &z->handlers[1];
    open_handler(z, z->bound);
    bind_handler(z->bound);
    return z;
}

void zap_free(struct zap *z)
{
    if (z == NULL)
        return;
    struct admitted *a, *next;
    TREE_FOREACH_SAFE(a, admitted_tree, &z->keys, next)
    {
        TREE_REMOVE(admitted_tree, &z->keys, a);
        mem_free(a);
    }
    while (z->first != NULL) {
        struct request *r = z->first;
        z->first = r->next;
        mem_free(r);
    }
    close_handler(z->bound);
    close_handler(z->draining);
    mem_free(z);
}

static bool is_admitted(const struct zap *z, const struct key32 *key)
{
    struct admitted a = {.key = *key};
    return TREE_FIND(admitted_tree, (struct admitted_tree *)&z->keys, &a) != NULL;
}

struct key32 zap_parse_user_id(const char *user_id)
{
    struct key32 key = {{0}};
    if (user_id != NULL && strlen(user_id) == KEY_TEXT - 1)
        zmq_z85_decode(key.b, user_id);
    return key;
}

static bool receive_request(struct handler *h, struct request *r)
{
    r->handler = h;
    r->count = 0;
    int more = 1;
    while (more) {
        zmq_msg_t msg;
        zmq_msg_init(&msg);
        if (zmq_msg_recv(&msg, h->socket, ZMQ_DONTWAIT) < 0) {
            zmq_msg_close(&msg);
            return false;
        }
        more = zmq_msg_more(&msg);
        if (r->count < FRAMES_MAX) {
            size_t len = zmq_msg_size(&msg);
            len = len < PART_MAX ? len : PART_MAX;
            memcpy(r->part[r->count], zmq_msg_data(&msg), len);
            r->len[r->count++] = len;
        }
        zmq_msg_close(&msg);
    }
    return true;
}

static struct bytes request_part(const struct request *r, size_t i)
{
    return i < r->count ? bytes_of(r->part[i], r->len[i]) : bytes_of(NULL, 0);
}

static void send_response(const struct request *r, const char *status, const char *text,
                          const char *user_id)
{
    struct bytes parts[] = {
        request_part(r, PART_ROUTE), bytes_of("", 0), bytes_str("1.0"),   request_part(r, PART_ID),
        bytes_str(status),           bytes_str(text), bytes_str(user_id), bytes_of("", 0),
    };
    size_t count = sizeof parts / sizeof *parts;
    for (size_t i = 0; i < count; i++)
        zmq_send(r->handler->socket, parts[i].data, parts[i].len,
                 ZMQ_DONTWAIT | (i + 1 < count ? ZMQ_SNDMORE : 0));
    pollset_touch(&r->handler->item);
}

static void refuse_request(struct zap *z, const struct request *r, const char *why)
{
    char address[PART_MAX + 1];
    snprintf(address, sizeof address, BYTES_FMT, BYTES_ARG(request_part(r, PART_ADDRESS)));
    z->refused(z->arg, address, why);
    send_response(r, "400", why, "");
}

static void accept_key(const struct request *r, const struct key32 *key)
{
    char text[KEY_TEXT];
    zmq_z85_encode(text, key->b, sizeof key->b);
    send_response(r, "200", "OK", text);
}

/* Takes the request that *at points to off the list. */
static struct request *unlink_request(struct zap *z, struct request **at)
{
    struct request *r = *at;
    *at = r->next;
    if (z->end == &r->next)
        z->end = at;
    z->waiting--;
    return r;
}

static void delay_request(struct zap *z, const struct request *r, const struct key32 *key,
                          kith_time now_us)
{
    struct request *delayed = mem_copy(r, sizeof *r);
    delayed->key = *key;
    delayed->deadline_us = now_us + ZAP_TIMEOUT_US;
    delayed->next = NULL;
    *z->end = delayed;
    z->end = &delayed->next;
    z->waiting++;
}

static void accept_delayed(struct zap *z, const struct key32 *key)
{
    struct request **at = &z->first;
    while (*at != NULL) {
        if (key32_compare(&(*at)->key, key) != 0) {
            at = &(*at)->next;
            continue;
        }
        struct request *r = unlink_request(z, at);
        accept_key(r, key);
        mem_free(r);
    }
}

bool zap_admit(struct zap *z, const struct key32 *key, bool on)
{
    struct admitted probe = {.key = *key};
    struct admitted *a = TREE_FIND(admitted_tree, &z->keys, &probe);
    if ((a != NULL) == on)
        return false;
    if (on) {
        TREE_INSERT(admitted_tree, &z->keys, mem_copy(&probe, sizeof probe));
        accept_delayed(z, key);
    } else {
        TREE_REMOVE(admitted_tree, &z->keys, a);
        mem_free(a);
    }
    return true;
}

static void handle_request(struct zap *z, const struct request *r, kith_time now_us)
{
    struct bytes key_bytes = request_part(r, PART_KEY);
    if (r->count != PART_COUNT || !bytes_equal_str(request_part(r, PART_MECHANISM), "CURVE") ||
        key_bytes.len != sizeof(struct key32)) {
        refuse_request(z, r, "connects without a key");
        return;
    }
    struct key32 key;
    memcpy(key.b, key_bytes.data, sizeof key.b);
    if (bytes_equal_str(request_part(r, PART_DOMAIN), ZAP_ROUTER) || is_admitted(z, &key))
        accept_key(r, &key);
    else if (z->waiting < ZAP_WAITING_MAX)
        delay_request(z, r, &key, now_us);
    else
        refuse_request(z, r, "key is not admitted");
}

static void read_requests(struct zap *z, struct handler *h, kith_time now_us)
{
    struct request r;
    while (receive_request(h, &r)) {
        handle_request(z, &r, now_us);
        h->used = true;
        z->release_us = now_us + ZAP_QUIET_US;
    }
}

static void release_pipes(struct zap *z, kith_time now_us)
{
    struct handler *previous = z->bound;
    close_handler(z->draining);
    z->release_us = KITH_NEVER;
    if (!previous->used)
        return;
    z->bound = z->draining;
    z->draining = previous;
    open_handler(z, z->bound);
    /* libzmq cannot move an endpoint atomically. A handshake between these two calls finds no handler, and its client
     * reconnects only after SOCKETS_HANDSHAKE_MS. */
    zmq_unbind(previous->socket, ENDPOINT);
    bind_handler(z->bound);
    pollset_touch(&previous->item); /* the unbind may have consumed the signal of a request */
    z->release_us = now_us + ZAP_DRAIN_US;
}

void zap_process(struct zap *z, kith_time now_us)
{
    /* A socket that is about to close may have received a request since the wait. */
    bool closes = z->draining->socket != NULL && now_us >= z->release_us;
    if (closes || pollset_ready(&z->draining->item) != 0)
        read_requests(z, z->draining, now_us);
    if (pollset_ready(&z->bound->item) != 0)
        read_requests(z, z->bound, now_us);
    while (z->first != NULL && z->first->deadline_us <= now_us) {
        struct request *r = unlink_request(z, &z->first);
        refuse_request(z, r, "key is not admitted");
        mem_free(r);
    }
    if (z->first == NULL && now_us >= z->release_us)
        release_pipes(z, now_us);
}

kith_time zap_deadline(const struct zap *z)
{
    return z->first != NULL ? z->first->deadline_us : z->release_us;
}
