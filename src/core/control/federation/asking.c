#include "core/control/federation/asking.h"

#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/bridges.h"
#include "core/control/kv/forwarding.h"

struct asker asker_of(const struct incoming *in, bool forwarded)
{
    return (struct asker){
        .route = in->route, .correlation = in->envelope->correlation, .forwarded = forwarded};
}

void asker_tell(struct turn *t, const struct asker *who, enum wire_kind kind,
                const struct buf *says)
{
    reply_either(t, who->route, who->correlation, who->forwarded, kind, says);
}

void asker_refuse(struct turn *t, const struct asker *who, enum fail_code code, const char *text)
{
    struct failed says = {.code = code, .text = bytes_str(text)};
    struct buf out = {0};

    failed_encode(&out, &says);
    asker_tell(t, who, WIRE_FAILED, &out);
    buf_deinit(&out);
}

const struct bridge_link *asking_link(const struct bridges *b, struct bytes bridge)
{
    return b->links ? bridge_links_up(b->links, bridge) : NULL;
}

bool asking_finds(struct bridges *b, struct key_store *store, struct context *c, struct turn *t,
                  const struct incoming *in, const struct asker *who, struct bytes name,
                  struct bridge *ret, struct arena *mem)
{
    struct ulid carrier;

    if (!bridge_rows_find(t, name, ret, mem)) {
        asker_refuse(t, who, FAIL_CODE_NOT_FOUND, "there is no such bridge: see `kith bridges`");
        return false;
    }
    if (asking_link(b, name) || who->forwarded ||
        !bridge_state_carrier(t, c->catalog.members, name, &c->self, &carrier))
        return true;
    forwarding_send(store, c, t, in, &carrier, (enum wire_kind)in->envelope->kind, in->payload);
    return false;
}
