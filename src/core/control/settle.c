/* The reconcile loop: determines when the parts of control make their decisions, and in which order. Most parts
 * return their next deadline. */
#include "core/auth/bus_keys.h"
#include "core/control/audit/audit.h"
#include "core/control/control_internal.h"
#include "core/control/endpoints/failover.h"
#include "core/control/host/host.h"
#include "core/control/host/mesh_use.h"
#include "core/control/kv/claiming.h"
#include "core/control/kv/lease_expiry.h"
#include "core/control/kv/orphans.h"

static void settle_keys(struct control *c, struct turn *t)
{
    c->context.keys_dirty = false;
    c->context.keys_us = proposer_settle(&c->store, &c->context, t);
    c->context.keys_us =
        kith_time_min(c->context.keys_us, renewals_settle(&c->store, &c->context, t));
    c->context.keys_us =
        kith_time_min(c->context.keys_us, voting_resign(&c->store, &c->context, t));
}

static void settle_mesh(struct control *c, struct turn *t)
{
    mesh_use_update(&c->endpoints, &c->context, &c->locals, t->now_us);
    mesh_trust_sync(&c->mesh_trust, &c->context, t, c->endpoints.lookups.mesh_used,
                    mesh_report_state(&c->mesh));
}

static void add_deadline(struct context *x, kith_time at_us)
{
    x->deadline_us = kith_time_min(x->deadline_us, at_us);
}

static bool settle_parts(struct control *c, struct turn *t)
{
    struct context *x = &c->context;

    catalog_trim_cache(&x->catalog);
    if (t->ring && key32_is_zero(&x->bus) && !key32_is_zero(&t->ring->secret))
        bus_keys_derive(&x->bus, &t->ring->secret);
    context_update_token_scope(x, t);
    voting_follow_stage(&c->store, x);
    bool late = t->now_us >= x->deadline_us;

    /* Fast path for the frequent Paxos responses. */
    if (!x->dirty && !x->dirty_elsewhere && !late) {
        bool keys_due = x->keys_dirty || t->now_us >= x->keys_us;

        if (keys_due)
            settle_keys(c, t);
        return keys_due;
    }
    /* The catalog sees each write immediately. The second round lets earlier parts react to the writes of later
     * ones. */
    for (unsigned round = 0; round < 2; round++) {
        bool all = x->dirty;

        x->dirty = x->dirty_elsewhere = false;
        x->deadline_us = control_watch_lost(c, t);
        add_deadline(x, place_settle(&c->place, x, t));
        add_deadline(x, balance_settle(&c->place, &c->balance, x, t));
        add_deadline(x, regroup_settle(&c->place, &c->regroup, x, t));
        add_deadline(x, bus_holders_settle(&c->authorizer.bus, x, t));
        add_deadline(x, network_settle(&c->network, &c->place.lost, &c->endpoints, x, t));
        if (all || late || x->dirty) {
            host_settle(&c->place, &c->locals, x, t, all || x->dirty);
            storage_settle(&c->storage, &c->store, &c->place, &c->locals, x, t);
        }
        add_deadline(x, c->storage.at_us);
        if (x->mesh_check_due)
            settle_mesh(c, t);
        x->mesh_check_due = false;
        add_deadline(x, c->locals.at_us);
        add_deadline(x, arrivals_settle(&c->arrivals, &c->locals, x, t));
        add_deadline(x, claiming_settle(&c->store, &c->locals, x, t));
        add_deadline(x, lease_expiry_settle(&c->store, x, t));
        add_deadline(x, https_settle(&c->https, &c->store, x, t));
        add_deadline(x, reads_settle(&c->reads, x, t));
        add_deadline(x, why_output_settle(&c->why_waits, t));
        add_deadline(x, log_list_settle(&c->log_lists, &c->reads, x, t));
        add_deadline(x, sealing_settle(&c->sealing, x, t));
        add_deadline(x, check_now_settle(&c->locals, &c->check_waiters, x, t));
        add_deadline(x, registrations_settle(&c->endpoints, x, t));
        add_deadline(x, check_ttl_settle(&c->endpoints, x, t));
        add_deadline(x, checkrun_settle(&c->endpoints, x, t));
        add_deadline(x, confirm_settle(x, t));
        add_deadline(x, sessions_settle(&c->store, x, t));
        add_deadline(x, orphans_settle(&c->store, x, t));
        add_deadline(x, control_keys_settle(&c->store, x, t));
        settle_keys(c, t);
        add_deadline(x, forwarding_settle(&c->store, t));
        add_deadline(x, bridges_settle(&c->bridges, &c->endpoints, &c->store, x, t));
        add_deadline(x, failover_settle(&c->endpoints, x, t));
        maintenance_settle(&c->endpoints, x, t);
        watch_settle(&c->watch, x, t);
        add_deadline(x, executor_settle(c, t));
        late = false;
        if (!x->dirty && !x->dirty_elsewhere)
            break;
    }
    return true;
}

bool control_settle(struct control *c, struct turn *t)
{
    bool more = settle_parts(c, t);

    recording_finish(&c->authorizer.recording, c->context.audit, t);
    return audit_settle(c->context.audit, t) || more;
}

/* Usually the expired deadline belongs to another module, so do not force a new round of decisions. */
void control_time(struct control *c, struct turn *t)
{
    struct context *x = &c->context;

    if (!x->has_settled) /* no frames were received while the state was loading */
        vacancy_joined(&c->place, t);
    x->dirty = context_clocks_moved(x, t) || x->dirty || !x->has_settled;
    x->has_settled = true;
    (void)control_settle(c, t);
}

kith_time control_deadline(const struct control *c)
{
    const struct context *x = &c->context;
    kith_time at_us = kith_time_min(x->deadline_us, x->keys_us);

    if (x->dirty || x->dirty_elsewhere || x->keys_dirty || keyfeed_is_due(&c->store.keyfeed))
        return 0;
    at_us = kith_time_min(at_us, audit_deadline(x->audit));
    return kith_time_min(at_us, lookups_deadline(&c->endpoints.lookups));
}
