/* Consul's key-value store: /v1/kv/KEY. Ordinary reads are served from the key cache. Writes, consistent reads and
 * reads of remote clusters go to the peer (the daemon's state machine). */
#include "api/consul/consul.h"
#include "api/consul/consul_keys.h"
#include "api/consul/consul_peers.h"
#include "api/consul/consul_render.h"
#include "api/http/http_auth.h"
#include "core/wire/gen/bridge.h"
#include "lib/base/json_writer.h"

#include <stdlib.h>
#include <string.h>

/* ---- reads from the key cache ---- */

void consul_write_key(struct buf *out, const struct key_info *k, bool with_value)
{
    json_open(out, '{');
    json_put_unsigned(out, "LockIndex", k->locks);
    json_put_text(out, "Key", k->key);
    json_put_unsigned(out, "Flags", k->flags);
    json_put_base64(out, "Value", with_value ? k->value : (struct bytes){0});
    if (!ulid_is_zero(&k->session))
        consul_write_uuid(out, "Session", &k->session);
    json_put_unsigned(out, "CreateIndex", k->created);
    json_put_unsigned(out, "ModifyIndex", k->index);
    json_close(out, '}');
}

/* The 404 carries an index, so that the client can block until the key exists. */
static void respond_no_key(struct exchange *x, const struct resource *resource)
{
    response_error(x, 404, "not_found", "there is no such key");
    x->response.resource = resource;
}

static void respond_raw(struct exchange *x, const struct key_info *k)
{
    response_text(x, "application/octet-stream", "");
    buf_append(&x->response.body, k->value.data, k->value.len);
}

static void get_one(struct exchange *x)
{
    struct key_cache *cache = &x->hub->key_cache;
    struct bytes name = x->match.args[0];

    if (!http_auth_require(x, ACCESS_PERMISSION_READ, authority_object(OBJECT_KIND_KEY, name)) ||
        exchange_await_change(x, key_cache_key_resource(cache, name)))
        return;
    const struct key_info *k = key_cache_find(cache, name);

    if (!k) {
        respond_no_key(x, key_cache_key_resource(cache, name));
    } else if (target_flag(&x->target, "raw")) {
        respond_raw(x, k);
    } else {
        struct buf *out = response_json(x);

        json_open(out, '[');
        consul_write_key(out, k, /* with_value= */ true);
        json_close(out, ']');
    }
}

/* Returns the first key, starting at `k`, for which the client has the permission. */
static const struct key_info *skip_hidden_keys(struct exchange *x, const struct key_info *k,
                                               enum access_permission permission)
{
    while (k && !http_auth_is_visible(x, permission, OBJECT_KIND_KEY, k->key))
        k = key_cache_next(&x->hub->key_cache, k, x->match.args[0]);
    return k;
}

static void get_tree(struct exchange *x)
{
    struct key_cache *cache = &x->hub->key_cache;
    struct bytes prefix = x->match.args[0];
    struct resource *resource =
        key_cache_view_resource(cache, KEY_CACHE_TREE, prefix, (struct bytes){0});

    if (exchange_await_change(x, resource))
        return;
    const struct key_info *k =
        skip_hidden_keys(x, key_cache_first(cache, prefix), ACCESS_PERMISSION_READ);

    if (!k) {
        respond_no_key(x, resource);
        return;
    }
    struct buf *out = response_json(x);

    json_open(out, '[');
    for (; k; k = skip_hidden_keys(x, key_cache_next(cache, k, prefix), ACCESS_PERMISSION_READ))
        consul_write_key(out, k, /* with_value= */ true);
    json_close(out, ']');
}

static void get_names(struct exchange *x)
{
    struct key_cache *cache = &x->hub->key_cache;
    struct bytes prefix = x->match.args[0], separator = target_get(&x->target, "separator");
    struct resource *resource = key_cache_view_resource(cache, KEY_CACHE_NAMES, prefix, separator);

    if (exchange_await_change(x, resource))
        return;
    const struct key_info *k =
        skip_hidden_keys(x, key_cache_first(cache, prefix), ACCESS_PERMISSION_SEE);
    struct bytes last = {0};

    if (!k) {
        respond_no_key(x, resource);
        return;
    }
    struct buf *out = response_json(x);

    json_open(out, '[');
    for (; k; k = skip_hidden_keys(x, key_cache_next(cache, k, prefix), ACCESS_PERMISSION_SEE)) {
        struct bytes name = key_cache_truncate_name(k->key, prefix, separator);

        if (!bytes_equal(name, last))
            json_text(out, name);
        last = name;
    }
    json_close(out, ']');
}

/* ---- reads through the peer ---- */

static int compare_keys(const void *a, const void *b)
{
    const struct key_info *x = a, *y = b;

    return bytes_compare(x->key, y->key);
}

static void respond_with_keys(struct exchange *x, const struct key_info *keys, uint32_t n)
{
    struct bytes prefix = x->match.args[0], separator = target_get(&x->target, "separator");
    bool names = target_has(&x->target, "keys");
    struct buf *out = response_json(x);
    struct bytes last = {0};

    json_open(out, '[');
    for (uint32_t i = 0; i < n; i++) {
        struct bytes name = key_cache_truncate_name(keys[i].key, prefix, separator);

        if (!names)
            consul_write_key(out, &keys[i], /* with_value= */ true);
        else if (!bytes_equal(name, last))
            json_text(out, name);
        last = name;
    }
    json_close(out, ']');
}

static void on_keys_read(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct keys_changed reply;
    bool many = target_has(&x->target, "recurse") || target_has(&x->target, "keys");

    if (consul_keys_decode_reply(x, kind, payload, &reply))
        return;
    if (reply.errors_n) { /* more keys than fit in one reply */
        response_error(x, 500, "too_many", BYTES_FMT, BYTES_ARG(reply.errors[0].text));
        return;
    }
    if (reply.results_n == 0) {
        respond_no_key(x, x->response.resource);
        return;
    }
    if (!many && target_flag(&x->target, "raw")) {
        respond_raw(x, &reply.results[0]);
        return;
    }
    struct key_info *keys = arena_array(&x->mem, reply.results_n, sizeof(*keys));

    memcpy(keys, reply.results, reply.results_n * sizeof(*keys));
    qsort(keys, reply.results_n, sizeof(*keys), compare_keys);
    respond_with_keys(x, keys, reply.results_n);
}

/* Quorum read. The response has the key cache's index from before the read. Any later change gets another index, so
 * a client that blocks on it misses nothing. */
static void get_consistent(struct exchange *x)
{
    struct key_cache *cache = &x->hub->key_cache;
    struct bytes name = x->match.args[0], separator = target_get(&x->target, "separator");
    struct key_op op = {.kind = KEY_OP_KIND_GET_TREE, .key = name};
    struct resource *resource;

    if (target_has(&x->target, "keys")) {
        resource = key_cache_view_resource(cache, KEY_CACHE_NAMES, name, separator);
    } else if (target_has(&x->target, "recurse")) {
        resource = key_cache_view_resource(cache, KEY_CACHE_TREE, name, (struct bytes){0});
    } else {
        op.kind = KEY_OP_KIND_GET_OR_EMPTY;
        resource = key_cache_key_resource(cache, name);
    }
    if (!exchange_await_change(x, resource))
        consul_keys_send(x, &op, 1, on_keys_read);
}

/* Reads the current value from a remote cluster. Blocking queries are not supported. */
static void get_remote(struct exchange *x, struct bytes cluster, bool many)
{
    struct read_remote_keys request = {.name = cluster, .key = x->match.args[0], .recurse = many};
    struct buf payload = {0};

    if (request.key.len > READ_REMOTE_KEYS_KEY_MAX) {
        respond_no_key(x, /* resource= */ NULL);
        return;
    }
    read_remote_keys_encode(&payload, &request);
    exchange_call(x, WIRE_READ_REMOTE_KEYS, payload, on_keys_read);
}

void consul_kv_get(struct exchange *x)
{
    bool many = target_has(&x->target, "recurse") || target_has(&x->target, "keys");
    struct bytes cluster = consul_wanted_cluster(x);

    if (cluster.len && cluster.len <= READ_REMOTE_KEYS_NAME_MAX && (many || x->match.args[0].len) &&
        consul_knows_cluster(x, cluster)) {
        get_remote(x, cluster, many);
        return;
    }
    if (consul_validate_kv_request(x))
        return;
    if (x->match.args[0].len == 0 && !many)
        response_error(x, 400, "bad_request", "Missing key name");
    else if (target_flag(&x->target, "consistent"))
        get_consistent(x);
    else if (target_has(&x->target, "keys"))
        get_names(x);
    else if (target_has(&x->target, "recurse"))
        get_tree(x);
    else
        get_one(x);
}

/* ---- changes ---- */

static void on_keys_changed(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct keys_changed reply;

    if (consul_keys_decode_reply(x, kind, payload, &reply))
        return;
    if (reply.errors_n && reply.errors[0].no_session) {
        response_error(x, 500, "not_found", "invalid session: there is none with this ID");
        return;
    }
    buf_str(response_json(x), reply.succeeded ? "true" : "false");
    /* Respond once the key cache has update number `keys_seq`, which contains this change. */
    exchange_await_key_cache(x, reply.keys_seq);
}

/* Returns 0, or 1 after setting an error response. */
static int read_session(struct exchange *x, const char *name, struct ulid *ret)
{
    if (consul_read_uuid(target_get(&x->target, name), ret) == 0)
        return 0;
    response_error(x, 400, "bad_request", "%s: expected a session ID", name);
    return 1;
}

static int read_index(struct exchange *x, struct key_op *op, enum key_op_kind kind)
{
    if (!target_has(&x->target, "cas"))
        return 0;
    op->kind = kind;
    if (target_number(&x->target, "cas", &op->index) == 0)
        return 0;
    response_error(x, 400, "bad_request", "cas: expected the ModifyIndex of the key, or 0");
    return 1;
}

static int read_put(struct exchange *x, struct key_op *op)
{
    const struct target *t = &x->target;
    int bad = read_index(x, op, KEY_OP_KIND_CAS);

    if (!bad && target_has(t, "flags") && target_number(t, "flags", &op->flags) != 0) {
        response_error(x, 400, "bad_request", "flags: expected a number");
        bad = 1;
    }
    if (!bad && target_has(t, "cas") + target_has(t, "acquire") + target_has(t, "release") > 1) {
        response_error(x, 400, "bad_request", "only one of cas, acquire and release is allowed");
        bad = 1;
    }
    if (!bad && target_has(t, "acquire")) {
        op->kind = KEY_OP_KIND_LOCK;
        bad = read_session(x, "acquire", &op->session);
    }
    if (!bad && target_has(t, "release")) {
        op->kind = KEY_OP_KIND_UNLOCK;
        bad = read_session(x, "release", &op->session);
    }
    return bad;
}

/* A remote cluster's keys cannot be changed from here. Returns true after setting an error response. */
static bool refuse_remote_write(struct exchange *x)
{
    struct bytes cluster = consul_wanted_cluster(x);

    if (!cluster.len || !consul_knows_cluster(x, cluster))
        return false;
    response_error(x, 403, "not_allowed",
                   "keys of " BYTES_FMT " can only be changed in that cluster", BYTES_ARG(cluster));
    return true;
}

void consul_kv_put(struct exchange *x)
{
    struct key_op op = {
        .kind = KEY_OP_KIND_SET, .key = x->match.args[0], .value = buf_bytes(&x->body)};

    if (refuse_remote_write(x) || consul_validate_kv_request(x) || read_put(x, &op))
        return;
    if (op.value.len > KEY_OP_VALUE_MAX)
        response_error(x, 413, "too_large", "a value is limited to %u KiB",
                       KEY_OP_VALUE_MAX / 1024);
    else
        consul_keys_send(x, &op, 1, on_keys_changed);
}

void consul_kv_delete(struct exchange *x)
{
    struct key_op op = {.kind = KEY_OP_KIND_DELETE, .key = x->match.args[0]};

    if (refuse_remote_write(x) || consul_validate_kv_request(x) ||
        read_index(x, &op, KEY_OP_KIND_DELETE_CAS))
        return;
    if (!op.key.len && !target_has(&x->target, "recurse")) {
        response_error(x, 400, "bad_request", "Missing key name");
        return;
    }
    if (target_has(&x->target, "recurse") && op.kind == KEY_OP_KIND_DELETE_CAS) {
        response_error(x, 400, "bad_request", "Conflicting flags: cas and recurse");
        return;
    }
    if (target_has(&x->target, "recurse"))
        op.kind = KEY_OP_KIND_DELETE_TREE;
    consul_keys_send(x, &op, 1, on_keys_changed);
}
