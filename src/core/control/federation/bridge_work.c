#include "core/control/federation/bridge_work.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/gateways.h"
#include "core/control/federation/imports.h"
#include "core/control/federation/may_leave.h"
#include "core/control/federation/residency.h"
#include "core/state/hash.h"

static uint32_t add_held(struct outflow_item *list, uint32_t n, const char *kind,
                         const struct bytes *names, uint32_t names_n, const struct bridge *to,
                         const struct residency_row *rules)
{
    for (uint32_t i = 0; i < names_n; i++) {
        list[n] = (struct outflow_item){
            .kind = kind, .name = names[i], .rule = may_leave_messages_rule(names[i], to, rules)};
        n += list[n].rule.len > 0;
    }
    return n;
}

/* Records the exported services, streams and queues that a rule withholds in the audit log. */
static void tell_held(struct bridge_work *w, const struct context *c, const struct turn *t,
                      const struct bridge *of, const struct residency_row *rules, struct arena *mem)
{
    const struct bridge_row *row = &of->row;
    struct outflow_item *list =
        arena_array(mem, w->exports.held_n + row->streams_n + row->queues_n, sizeof(*list));
    uint64_t digest = 0;
    uint32_t n = 0;

    for (; n < w->exports.held_n; n++)
        list[n] = (struct outflow_item){
            .kind = "service", .name = w->exports.kept[n].service, .rule = w->exports.kept[n].rule};
    n = add_held(list, n, "stream", row->streams, row->streams_n, of, rules);
    n = add_held(list, n, "queue", row->queues, row->queues_n, of, rules);
    for (uint32_t i = 0; i < n; i++) {
        list[i].held = true;
        digest += hash64_pair(list[i].name, list[i].rule);
    }
    if (!egress_audit_is_due(&w->held, c, t, digest))
        return;
    for (uint32_t i = 0; i < n; i++)
        egress_audit_tell(c, t, of, list[i]);
}

void bridge_work_make(struct bridge_work *w, const struct endpoint_set *ep, const struct context *c,
                      const struct turn *t, const struct bridge *of)
{
    struct residency_row rules;
    struct arena mem = {0};

    residency_read(t, &rules, &mem);
    exports_make(&w->exports, ep, c, of, &rules);
    crossing_make(&w->crossing, t, of, &rules);
    if (w->crossing.sends && egress_audit_is_on(c))
        tell_held(w, c, t, of, &rules, &mem);
    arena_deinit(&mem);
    w->revoked_n = revoked_own(t, w->revoked);
    w->made_us = t->now_us;
}

void bridge_work_beat(struct turn *t, struct bridge_link *k, const struct bridge_work *w)
{
    struct bridge_beat says = {.digest = w->exports.digest,
                               .count = w->exports.items_n,
                               .relays = w->calls,
                               .free = w->free};
    struct buf out = {0};

    if (k->revoked_n != w->revoked_n) { /* The list only grows, so comparing lengths is enough. */
        says.revoked = w->revoked;
        k->revoked_n = says.revoked_n = w->revoked_n;
    }

    bridge_beat_encode(&out, &says);
    bridge_link_send(t, k, WIRE_BRIDGE_BEAT, &out);
    buf_deinit(&out);
    k->beat_us = t->now_us;
    k->told = w->exports.digest;
    k->calls = w->calls;
}

bool bridge_link_differs(const struct turn *t, const struct bridge_link *k)
{
    struct import_sum held = imports_sum(t, bytes_str(k->name));

    return held.digest != k->offered || held.count != k->offered_n;
}

void bridge_link_ask(struct turn *t, struct bridge_link *k)
{
    struct arena mem = {0};
    uint64_t *have;
    struct bridge_ask says = {0};
    struct buf out = {0};

    says.have_n = imports_hashes(t, bytes_str(k->name), &have, &mem);
    says.have = have;
    bridge_ask_encode(&out, &says);
    bridge_link_send(t, k, WIRE_BRIDGE_ASK, &out);
    k->asked_us = t->now_us;
    buf_deinit(&out);
    arena_deinit(&mem);
}

kith_time bridge_link_ask_at(const struct context *c, const struct bridge_link *k)
{
    bool first = gateways_rank(c->catalog.members, bytes_str(k->name), &c->self) == 0;
    kith_time at_us = k->differs_us + (first ? 0 : BRIDGES_LATER + c->self.b[15] * KITH_MS);
    kith_time again_us = k->asked_us ? k->asked_us + BRIDGES_AGAIN : 0;

    return at_us > again_us ? at_us : again_us;
}
