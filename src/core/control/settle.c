/* Determines when the parts of control make their decisions, and in which order. */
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
    mesh_use_look(&c->endpoints, &c->context, &c->locals, t->now_us);
    mesh_trust_follow(&c->mesh_trust, &c->context, t, c->endpoints.lookups.mesh_used,
                      mesh_told_works(&c->mesh));
}

static void due(struct context *x, kith_time at_us)
{
    x->deadline_us = kith_time_min(x->deadline_us, at_us);
}

static bool decide(struct control *c, struct turn *t)
{
    struct context *x = &c->context;

    catalog_rest(&x->catalog);
    if (t->ring && key32_is_zero(&x->bus) && !key32_is_zero(&t->ring->secret))
        bus_keys_derive(&x->bus, &t->ring->secret);
    context_place(x, t);
    voting_follow_stage(&c->store, x);
    bool late = t->now_us >= x->deadline_us;

    /* Fast path for the frequent Paxos responses. */
    if (!x->dirty && !x->dirty_elsewhere && !late) {
        bool decides = x->keys_dirty || t->now_us >= x->keys_us;

        if (decides)
            settle_keys(c, t);
        return decides;
    }
    /* The catalog sees each write immediately. The second round lets earlier parts react to the writes of later
     * ones. */
    for (unsigned round = 0; round < 2; round++) {
        bool all = x->dirty;

        x->dirty = x->dirty_elsewhere = false;
        x->deadline_us = control_watch_lost(c, t);
        due(x, place_settle(&c->place, x, t));
        due(x, balance_settle(&c->place, &c->balance, x, t));
        due(x, regroup_settle(&c->place, &c->regroup, x, t));
        due(x, bus_holders_settle(&c->door.bus, x, t));
        due(x, network_settle(&c->network, &c->place.lost, &c->endpoints, x, t));
        if (all || late || x->dirty) {
            host_settle(&c->place, &c->locals, x, t, all || x->dirty);
            storage_settle(&c->storage, &c->store, &c->place, &c->locals, x, t);
        }
        due(x, c->storage.at_us);
        if (x->mesh_asked)
            settle_mesh(c, t);
        x->mesh_asked = false;
        due(x, c->locals.at_us);
        due(x, arrivals_settle(&c->arrivals, &c->locals, x, t));
        due(x, claiming_settle(&c->store, &c->locals, x, t));
        due(x, lease_expiry_settle(&c->store, x, t));
        due(x, https_settle(&c->https, &c->store, x, t));
        due(x, reads_settle(&c->reads, x, t));
        due(x, why_output_settle(&c->why_waits, t));
        due(x, log_list_settle(&c->log_lists, &c->reads, x, t));
        due(x, sealing_settle(&c->sealing, x, t));
        due(x, check_now_settle(&c->locals, &c->check_asks, x, t));
        due(x, registrations_settle(&c->endpoints, x, t));
        due(x, check_ttl_settle(&c->endpoints, x, t));
        due(x, checkrun_settle(&c->endpoints, x, t));
        due(x, confirm_settle(x, t));
        due(x, sessions_settle(&c->store, x, t));
        due(x, orphans_settle(&c->store, x, t));
        due(x, control_keys_settle(&c->store, x, t));
        settle_keys(c, t);
        due(x, forwarding_settle(&c->store, t));
        due(x, bridges_settle(&c->bridges, &c->endpoints, &c->store, x, t));
        due(x, failover_settle(&c->endpoints, x, t));
        maintenance_settle(&c->endpoints, x, t);
        watch_settle(&c->watch, x, t);
        due(x, executor_settle(c, t));
        late = false;
        if (!x->dirty && !x->dirty_elsewhere)
            break;
    }
    return true;
}

bool control_settle(struct control *c, struct turn *t)
{
    bool more = decide(c, t);

    recording_finish(&c->door.recording, c->context.audit, t);
    return audit_settle(c->context.audit, t) || more;
}

/* Usually the expired deadline belongs to another module, so do not force a new round of decisions. */
void control_time(struct control *c, struct turn *t)
{
    struct context *x = &c->context;

    if (!x->awake) /* no frames were received while the state was loading */
        vacancy_joined(&c->place, t);
    x->dirty = context_clocks_moved(x, t) || x->dirty || !x->awake;
    x->awake = true;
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
