#include "api/consul/consul_keys.h"

#include "api/consul/consul_params.h"
#include "api/consul/consul_render.h"
#include "lib/base/ascii.h"

int consul_validate_kv_request(struct exchange *x)
{
    if (consul_validate_scope(x))
        return 1;
    if (x->match.args_n && x->match.args[0].len > KEY_OP_KEY_MAX) {
        response_error(x, 400, "bad_request", "a key is limited to %u bytes", KEY_OP_KEY_MAX);
        return 1;
    }
    if (!x->hub->key_cache.ready) {
        response_error(x, 503, "not_ready", "this host is starting: try again in a moment");
        return 1;
    }
    return 0;
}

int consul_read_uuid(struct bytes text, struct ulid *ret)
{
    size_t at = 0;

    if (text.len != 36)
        return 1;
    for (unsigned i = 0; i < sizeof(ret->b); i++) {
        if ((i == 4 || i == 6 || i == 8 || i == 10) && text.data[at++] != '-')
            return 1;
        int high = ascii_hex_value(text.data[at]), low = ascii_hex_value(text.data[at + 1]);

        if (high < 0 || low < 0)
            return 1;
        ret->b[i] = (uint8_t)(high * 16 + low);
        at += 2;
    }
    return 0;
}

void consul_keys_send(struct exchange *x, const struct key_op *ops, uint32_t n,
                      exchange_reply_fn *on_reply)
{
    struct change_keys request = {.ops = ops, .ops_n = n};
    struct buf payload = {0};

    change_keys_encode(&payload, &request);
    exchange_call(x, WIRE_CHANGE_KEYS, payload, on_reply);
}

static struct key_info *to_client_keys(struct exchange *x, const struct key_info *keys, uint32_t n)
{
    struct key_info *list = arena_array(&x->mem, n, sizeof(*list));

    for (uint32_t i = 0; i < n; i++)
        list[i] = key_cache_client_info(&keys[i]);
    return list;
}

int consul_keys_decode_reply(struct exchange *x, enum wire_kind kind, struct bytes payload,
                             struct keys_changed *ret)
{
    struct wire_error err;

    if (kind == WIRE_KEYS_CHANGED && keys_changed_decode(ret, payload, &x->mem, &err) == 0) {
        ret->results = to_client_keys(x, ret->results, ret->results_n);
        return 0;
    }
    response_error(x, 500, "internal", "cannot parse the daemon's response");
    return 1;
}
