#include "core/control/federation/bridge_work.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/gateways.h"
#include "core/control/federation/imports.h"
#include "core/control/federation/may_leave.h"
#include "core/control/federation/residency.h"
#include "core/state/hash.h"

static uint32_t add_withheld(struct outflow_item *list, uint32_t n, const char *kind,
                             const struct bytes *names, uint32_t names_n, const struct bridge *to,
                             const struct residency_row *rules)
{
    for (uint32_t i = 0; i < names_n; i++) {
        list[n] = (struct outflow_item){
            .kind = kind, .name = names[i], .rule = may_leave_find_bus_rule(names[i], to, rules)};
        n += list[n].rule.len > 0;
    }
    return n;
}

/* Records the exported services, streams and queues that a rule withholds in the audit log. */
static void audit_withheld(struct bridge_work *w, const struct context *c, const struct turn *t,
                           const struct bridge *bridge, const struct residency_row *rules,
                           struct arena *mem)
{
    const struct bridge_row *row = &bridge->row;
    struct outflow_item *list =
        arena_array(mem, w->exports.withheld_n + row->streams_n + row->queues_n, sizeof(*list));
    uint64_t digest = 0;
    uint32_t n = 0;

    for (; n < w->exports.withheld_n; n++)
        list[n] = (struct outflow_item){.kind = "service",
                                        .name = w->exports.withheld[n].service,
                                        .rule = w->exports.withheld[n].rule};
    n = add_withheld(list, n, "stream", row->streams, row->streams_n, bridge, rules);
    n = add_withheld(list, n, "queue", row->queues, row->queues_n, bridge, rules);
    for (uint32_t i = 0; i < n; i++) {
        list[i].withheld = true;
        digest += hash64_pair(list[i].name, list[i].rule);
    }
    if (!egress_audit_is_due(&w->withheld_audit, c, t, digest))
        return;
    for (uint32_t i = 0; i < n; i++)
        egress_audit_record(c, t, bridge, list[i]);
}

void bridge_work_rebuild(struct bridge_work *w, const struct endpoint_set *ep,
                         const struct context *c, const struct turn *t, const struct bridge *bridge)
{
    struct residency_row rules;
    struct arena mem = {0};

    residency_read(t, &rules, &mem);
    exports_build(&w->exports, ep, c, bridge, &rules);
    crossing_rebuild(&w->crossing, t, bridge, &rules);
    if (w->crossing.is_forwarder && egress_audit_is_on(c))
        audit_withheld(w, c, t, bridge, &rules, &mem);
    arena_deinit(&mem);
    w->revoked_n = revoked_list_own(t, w->revoked);
    w->built_us = t->now_us;
}

void bridge_work_send_heartbeat(struct turn *t, struct bridge_link *link,
                                const struct bridge_work *w)
{
    struct bridge_beat msg = {.digest = w->exports.digest,
                              .count = w->exports.items_n,
                              .relays = w->has_callers,
                              .free = w->free_cpu};
    struct buf out = {0};

    if (link->revoked_n !=
        w->revoked_n) { /* The list only grows, so comparing lengths is enough. */
        msg.revoked = w->revoked;
        link->revoked_n = msg.revoked_n = w->revoked_n;
    }

    bridge_beat_encode(&out, &msg);
    bridge_link_send(t, link, WIRE_BRIDGE_BEAT, &out);
    buf_deinit(&out);
    link->heartbeat_us = t->now_us;
    link->sent_digest = w->exports.digest;
    link->calls_out = w->has_callers;
}

bool bridge_link_differs(const struct turn *t, const struct bridge_link *link)
{
    struct import_sum stored = imports_sum(t, bytes_str(link->name));

    return stored.digest != link->remote_digest || stored.count != link->remote_count;
}

void bridge_link_pull(struct turn *t, struct bridge_link *link)
{
    struct arena mem = {0};
    uint64_t *have;
    struct bridge_ask msg = {0};
    struct buf out = {0};

    msg.have_n = imports_hashes(t, bytes_str(link->name), &have, &mem);
    msg.have = have;
    bridge_ask_encode(&out, &msg);
    bridge_link_send(t, link, WIRE_BRIDGE_ASK, &out);
    link->pulled_us = t->now_us;
    buf_deinit(&out);
    arena_deinit(&mem);
}

kith_time bridge_link_pull_at(const struct context *c, const struct bridge_link *link)
{
    bool first = gateways_rank(c->catalog.members, bytes_str(link->name), &c->self) == 0;
    /* The last byte of the node id adds 0 to 255 ms, so that the other hosts do not all pull together. */
    kith_time at_us =
        link->differs_since_us + (first ? 0 : BRIDGES_PULL_DELAY + c->self.b[15] * KITH_MS);
    kith_time retry_us = link->pulled_us ? link->pulled_us + BRIDGES_RETRY : 0;

    return at_us > retry_us ? at_us : retry_us;
}
