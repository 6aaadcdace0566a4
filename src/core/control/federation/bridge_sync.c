#include "core/control/federation/bridge_sync.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/egress_policy.h"
#include "core/control/federation/gateways.h"
#include "core/control/federation/imports.h"
#include "core/control/federation/residency.h"
#include "core/state/hash.h"

static uint32_t add_withheld(struct transfer_log_item *list, uint32_t n, const char *kind,
                             const struct bytes *names, uint32_t names_n, const struct bridge *to,
                             const struct residency_row *rules)
{
    for (uint32_t i = 0; i < names_n; i++) {
        list[n] = (struct transfer_log_item){
            .kind = kind, .name = names[i], .rule = egress_find_bus_rule(names[i], to, rules)};
        n += list[n].rule.len > 0;
    }
    return n;
}

/* Records the exported services, streams and queues that a rule withholds in the audit log. */
static void audit_withheld(struct bridge_sync *sync_state, const struct context *c,
                           const struct turn *t, const struct bridge *bridge,
                           const struct residency_row *rules, struct arena *mem)
{
    const struct bridge_row *row = &bridge->row;
    struct transfer_log_item *list = arena_array(
        mem, sync_state->exports.withheld_n + row->streams_n + row->queues_n, sizeof(*list));
    uint64_t digest = 0;
    uint32_t n = 0;

    for (; n < sync_state->exports.withheld_n; n++)
        list[n] = (struct transfer_log_item){.kind = "service",
                                             .name = sync_state->exports.withheld[n].service,
                                             .rule = sync_state->exports.withheld[n].rule};
    n = add_withheld(list, n, "stream", row->streams, row->streams_n, bridge, rules);
    n = add_withheld(list, n, "queue", row->queues, row->queues_n, bridge, rules);
    for (uint32_t i = 0; i < n; i++) {
        list[i].withheld = true;
        digest += hash64_pair(list[i].name, list[i].rule);
    }
    if (!egress_audit_is_due(&sync_state->withheld_audit, c, t, digest))
        return;
    for (uint32_t i = 0; i < n; i++)
        egress_audit_record(c, t, bridge, list[i]);
}

void bridge_sync_rebuild(struct bridge_sync *sync_state, const struct endpoint_set *ep,
                         const struct context *c, const struct turn *t, const struct bridge *bridge)
{
    struct residency_row rules;
    struct arena mem = {0};

    residency_read(t, &rules, &mem);
    exports_build(&sync_state->exports, ep, c, bridge, &rules);
    topic_bridge_rebuild(&sync_state->topics, t, bridge, &rules);
    if (sync_state->topics.is_forwarder && egress_audit_is_on(c))
        audit_withheld(sync_state, c, t, bridge, &rules, &mem);
    arena_deinit(&mem);
    sync_state->revoked_n = revocations_list_own(t, sync_state->revoked);
    sync_state->built_us = t->now_us;
}

void bridge_sync_send_heartbeat(struct turn *t, struct bridge_link *link,
                                const struct bridge_sync *sync_state)
{
    struct bridge_heartbeat msg = {.digest = sync_state->exports.digest,
                                   .count = sync_state->exports.items_n,
                                   .relays = sync_state->has_callers,
                                   .free_cpu = sync_state->free_cpu};
    struct buf out = {0};

    if (link->sent_revoked_n !=
        sync_state->revoked_n) { /* The list only grows, so comparing lengths is enough. */
        msg.revoked = sync_state->revoked;
        link->sent_revoked_n = msg.revoked_n = sync_state->revoked_n;
    }

    bridge_heartbeat_encode(&out, &msg);
    bridge_link_send(t, link, WIRE_BRIDGE_HEARTBEAT, &out);
    buf_deinit(&out);
    link->heartbeat_us = t->now_us;
    link->sent_digest = sync_state->exports.digest;
    link->relays_outbound = sync_state->has_callers;
}

bool bridge_link_needs_pull(const struct turn *t, const struct bridge_link *link)
{
    struct import_summary stored = imports_summarize(t, bytes_str(link->name));

    return stored.digest != link->remote_digest || stored.count != link->remote_count;
}

void bridge_link_pull(struct turn *t, struct bridge_link *link)
{
    struct arena mem = {0};
    uint64_t *known_hashes;
    struct bridge_sync_request msg = {0};
    struct buf out = {0};

    msg.have_n = imports_hashes(t, bytes_str(link->name), &known_hashes, &mem);
    msg.have = known_hashes;
    bridge_sync_request_encode(&out, &msg);
    bridge_link_send(t, link, WIRE_BRIDGE_SYNC_REQUEST, &out);
    link->last_pull_us = t->now_us;
    buf_deinit(&out);
    arena_deinit(&mem);
}

kith_time bridge_link_pull_at(const struct context *c, const struct bridge_link *link)
{
    bool is_top_ranked = gateways_rank(c->catalog.members, bytes_str(link->name), &c->self) == 0;
    /* The last byte of the node id adds 0 to 255 ms, so that the other hosts do not all pull together. */
    kith_time at_us =
        link->differs_since_us + (is_top_ranked ? 0 : BRIDGES_PULL_DELAY + c->self.b[15] * KITH_MS);
    kith_time retry_us = link->last_pull_us ? link->last_pull_us + BRIDGES_RETRY : 0;

    return at_us > retry_us ? at_us : retry_us;
}
