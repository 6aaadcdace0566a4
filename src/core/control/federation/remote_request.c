#include "core/control/federation/remote_request.h"

#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/bridges.h"
#include "core/control/kv/kv_forward.h"

struct requester requester_of(const struct incoming *in, bool forwarded)
{
    return (struct requester){
        .route = in->route, .correlation = in->envelope->correlation, .forwarded = forwarded};
}

void requester_respond(struct turn *t, const struct requester *who, enum wire_kind kind,
                       const struct buf *response)
{
    reply_to_origin(t, who->route, who->correlation, who->forwarded, kind, response);
}

void requester_fail(struct turn *t, const struct requester *who, enum fail_code code,
                    const char *text)
{
    struct failed response = {.code = code, .text = bytes_str(text)};
    struct buf out = {0};

    failed_encode(&out, &response);
    requester_respond(t, who, WIRE_FAILED, &out);
    buf_deinit(&out);
}

const struct bridge_link *remote_request_find_link(const struct bridges *b, struct bytes bridge)
{
    return b->links ? bridge_links_find_up(b->links, bridge) : NULL;
}

bool remote_request_route(struct bridges *b, struct key_store *store, struct context *c,
                          struct turn *t, const struct incoming *in, const struct requester *who,
                          struct bytes name, struct bridge *ret, struct arena *mem)
{
    struct ulid gateway;

    if (!bridge_rows_find(t, name, ret, mem)) {
        requester_fail(t, who, FAIL_CODE_NOT_FOUND,
                       "there is no such bridge: see `kith bridge ls`");
        return false;
    }
    if (remote_request_find_link(b, name) || who->forwarded ||
        !bridge_state_find_connected(t, c->catalog.members, name, &c->self, &gateway))
        return true;
    kv_forward_send(store, c, t, in, &gateway, (enum wire_kind)in->envelope->kind, in->payload);
    return false;
}
