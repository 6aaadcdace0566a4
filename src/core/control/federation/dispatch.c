#include "core/control/federation/dispatch.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_handshake.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/imports.h"
#include "core/control/federation/revoked.h"
#include "core/control/federation/standby/realm_work.h"

static void hear_beat(struct bridges *b, struct context *c, struct turn *t, struct bridge_link *k,
                      struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_beat says;
    struct wire_error err;

    if (!bridge_beat_decode(&says, payload, &mem, &err)) {
        k->offered = says.digest;
        k->offered_n = says.count;
        b->fresh = b->fresh || k->relays != says.relays;
        k->relays = says.relays;
        k->free = says.free;
        if (!bridge_link_differs(t, k))
            k->differs_us = k->asked_us = 0;
        else if (!k->differs_us)
            k->differs_us = t->now_us;
        b->at_us = t->now_us;
        revoked_take(c, t, bytes_str(k->name), says.revoked, says.revoked_n);
    }
    arena_deinit(&mem);
}

static void answer(struct bridges *b, const struct endpoint_set *ep, const struct context *c,
                   struct turn *t, const struct bridge_link *k, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_ask asks;
    struct bridge_told says;
    struct wire_error err;
    struct bridge of;

    if (!bridge_ask_decode(&asks, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(k->name), &of, &mem)) {
        struct bridge_work *w = bridges_work(b, of.name);
        struct buf out = {0};

        if (b->stale || !w->made_us)
            bridge_work_make(w, ep, c, t, &of);
        exports_answer(&w->exports, &asks, &says, &mem);
        for (uint32_t i = 0; i < says.items_n; i++)
            egress_audit_tell(c, t, &of,
                              (struct outflow_item){.kind = "service",
                                                    .name = says.items[i].name,
                                                    .rule = bytes_str("export"),
                                                    .bytes = says.items[i].row.len});
        bridge_told_encode(&out, &says);
        bridge_link_send(t, k, WIRE_BRIDGE_TOLD, &out);
        buf_deinit(&out);
    }
    arena_deinit(&mem);
}

static void take(struct context *c, struct turn *t, struct bridge_link *k, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_told says;
    struct wire_error err;
    struct bridge of;

    if (!bridge_told_decode(&says, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(k->name), &of, &mem)) {
        imports_take(c, t, of.name, &says);
        if (!bridge_link_differs(t, k))
            k->differs_us = k->asked_us = 0;
        else if (says.items_n) /* The response was truncated, so pull again soon. */
            k->asked_us = t->now_us + BRIDGES_GATHER - BRIDGES_AGAIN;
    }
    arena_deinit(&mem);
}

static void end(struct context *c, struct turn *t, const struct bridge_link *k)
{
    struct arena mem = {0};
    struct bridge of;

    if (bridge_rows_find(t, bytes_str(k->name), &of, &mem)) {
        effect_log(t->out, LOG_INFO_, "bridge %s was removed by the remote cluster", k->name);
        bridge_rows_end(c, t, &of);
    }
    arena_deinit(&mem);
}

static void read_frame(struct bridges *b, const struct endpoint_set *ep, struct context *c,
                       struct turn *t, struct bridge_link *k, const struct frame *frame)
{
    if (ulid_is_zero(&k->node))
        k->node = frame->envelope.sender;
    k->heard_us = t->now_us;
    switch (frame->envelope.kind) {
    case WIRE_BRIDGE_WELCOME:
        greeting_welcomed(c, t, k, frame->payload);
        b->fresh = true;
        break;
    case WIRE_BRIDGE_REFUSED:
        greeting_refused(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_BEAT:
        hear_beat(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_ASK:
        answer(b, ep, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_TOLD:
        take(c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_PROBE:
        probing_asked(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_PROBE_TOLD:
        probing_told(b, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_END:
        end(c, t, k);
        break;
    case WIRE_BRIDGE_REALM:
        realms_hear(&b->realms, c, t, k, frame->payload);
        b->fresh = true;
        break;
    case WIRE_BRIDGE_COPY_ASK:
        realm_work_asked(c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_COPY_TOLD:
        realms_told(&b->realms, c, t, k, frame->payload);
        b->fresh = true;
        break;
    case WIRE_BRIDGE_VOTE:
        ballot_asked(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_VOTE_TOLD:
        ballot_told(b, c, t, &k->cluster, frame->payload);
        break;
    case WIRE_BRIDGE_WANTS:
        crossing_wanted(b, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_MESSAGES:
        crossing_heard(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_PARCEL:
        replication_heard(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_READ:
        reading_asked(c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_READ_TOLD:
        reading_told(b, t, k, frame->payload);
        break;
    default:
        break; /* A message of a later version. */
    }
}

void hearing_receive(struct bridges *b, const struct endpoint_set *ep, struct key_store *store,
                     struct context *c, struct turn *t, const struct event_frame *e)
{
    struct frame frame;
    struct wire_error err;

    if (!b->links || frame_unpack(&frame, e->frame, &(struct ulid){0}, &err))
        return;
    b->store = store;
    struct bridge_link *k = bridge_links_find(b->links, e);

    if (frame.envelope.kind == WIRE_BRIDGE_HELLO) {
        greeting_hear(b, store, c, t, e, &frame);
        b->fresh = true;
    } else if (k && ulid_equal(&k->cluster, &frame.envelope.cluster)) {
        read_frame(b, ep, c, t, k, &frame);
    } else {
        greeting_refuse(t, e, /* final= */ false, /* ended= */ false,
                        "the handshake must come first");
    }
}
