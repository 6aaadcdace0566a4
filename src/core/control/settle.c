/* The reconcile loop: determines when the parts of control make their decisions, and in which order. Most parts
 * return their next deadline.
 *
 * Flags in `struct context` select the work:
 *
 *   dirty            runs all parts, and host_reconcile() visits every local instance
 *   dirty_elsewhere  is set by changed rows. Alone, it means that only other hosts' placements or instances changed,
 *                    so host_reconcile() and storage_reconcile() are skipped unless a deadline has passed
 *   kv_dirty         alone, runs only reconcile_kv()
 *   mesh_check_due   adds reconcile_mesh() to a round, but does not start one
 *
 * A round first clears `dirty` and `dirty_elsewhere`. A write sets them again, which causes a second round. If they are
 * set after that, control_deadline() requests another turn at once. The order matters for these calls:
 *
 * - control_watch_lost_hosts() is first: it updates `place.lost` for the other parts, and its result resets the
 *   deadline.
 * - place_reconcile() precedes host_reconcile(), which admits the new placements in the same round.
 * - network_reconcile() and host_reconcile() precede reconcile_mesh(), because they set `mesh_check_due`.
 * - host_reconcile() precedes claiming_reconcile(), which sends the lease and run requests that it has marked.
 * - storage_reconcile() and claiming_reconcile() precede reconcile_kv(), which advances their proposals. A later
 *   proposal, such as the executor's, relies on `kv_dirty`.
 * - recording_finish() follows all parts and precedes audit_reconcile(): it reads the response and adds audit lines.
 *
 * reads_reconcile(), why_output_reconcile(), log_list_reconcile(), check_now_reconcile() and forwarding_expire() are
 * independent of each other: each only advances or expires its own pending requests. Between parts that communicate
 * only through rows, the order determines in which round a change is seen. */
#include "core/auth/bus_keys.h"
#include "core/control/audit/audit.h"
#include "core/control/control_internal.h"
#include "core/control/endpoints/failover.h"
#include "core/control/host/host.h"
#include "core/control/host/mesh_use.h"
#include "core/control/kv/claiming.h"
#include "core/control/kv/lease_expiry.h"
#include "core/control/kv/orphans.h"

static void reconcile_kv(struct control *c, struct turn *t)
{
    c->context.kv_dirty = false;
    c->context.kv_deadline_us = proposer_reconcile(&c->store, &c->context, t);
    c->context.kv_deadline_us =
        kith_time_min(c->context.kv_deadline_us, renewals_reconcile(&c->store, &c->context, t));
    c->context.kv_deadline_us = kith_time_min(c->context.kv_deadline_us,
                                              voting_update_resigning(&c->store, &c->context, t));
}

static void reconcile_mesh(struct control *c, struct turn *t)
{
    mesh_use_update(&c->endpoints, &c->context, &c->locals, t->now_us);
    mesh_trust_sync(&c->mesh_trust, &c->context, t, c->endpoints.lookups.mesh_used,
                    mesh_report_state(&c->mesh));
}

static void add_deadline(struct context *ctx, kith_time at_us)
{
    ctx->deadline_us = kith_time_min(ctx->deadline_us, at_us);
}

/* Returns false if nothing was due. */
static bool reconcile_parts(struct control *c, struct turn *t)
{
    struct context *ctx = &c->context;

    catalog_trim_cache(&ctx->catalog);
    if (t->ring && key32_is_zero(&ctx->bus) && !key32_is_zero(&t->ring->secret))
        bus_keys_derive(&ctx->bus, &t->ring->secret);
    context_update_token_scope(ctx, t);
    voting_poll_stage(&c->store, ctx);
    bool overdue = t->now_us >= ctx->deadline_us;

    /* Fast path for the frequent Paxos responses. */
    if (!ctx->dirty && !ctx->dirty_elsewhere && !overdue) {
        bool kv_due = ctx->kv_dirty || t->now_us >= ctx->kv_deadline_us;

        if (kv_due)
            reconcile_kv(c, t);
        return kv_due;
    }
    /* The catalog sees each write immediately. The second round lets earlier parts react to the writes of later
     * ones. */
    for (unsigned round = 0; round < 2; round++) {
        bool full_pass = ctx->dirty;

        ctx->dirty = ctx->dirty_elsewhere = false;
        ctx->deadline_us = control_watch_lost_hosts(c, t);
        add_deadline(ctx, place_reconcile(&c->place, ctx, t));
        add_deadline(ctx, balance_reconcile(&c->place, &c->balance, ctx, t));
        add_deadline(ctx, regroup_reconcile(&c->place, &c->regroup, ctx, t));
        add_deadline(ctx, bus_holders_reconcile(&c->authorizer.bus, ctx, t));
        add_deadline(ctx, network_reconcile(&c->network, &c->place.lost, &c->endpoints, ctx, t));
        if (full_pass || overdue || ctx->dirty) {
            host_reconcile(&c->place, &c->locals, ctx, t, full_pass || ctx->dirty);
            storage_reconcile(&c->storage, &c->store, &c->place, &c->locals, ctx, t);
        }
        add_deadline(ctx, c->storage.deadline_us);
        if (ctx->mesh_check_due)
            reconcile_mesh(c, t);
        ctx->mesh_check_due = false;
        add_deadline(ctx, c->locals.deadline_us);
        add_deadline(ctx, arrivals_reconcile(&c->arrivals, &c->locals, ctx, t));
        add_deadline(ctx, claiming_reconcile(&c->store, &c->locals, ctx, t));
        add_deadline(ctx, lease_expiry_reconcile(&c->store, ctx, t));
        add_deadline(ctx, https_reconcile(&c->https, &c->store, ctx, t));
        add_deadline(ctx, reads_reconcile(&c->reads, ctx, t));
        add_deadline(ctx, why_output_reconcile(&c->why_waits, t));
        add_deadline(ctx, log_list_reconcile(&c->log_lists, &c->reads, ctx, t));
        add_deadline(ctx, sealing_reconcile(&c->sealing, ctx, t));
        add_deadline(ctx, check_now_reconcile(&c->locals, &c->check_waiters, ctx, t));
        add_deadline(ctx, registrations_reconcile(&c->endpoints, ctx, t));
        add_deadline(ctx, check_ttl_reconcile(&c->endpoints, ctx, t));
        add_deadline(ctx, checkrun_reconcile(&c->endpoints, ctx, t));
        add_deadline(ctx, confirm_reconcile(ctx, t));
        add_deadline(ctx, sessions_reconcile(&c->store, ctx, t));
        add_deadline(ctx, orphans_reconcile(&c->store, ctx, t));
        add_deadline(ctx, control_keys_reconcile(&c->store, ctx, t));
        reconcile_kv(c, t);
        add_deadline(ctx, forwarding_expire(&c->store, t));
        add_deadline(ctx, bridges_reconcile(&c->bridges, &c->endpoints, &c->store, ctx, t));
        add_deadline(ctx, failover_reconcile(&c->endpoints, ctx, t));
        maintenance_reconcile(&c->endpoints, ctx, t);
        watch_reconcile(&c->watch, ctx, t);
        add_deadline(ctx, executor_reconcile(c, t));
        overdue = false;
        if (!ctx->dirty && !ctx->dirty_elsewhere)
            break;
    }
    return true;
}

bool control_reconcile(struct control *c, struct turn *t)
{
    bool more = reconcile_parts(c, t);

    recording_finish(&c->authorizer.recording, c->context.audit, t);
    return audit_reconcile(c->context.audit, t) || more;
}

/* Usually the expired deadline belongs to another module, so do not force a new round of decisions. */
void control_on_timer(struct control *c, struct turn *t)
{
    struct context *ctx = &c->context;

    if (!ctx->has_reconciled) /* no frames were received while the state was loading */
        vacancy_on_member_joined(&c->place, t);
    ctx->dirty = context_detect_clock_jump(ctx, t) || ctx->dirty || !ctx->has_reconciled;
    ctx->has_reconciled = true;
    (void)control_reconcile(c, t);
}

kith_time control_deadline(const struct control *c)
{
    const struct context *ctx = &c->context;
    kith_time at_us = kith_time_min(ctx->deadline_us, ctx->kv_deadline_us);

    if (ctx->dirty || ctx->dirty_elsewhere || ctx->kv_dirty || keyfeed_is_due(&c->store.keyfeed))
        return 0;
    at_us = kith_time_min(at_us, audit_deadline(ctx->audit));
    return kith_time_min(at_us, lookups_deadline(&c->endpoints.lookups));
}
