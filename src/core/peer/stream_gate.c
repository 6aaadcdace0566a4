#include "core/peer/stream_gate.h"

static bool is_member_alive(const struct members *members, const struct ulid *id)
{
    const struct member *m = members_get(members, id);

    return m && m->state == MEMBER_STATE_ALIVE;
}

bool stream_gate_receive(const struct members *members, struct turn *t, const struct incoming *in,
                         const struct event_frame *frame)
{
    if (in->envelope->kind != WIRE_STREAM_OPEN)
        return false;
    if (in->who.kind != PRINCIPAL_KIND_NODE) {
        turn_fail(t, in, FAIL_CODE_NOT_ALLOWED, "only members can open byte streams");
        return true;
    }
    if (!is_member_alive(members, &in->who.id)) {
        turn_fail(t, in, FAIL_CODE_NOT_READY,
                  "the other host considers this host dead: try again in a moment");
        return true;
    }
    effects_add(t->out, &(struct effect){.kind = EFFECT_STREAM,
                                         .stream = {.node = in->who.id,
                                                    .accept = true,
                                                    .route = in->route,
                                                    .key = frame->key,
                                                    .frame = frame->frame}});
    return true;
}

void stream_gate_on_member(const struct members *members, struct turn *t,
                           const struct member *before)
{
    if (before->state != MEMBER_STATE_ALIVE || is_member_alive(members, &before->id))
        return;
    effects_add(t->out, &(struct effect){.kind = EFFECT_STREAM, .stream = {.node = before->id}});
}
