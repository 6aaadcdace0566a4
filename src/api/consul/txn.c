/* Consul's atomic transactions on keys: PUT /v1/txn. */
#include "api/consul/consul.h"
#include "api/consul/consul_keys.h"
#include "api/consul/keys_body.h"
#include "lib/base/json_writer.h"

static void write_errors(struct buf *out, const struct keys_changed *reply)
{
    json_name(out, "Errors");
    if (!reply->errors_n) {
        buf_str(out, "null"); /* as in Consul */
        return;
    }
    json_open(out, '[');
    for (uint32_t i = 0; i < reply->errors_n; i++) {
        json_open(out, '{');
        json_put_unsigned(out, "OpIndex", reply->errors[i].op);
        json_put_text(out, "What", reply->errors[i].text);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void on_txn_reply(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct keys_changed reply;

    if (consul_keys_decode_reply(x, kind, payload, &reply))
        return;
    struct buf *out = response_json(x);

    json_open(out, '{');
    json_name(out, "Results");
    json_open(out, '[');
    for (uint32_t i = 0; i < reply.results_n; i++) {
        json_open(out, '{');
        json_name(out, "KV");
        consul_write_key(out, &reply.results[i], /* with_value= */ reply.results[i].value.len > 0);
        json_close(out, '}');
    }
    json_close(out, ']');
    write_errors(out, &reply);
    json_close(out, '}');
    x->response.status = reply.succeeded ? 200 : 409;
    /* Respond once the key cache has update number `keys_seq`, which contains this change. */
    exchange_await_key_cache(x, reply.keys_seq);
}

void consul_txn(struct exchange *x)
{
    struct change_keys request;
    struct buf payload = {0};
    const char *why;

    if (consul_validate_kv_request(x))
        return;
    if (consul_read_txn(&request, buf_bytes(&x->body), &x->mem, &why)) {
        response_error(x, 400, "bad_request", "%s", why);
        return;
    }
    change_keys_encode(&payload, &request);
    exchange_call(x, WIRE_CHANGE_KEYS, payload, on_txn_reply);
}
