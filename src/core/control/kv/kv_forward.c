#include "core/control/kv/kv_forward.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/keyfeed.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <assert.h>

uint64_t kv_initial_correlation(const struct turn *t)
{
    uint64_t first = 0;

    for (unsigned i = 8; i < sizeof(t->post->boot.b); i++) /* the random part of the boot id */
        first = first << 8 | t->post->boot.b[i];
    return first >> 4;
}

void kv_forwards_deinit(struct kv_forwards *fwd)
{
    mem_free(fwd->items);
}

void kv_forward_send(struct key_store *store, struct context *c, struct turn *t,
                     const struct incoming *in, const struct ulid *node, enum wire_kind kind,
                     struct bytes payload)
{
    struct kv_forwards *fwd = &store->forwards;
    const struct member *m = members_get(c->catalog.members, node);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct forward request = {
        .kind = (uint16_t)kind,
        .payload = payload,
        .principal_kind = in->who.kind,
        .principal_name = wire_text_clip(in->who.name, FORWARD_PRINCIPAL_NAME_MAX),
    };
    struct buf out = {0};

    if (!uri.len || fwd->count == KV_FORWARDS_MAX) {
        turn_fail(t, in, uri.len ? FAIL_CODE_BUSY : FAIL_CODE_NOT_READY,
                  uri.len ? "too many requests are waiting for other hosts: try again"
                          : "the host that coordinates this is unreachable");
        return;
    }
    if (!fwd->items) {
        fwd->items = mem_alloc(KV_FORWARDS_MAX * sizeof(*fwd->items));
        fwd->last_id = kv_initial_correlation(t);
    }
    assert(fwd->count < KV_FORWARDS_MAX);
    fwd->items[fwd->count++] = (struct kv_forward){.id = KV_FORWARD_ID_BASE + ++fwd->last_id,
                                                   .node = *node,
                                                   .kind = kind,
                                                   .route = in->route,
                                                   .correlation = in->envelope->correlation,
                                                   .deadline_us = t->now_us + KV_FORWARD_TIMEOUT};
    forward_encode(&out, &request);
    uint64_t before = effects_wait(t->out, state_unstored_token(t->state));

    post_send(t->post, t->out, uri, WIRE_FORWARD, buf_bytes(&out),
              KV_FORWARD_ID_BASE + fwd->last_id);
    effects_wait(t->out, before);
    buf_deinit(&out);
    c->dirty = true;
}

/* ---- responses ---- */

/* No need to wait for the local disk: the hosts that decided the result have stored it. */
static void reply_to_client(struct turn *t, const struct kv_forward *fwd, enum wire_kind kind,
                            struct bytes payload)
{
    struct envelope envelope = {.correlation = fwd->correlation};
    struct incoming in = {.envelope = &envelope, .route = fwd->route};

    turn_reply(t, &in, kind, payload, 0);
}

/* Merges the records and strips them from the response. Adds the number of the keyfeed update that makes the change
 * visible over HTTP. */
static void reply_changed(struct key_store *store, struct turn *t, const struct kv_forward *fwd,
                          struct bytes payload)
{
    struct keys_changed changed;
    struct arena mem = {0};
    struct wire_error err;
    struct buf out = {0};

    if (keys_changed_decode(&changed, payload, &mem, &err) == 0) {
        for (uint32_t i = 0; i < changed.records_n; i++)
            (void)state_merge(t->state, changed.records[i]);
        changed.keys_seq = keyfeed_reserve_sequence(store);
        changed.records_n = 0;
        keys_changed_encode(&out, &changed);
        reply_to_client(t, fwd, WIRE_KEYS_CHANGED, buf_bytes(&out));
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void reply_as_is(struct turn *t, const struct kv_forward *fwd, uint32_t kind,
                        struct bytes payload)
{
    if (kind == WIRE_FAILED || kind == WIRE_SESSION_RESPONSE || kind == WIRE_BRIDGE_PROBED)
        reply_to_client(t, fwd, (enum wire_kind)kind, payload);
}

static uint32_t find_forwarding(const struct kv_forwards *fwd, uint64_t id)
{
    uint32_t k = 0;

    while (k < fwd->count && fwd->items[k].id != id)
        k++;
    return k;
}

bool kv_forward_on_response(struct key_store *store, struct turn *t, const struct incoming *in)
{
    struct kv_forwards *fwd = &store->forwards;
    uint32_t k = find_forwarding(fwd, in->envelope->correlation);
    struct forwarded response;
    struct arena mem = {0};
    struct wire_error err;

    if (in->envelope->correlation < KV_FORWARD_ID_BASE)
        return false;
    if (k < fwd->count && in->who.kind == PRINCIPAL_KIND_NODE &&
        ulid_equal(&in->who.id, &fwd->items[k].node) &&
        forwarded_decode(&response, in->payload, &mem, &err) == 0) {
        struct kv_forward pending = fwd->items[k];

        fwd->items[k] = fwd->items[--fwd->count];
        if (response.kind == WIRE_KEYS_CHANGED)
            reply_changed(store, t, &pending, response.payload);
        else
            reply_as_is(t, &pending, response.kind, response.payload);
    }
    arena_deinit(&mem);
    return true;
}

void kv_forward_on_member(struct key_store *store, struct context *c, const struct turn *t,
                          const struct ulid *node)
{
    struct kv_forwards *fwd = &store->forwards;

    for (uint32_t k = 0; k < fwd->count && !node_is_alive(&c->catalog, node); k++) {
        if (ulid_equal(&fwd->items[k].node, node))
            fwd->items[k].deadline_us =
                kith_time_min(fwd->items[k].deadline_us, t->now_us + KV_FORWARD_LINGER);
    }
}

static void fail_timed_out(struct turn *t, const struct kv_forward *fwd)
{
    struct envelope envelope = {.correlation = fwd->correlation};
    struct incoming in = {.envelope = &envelope, .route = fwd->route};

    if (fwd->kind == WIRE_RENEW_SESSION)
        turn_fail(t, &in, FAIL_CODE_NOT_READY,
                  "the session's host did not respond in time: try again");
    else
        turn_fail(
            t, &in, FAIL_CODE_UNCONFIRMED,
            "the coordinating host did not respond in time: the change may have been applied; check before you repeat it");
}

kith_time kv_forward_expire(struct key_store *store, struct turn *t)
{
    struct kv_forwards *fwd = &store->forwards;
    kith_time at_us = KITH_NEVER;

    for (uint32_t k = fwd->count; k-- > 0;) {
        if (t->now_us < fwd->items[k].deadline_us) {
            at_us = kith_time_min(at_us, fwd->items[k].deadline_us);
            continue;
        }
        fail_timed_out(t, &fwd->items[k]);
        fwd->items[k] = fwd->items[--fwd->count];
    }
    return at_us;
}
