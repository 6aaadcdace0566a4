#include "core/control/federation/dispatch.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_handshake.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/imports.h"
#include "core/control/federation/revoked.h"
#include "core/control/federation/standby/realm_work.h"

static void on_heartbeat(struct bridges *b, struct context *c, struct turn *t,
                         struct bridge_link *k, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_beat msg;
    struct wire_error err;

    if (!bridge_beat_decode(&msg, payload, &mem, &err)) {
        k->remote_digest = msg.digest;
        k->remote_count = msg.count;
        b->dirty = b->dirty || k->calls_in != msg.relays;
        k->calls_in = msg.relays;
        k->free = msg.free;
        if (!bridge_link_differs(t, k))
            k->differs_us = k->pulled_us = 0;
        else if (!k->differs_us)
            k->differs_us = t->now_us;
        b->at_us = t->now_us;
        revoked_merge(c, t, bytes_str(k->name), msg.revoked, msg.revoked_n);
    }
    arena_deinit(&mem);
}

static void on_pull_request(struct bridges *b, const struct endpoint_set *ep,
                            const struct context *c, struct turn *t, const struct bridge_link *k,
                            struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_ask request;
    struct bridge_told msg;
    struct wire_error err;
    struct bridge bridge;

    if (!bridge_ask_decode(&request, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(k->name), &bridge, &mem)) {
        struct bridge_work *w = bridges_work(b, bridge.name);
        struct buf out = {0};

        if (b->stale || !w->built_us)
            bridge_work_rebuild(w, ep, c, t, &bridge);
        exports_diff(&w->exports, &request, &msg, &mem);
        for (uint32_t i = 0; i < msg.items_n; i++)
            egress_audit_record(c, t, &bridge,
                                (struct outflow_item){.kind = "service",
                                                      .name = msg.items[i].name,
                                                      .rule = bytes_str("export"),
                                                      .bytes = msg.items[i].row.len});
        bridge_told_encode(&out, &msg);
        bridge_link_send(t, k, WIRE_BRIDGE_TOLD, &out);
        buf_deinit(&out);
    }
    arena_deinit(&mem);
}

static void on_pull_response(struct context *c, struct turn *t, struct bridge_link *k,
                             struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_told msg;
    struct wire_error err;
    struct bridge bridge;

    if (!bridge_told_decode(&msg, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(k->name), &bridge, &mem)) {
        imports_apply(c, t, bridge.name, &msg);
        if (!bridge_link_differs(t, k))
            k->differs_us = k->pulled_us = 0;
        else if (msg.items_n) /* The response was truncated, so pull again soon. */
            k->pulled_us = t->now_us + BRIDGES_DEBOUNCE - BRIDGES_RETRY;
    }
    arena_deinit(&mem);
}

static void on_bridge_end(struct context *c, struct turn *t, const struct bridge_link *k)
{
    struct arena mem = {0};
    struct bridge bridge;

    if (bridge_rows_find(t, bytes_str(k->name), &bridge, &mem)) {
        effect_log(t->out, LOG_INFO_, "bridge %s was removed by the remote cluster", k->name);
        bridge_rows_end(c, t, &bridge);
    }
    arena_deinit(&mem);
}

/* In message names, ASK is a request, TOLD a response, BEAT a heartbeat, WANTS a list of topic subscriptions, and
 * PARCEL a batch of bus messages. */
static void dispatch_link_frame(struct bridges *b, const struct endpoint_set *ep, struct context *c,
                                struct turn *t, struct bridge_link *k, const struct frame *frame)
{
    if (ulid_is_zero(&k->node))
        k->node = frame->envelope.sender;
    k->received_us = t->now_us;
    switch (frame->envelope.kind) {
    case WIRE_BRIDGE_WELCOME:
        bridge_handshake_on_welcome(c, t, k, frame->payload);
        b->dirty = true;
        break;
    case WIRE_BRIDGE_REFUSED:
        bridge_handshake_on_refused(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_BEAT:
        on_heartbeat(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_ASK:
        on_pull_request(b, ep, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_TOLD:
        on_pull_response(c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_PROBE:
        probing_on_request(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_PROBE_TOLD:
        probing_on_response(b, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_END:
        on_bridge_end(c, t, k);
        break;
    case WIRE_BRIDGE_REALM:
        realms_on_state(&b->realms, c, t, k, frame->payload);
        b->dirty = true;
        break;
    case WIRE_BRIDGE_COPY_ASK:
        realm_work_on_request(c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_COPY_TOLD:
        realms_on_rows(&b->realms, c, t, k, frame->payload);
        b->dirty = true;
        break;
    case WIRE_BRIDGE_VOTE:
        ballot_on_request(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_VOTE_TOLD:
        ballot_on_response(b, c, t, &k->cluster, frame->payload);
        break;
    case WIRE_BRIDGE_WANTS:
        crossing_on_wants(b, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_MESSAGES:
        crossing_on_messages(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_PARCEL:
        replication_on_batch(b, c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_READ:
        remote_kv_on_request(c, t, k, frame->payload);
        break;
    case WIRE_BRIDGE_READ_TOLD:
        remote_kv_on_response(b, t, k, frame->payload);
        break;
    default:
        break; /* A message of a later version. */
    }
}

void dispatch_bridge_frame(struct bridges *b, const struct endpoint_set *ep,
                           struct key_store *store, struct context *c, struct turn *t,
                           const struct event_frame *e)
{
    struct frame frame;
    struct wire_error err;

    if (!b->links || frame_unpack(&frame, e->frame, &(struct ulid){0}, &err))
        return;
    b->store = store;
    struct bridge_link *k = bridge_links_find(b->links, e);

    if (frame.envelope.kind == WIRE_BRIDGE_HELLO) {
        bridge_handshake_on_hello(b, store, c, t, e, &frame);
        b->dirty = true;
    } else if (k && ulid_equal(&k->cluster, &frame.envelope.cluster)) {
        dispatch_link_frame(b, ep, c, t, k, &frame);
    } else {
        bridge_handshake_refuse(t, e, /* final= */ false, /* ended= */ false,
                                "the handshake must come first");
    }
}
