/* Consul's sessions: /v1/session. Reads are served from the key cache, whose entries are session_update. Changes go to
 * the daemon's state machine, which replies with session_response. Its field `keys_seq` is the number of the cache
 * update that contains the change. */
#include "api/consul/consul.h"
#include "api/consul/consul_keys.h"
#include "api/consul/consul_render.h"
#include "api/consul/keys_body.h"
#include "api/http/http_auth.h"
#include "lib/base/hlc.h"
#include "lib/base/json_writer.h"

/* ---- reads ---- */

static void write_session(struct buf *out, struct exchange *x, const struct session_update *entry)
{
    const struct dir_member *m = directory_member(&x->hub->directory, &entry->node);
    struct bytes health = bytes_str("serfHealth");

    if (!http_auth_is_visible(x, ACCESS_PERMISSION_SEE, OBJECT_KIND_SESSION,
                              m ? m->info.name : (struct bytes){0}))
        return;
    json_open(out, '{');
    consul_write_uuid(out, "ID", &entry->id);
    json_put_text(out, "Name", entry->session.name);
    json_put_text(out, "Node", m ? m->info.name : (struct bytes){0});
    /* Consul reports this field in nanoseconds. */
    json_put_unsigned(out, "LockDelay", (uint64_t)entry->session.delay_ms * 1000000u);
    json_put_string(out, "Behavior", entry->session.delete_keys ? "delete" : "release");
    if (entry->session.ttl_ms)
        consul_write_duration(out, "TTL", entry->session.ttl_ms);
    else
        json_put_string(out, "TTL", "");
    json_put_texts(out, "NodeChecks", &health, !entry->session.survives_host);
    json_put_texts(out, "Checks", &health, !entry->session.survives_host);
    json_put_texts(out, "ServiceChecks", NULL, 0);
    consul_write_indexes(out, entry->session.opened);
    json_close(out, '}');
}

void consul_session_list(struct exchange *x)
{
    struct key_cache *cache = &x->hub->key_cache;

    if (consul_validate_kv_request(x) || exchange_await_change(x, &cache->all_sessions))
        return;
    struct buf *out = response_json(x);

    json_open(out, '[');
    for (const struct session_update *entry = key_cache_first_session(cache); entry;
         entry = key_cache_next_session(cache, entry))
        write_session(out, x, entry);
    json_close(out, ']');
}

void consul_session_info(struct exchange *x)
{
    struct key_cache *cache = &x->hub->key_cache;
    struct ulid id;

    if (consul_validate_kv_request(x))
        return;
    if (consul_read_uuid(x->match.args[0], &id)) {
        response_error(x, 400, "bad_request", "the ID of a session must be a UUID");
        return;
    }
    if (exchange_await_change(x, key_cache_session_resource(cache, &id)))
        return;
    const struct session_update *entry = key_cache_find_session(cache, &id);
    struct buf *out = response_json(x);

    json_open(out, '[');
    if (entry)
        write_session(out, x, entry);
    json_close(out, ']');
}

void consul_session_node(struct exchange *x)
{
    struct key_cache *cache = &x->hub->key_cache;
    const struct dir_member *m = directory_member_by_name(&x->hub->directory, x->match.args[0]);
    struct bytes node = m ? ulid_bytes(&m->info.id) : bytes_str("-"); /* "-": unknown node */

    if (consul_validate_kv_request(x) ||
        exchange_await_change(
            x, key_cache_view_resource(cache, KEY_CACHE_NODE, node, (struct bytes){0})))
        return;
    struct buf *out = response_json(x);

    json_open(out, '[');
    for (const struct session_update *entry = key_cache_first_session(cache); entry;
         entry = key_cache_next_session(cache, entry)) {
        if (m && ulid_equal(&entry->node, &m->info.id))
            write_session(out, x, entry);
    }
    json_close(out, ']');
}

/* ---- changes ---- */

/* Returns 0, or 1 after setting an error response. */
static int decode_session_reply(struct exchange *x, enum wire_kind kind, struct bytes payload,
                                struct session_response *ret)
{
    struct wire_error err;

    if (kind == WIRE_SESSION_RESPONSE &&
        session_response_decode(ret, payload, &x->mem, &err) == 0) {
        ret->session.opened = hlc_index(ret->session.opened);
        return 0;
    }
    response_error(x, 500, "internal", "cannot parse the daemon's response");
    return 1;
}

static void on_session_opened(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct session_response reply;

    if (decode_session_reply(x, kind, payload, &reply))
        return;
    struct buf *out = response_json(x);

    json_open(out, '{');
    consul_write_uuid(out, "ID", &reply.id);
    json_close(out, '}');
    exchange_await_key_cache(x, reply.keys_seq);
}

void consul_session_create(struct exchange *x)
{
    struct open_session request = {0};
    struct buf payload = {0};
    const char *why;

    if (consul_validate_kv_request(x))
        return;
    if (consul_read_session(&request.session, buf_bytes(&x->body), bytes_str(x->hub->name), &x->mem,
                            &why)) {
        response_error(x, 400, "bad_request", "%s", why);
        return;
    }
    open_session_encode(&payload, &request);
    exchange_call(x, WIRE_OPEN_SESSION, payload, on_session_opened);
}

static void on_session_ended(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct session_response reply;

    if (decode_session_reply(x, kind, payload, &reply))
        return;
    buf_str(response_json(x), "true");
    exchange_await_key_cache(x, reply.keys_seq);
}

static int read_id(struct exchange *x, struct ulid *ret)
{
    if (consul_validate_kv_request(x))
        return 1;
    if (consul_read_uuid(x->match.args[0], ret) == 0)
        return 0;
    response_error(x, 400, "bad_request", "the ID of a session must be a UUID");
    return 1;
}

/* As in Consul, destroying a session that does not exist succeeds. */
static void respond_already_gone(struct exchange *x)
{
    buf_str(response_json(x), "true");
}

void consul_session_destroy(struct exchange *x)
{
    struct end_session request;
    struct buf payload = {0};

    if (read_id(x, &request.id))
        return;
    if (!key_cache_find_session(&x->hub->key_cache, &request.id)) {
        respond_already_gone(x);
        return;
    }
    end_session_encode(&payload, &request);
    exchange_call(x, WIRE_END_SESSION, payload, on_session_ended);
}

static void on_session_renewed(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct session_response reply;

    if (decode_session_reply(x, kind, payload, &reply))
        return;
    struct session_update entry = {.id = reply.id, .node = reply.node, .session = reply.session};
    struct buf *out = response_json(x);

    json_open(out, '[');
    write_session(out, x, &entry);
    json_close(out, ']');
}

void consul_session_renew(struct exchange *x)
{
    struct renew_session request;
    struct buf payload = {0};

    if (read_id(x, &request.id))
        return;
    renew_session_encode(&payload, &request);
    exchange_call(x, WIRE_RENEW_SESSION, payload, on_session_renewed);
}
