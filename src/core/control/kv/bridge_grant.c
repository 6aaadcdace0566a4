#include "core/control/kv/bridge_grant.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/kv_server.h"

static void propose_join(struct key_store *store, struct context *c, struct turn *t,
                         const struct claim_bridge *claim)
{
    struct buf row = {0}, payload = {0};

    bridge_row_encode(&row, &claim->row);
    struct key_op op = {.kind = KEY_OP_KIND_JOIN, .key = claim->name, .value = buf_bytes(&row)};

    change_keys_encode(&payload, &(struct change_keys){.ops = &op, .ops_n = 1});
    proposer_submit(store, c, t, /* in= */ NULL, /* forwarded= */ false, buf_bytes(&payload));
    buf_deinit(&row);
    buf_deinit(&payload);
}

bool bridge_grant_propose(struct key_store *store, struct context *c, struct turn *t,
                          struct bytes name, const struct bridge_row *row)
{
    struct claim_bridge claim = {.name = name, .row = *row};
    struct buf out = {0};
    struct ulid proposer;

    if (!quorum_has_majority(quorum_of(&c->catalog)) || !kv_server_find_proposer(c, &proposer))
        return false;
    if (ulid_equal(&proposer, &c->self)) {
        propose_join(store, c, t, &claim);
        return true;
    }
    claim_bridge_encode(&out, &claim);
    post_send(t->post, t->out,
              member_uri(members_get(c->catalog.members, &proposer), ADDR_ROLE_BULK),
              WIRE_CLAIM_BRIDGE, buf_bytes(&out), /* correlation= */ 0);
    buf_deinit(&out);
    return true;
}

void bridge_grant_on_request(struct key_store *store, struct context *c, struct turn *t,
                             const struct incoming *in)
{
    struct arena mem = {0};
    struct claim_bridge claim;
    struct wire_error err;

    if (claim_bridge_decode(&claim, in->payload, &mem, &err) == 0 && claim.name.len)
        propose_join(store, c, t, &claim);
    arena_deinit(&mem);
}
