#include "core/control/placement/slot_eval.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/graceful_stop.h"
#include "core/control/placement/slot_data.h"
#include "core/control/stacks/migration_lock.h"
#include "core/control/stacks/start_order.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"

static void schedule_recheck(struct scheduler *sched, kith_time at_us)
{
    sched->recheck_us = kith_time_min(sched->recheck_us, at_us);
}

void slot_eval_on_member_joined(struct scheduler *sched, const struct turn *t)
{
    if (t->now_us >= sched->last_join_us + SCHEDULER_JOIN_DELAY)
        sched->first_join_us = t->now_us;
    sched->last_join_us = t->now_us;
    sched->last_join_ms = t->wall_us / KITH_MS;
    sched->conflicts_n = 0;
}

/* Just after a join, this host may lack rows that others have. Services created since the join are exempt. */
static bool is_in_join_delay(struct scheduler *sched, const struct turn *t,
                             const struct slot_eval *eval)
{
    kith_time until_us = kith_time_min(sched->last_join_us + SCHEDULER_JOIN_DELAY,
                                       sched->first_join_us + SCHEDULER_JOIN_DELAY_MAX);

    if (t->now_us >= until_us || ulid_ms(&eval->service->id) > sched->last_join_ms)
        return false;
    schedule_recheck(sched, until_us);
    return true;
}

/* ---- conflicts between coordinators ---- */

static struct slot_conflict *find_conflict(const struct scheduler *sched,
                                           const struct slot_eval *eval)
{
    for (size_t k = 0; k < sched->conflicts_n; k++) {
        struct slot_conflict *c = &sched->conflicts[k];

        if (ulid_equal(&c->service, &eval->service->id) && slot_compare(&c->slot, &eval->slot) == 0)
            return c;
    }
    return NULL;
}

void slot_eval_record_override(struct scheduler *sched, const struct slot_eval *eval)
{
    struct slot_conflict *c = find_conflict(sched, eval);

    if (!c && sched->conflicts_n < SLOT_CONFLICTS_MAX) {
        sched->conflicts =
            mem_grow(sched->conflicts, sched->conflicts_n + 1, sizeof(*sched->conflicts));
        c = &sched->conflicts[sched->conflicts_n++];
        *c = (struct slot_conflict){.service = eval->service->id, .slot = eval->slot};
    }
    if (c && c->overrides < OVERRIDE_DOUBLINGS_MAX)
        c->overrides++;
}

static kith_time placement_written_us(const struct placement *placement)
{
    struct row row;

    content_read(placement->content, &row);
    return hlc_wall_us(row.version.minor);
}

kith_time slot_eval_placement_age(const struct turn *t, const struct placement *placement)
{
    return kith_time_max(t->wall_us - placement_written_us(placement),
                         t->now_us - placement->seen_us);
}

/* Whether another coordinator decided too recently to be overridden. Without this delay, two coordinators that
 * disagree would overwrite each other as fast as rows replicate. */
static bool is_in_override_delay(struct scheduler *sched, const struct catalog *c,
                                 const struct turn *t, const struct slot_eval *eval,
                                 unsigned doublings)
{
    const struct placement *previous = eval->previous;
    kith_time wait_us = SCHEDULER_OVERRIDE_DELAY << doublings;

    if (!previous || ulid_is_zero(&previous->row.node) ||
        ulid_equal(&previous->row.coordinator, &c->self))
        return false;
    kith_time age_us = t->wall_us - placement_written_us(previous);

    if (age_us < 0 || age_us >= wait_us)
        return false;
    schedule_recheck(sched, t->now_us + wait_us - age_us);
    return true;
}

/* ---- slots without a running instance ---- */

/* Probes a lost host, and then the instance's port if it has one. *ret_certain is set if a refused connection proves
 * that the instance is gone. A refusal proves nothing if the host announced a restart and the service has no health
 * check, since the instance may never have listened. */
static enum port_reach probe_instance(struct scheduler *sched, struct turn *t,
                                      const struct member *host, const struct instance *i,
                                      bool has_check, bool *ret_certain)
{
    enum port_reach host_result = lost_hosts_probe_port(
        &sched->lost_hosts, t, host, (struct bytes){0}, /* port= */ 0, &sched->recheck_us);
    const struct lost_host *lost = lost_hosts_find(&sched->lost_hosts, &host->id);
    struct arena mem = {0};

    /* There is no process yet, or another machine has replaced the host. */
    *ret_certain = !i || i->state == INSTANCE_STATE_PENDING || (lost && lost->address_reused);
    if ((host_result != REACH_ACCEPTED && host_result != REACH_REFUSED) || !i || !i->ports_n ||
        i->state != INSTANCE_STATE_RUNNING)
        return host_result;
    const struct instance_row *reported = instance_decode(i, &mem);
    enum port_reach port_result = lost_hosts_probe_port(
        &sched->lost_hosts, t, host, reported->addr, reported->ports[0].port, &sched->recheck_us);

    arena_deinit(&mem);
    *ret_certain = port_result == REACH_REFUSED && (has_check || !host->restarting);
    /* a firewall may block that port */
    return port_result == REACH_NO_RESPONSE ? REACH_REFUSED : port_result;
}

/* A new placement would then name the same host again. */
static bool is_bound_to_its_host(struct scheduler *sched, const struct catalog *c,
                                 const struct turn *t, const struct slot_eval *eval)
{
    struct ulid host;

    return slot_data_find_bound_host(c, &sched->lost_hosts, t, eval->service, eval->previous, &host,
                                     &sched->recheck_us) &&
           ulid_equal(&host, &eval->previous->row.node);
}

/* For a slot on a lost host: returns true once the slot may be placed elsewhere. */
static bool is_instance_lost(struct scheduler *sched, const struct catalog *c, struct turn *t,
                             const struct member *host, const struct instance *i,
                             struct slot_eval *eval)
{
    const struct lost_host *lost = lost_hosts_find(&sched->lost_hosts, &host->id);
    const struct service_spec *spec = startable_spec(c, eval->service);
    kith_time lost_us = lost ? lost->lost_us : t->now_us, until_us;
    bool is_certain, has_check = spec && spec->check.kind != CHECK_KIND_NONE;

    if (i && lost_hosts_list_has(&sched->lost_hosts.stranded, instance_id(i)) &&
        !is_bound_to_its_host(sched, c, t, eval)) {
        eval->why = "its host's daemon is down, so it cannot follow a failover";
        return true;
    }
    switch (probe_instance(sched, t, host, i, has_check, &is_certain)) {
    case REACH_PENDING:
        return false;
    case REACH_ACCEPTED:
        /* The placement keeps this reason after the daemon is back. */
        eval->why = "it kept responding while its host's daemon was down";
        if (i && i->state == INSTANCE_STATE_RUNNING && !host->restarting &&
            !placement_is_responding(c, eval->previous))
            eval->action = SLOT_ACTION_MARK_RESPONDING;
        return false;
    case REACH_REFUSED:
        eval->why = is_certain ? "it is gone from its host" : "its host's daemon did not come back";
        until_us = is_certain ? t->now_us : lost_us + SLOT_HOST_RETURN_WAIT;
        if (!is_certain && host->restarting)
            until_us = KITH_NEVER; /* rechecked when the host is no longer restarting */
        break;
    default:
        eval->why = "its host is gone";
        until_us = lost_hosts_are_at_most_half(&sched->lost_hosts, t, c->members, &host->id,
                                               &sched->recheck_us)
                       ? t->now_us
                       : lost_us + SLOT_MINORITY_WAIT;
        break;
    }
    if (t->now_us < until_us)
        schedule_recheck(sched, until_us);
    return t->now_us >= until_us;
}

/* The instance was meant to take over this slot, but serves another slot whose placement also names it. */
static bool serves_other_slot(const struct catalog *c, const struct instance *i,
                              const struct slot *slot)
{
    return i && !instance_is_in_slot(i, slot) && instance_is_placed(c, i);
}

kith_time slot_eval_report_wait(const struct scheduler *sched, kith_time age_us, kith_time now_us)
{
    if (age_us < SLOT_REPORT_WAIT)
        return kith_time_min(SLOT_REPORT_WAIT - age_us, SLOT_REPORT_WAIT);
    kith_time until_us = sched->surge_until_us == 0 ? 0 : sched->surge_until_us + SLOT_REPORT_WAIT;

    if (now_us >= until_us || age_us >= SLOT_SURGE_WAIT)
        return 0;
    return kith_time_min(SLOT_SURGE_WAIT - age_us, until_us - now_us);
}

/* The host is alive but has not reported the instance in time. A stalled disk, for example, blocks all its reports. */
static bool is_report_overdue(struct scheduler *sched, const struct turn *t, struct slot_eval *eval)
{
    kith_time wait_us =
        slot_eval_report_wait(sched, slot_eval_placement_age(t, eval->previous), t->now_us);

    if (eval->slot.len == SLOT_NODE_LEN || is_in_join_delay(sched, t, eval))
        return false;
    if (wait_us > 0) {
        schedule_recheck(sched, t->now_us + wait_us);
        return false;
    }
    eval->why = "its host does not start it";
    host_backoff_start(&sched->host_backoffs, eval->previous, HOST_BACKOFF_FAILED, t->now_us);
    return true;
}

/* The placement is so new that the host's last report may predate it. */
static bool is_placement_recent(struct scheduler *sched, const struct turn *t,
                                const struct placement *previous)
{
    kith_time age_us = t->wall_us - placement_written_us(previous);

    if (age_us < 0 || age_us >= PLACEMENT_ROUND_TRIP)
        return false;
    schedule_recheck(sched, t->now_us + PLACEMENT_ROUND_TRIP - age_us);
    return true;
}

/* For a slot on a live host: whether that host has released the slot, or failed to run it. */
static bool is_slot_released(struct scheduler *sched, const struct turn *t,
                             const struct instance *i, struct slot_eval *eval)
{
    kith_time wait_us = HOST_BACKOFF_FAILED;

    if (!i)
        return is_report_overdue(sched, t, eval);
    if (i->being_replaced) {
        eval->why = "its replacement starts before it stops";
        return true;
    }
    if (i->abandoned && placement_is_moving(eval->previous)) {
        eval->why = "it was sent to another host";
        /* The slot's data may bind it to a host that is leaving, which refuses each new instance at once. */
        return i->state != INSTANCE_STATE_REFUSED || !is_placement_recent(sched, t, eval->previous);
    }
    if (i->abandoned) {
        eval->why = "its host is leaving";
        if (is_placement_recent(sched, t, eval->previous))
            return false;
    } else if (i->state == INSTANCE_STATE_REFUSED) {
        eval->why = "its host refused";
        wait_us = HOST_BACKOFF_REFUSED;
    } else if (i->state == INSTANCE_STATE_FAILED) {
        eval->why = "it failed on its host";
    } else {
        return false;
    }
    host_backoff_start(&sched->host_backoffs, eval->previous, wait_us, t->now_us);
    return true;
}

/* After the lease expires its holder must have stopped, even if the host still responds and only its daemon is
 * stalled. */
static bool has_lease_expired(struct scheduler *sched, const struct catalog *c,
                              const struct turn *t, struct slot_eval *eval)
{
    const struct service_spec *spec = startable_spec(c, eval->service);
    const struct observed_lease *lease = leases_find(&c->leases, &eval->service->id, &eval->slot);
    kith_time expiry_us = lease_expiry_us(lease);

    if (!lease || !spec || spec->partition != PARTITION_QUORUM)
        return false;
    if (t->now_us < expiry_us) {
        schedule_recheck(sched, expiry_us);
        return false;
    }
    eval->why = "its lease was not renewed";
    return true;
}

/* The kernel still accepts connections for an instance that is frozen without its host's write lease. */
static bool is_frozen(struct scheduler *sched, const struct catalog *c, const struct turn *t,
                      struct slot_eval *eval)
{
    const struct volume *volume =
        c->volumes.pooled_n ? slot_data_find_pinning_volume(c, eval->service) : NULL;

    if (!volume || volume->pool.fencing != VOLUME_FENCING_ON ||
        !is_bound_to_its_host(sched, c, t, eval))
        return false;
    kith_time expiry_us = lease_expiry_us(copy_lease_of(c, &volume->home));

    if (t->now_us < expiry_us) {
        schedule_recheck(sched, expiry_us);
        return false;
    }
    eval->why = "it is frozen, because its host's lease has expired";
    return true;
}

/* A standby has taken over the volumes, so an instance still running on the previous host is useless. */
static bool has_failed_over(const struct catalog *c, struct slot_eval *eval)
{
    const struct volume *volume =
        c->volumes.pooled_n ? slot_data_find_pinning_volume(c, eval->service) : NULL;

    if (!volume || !volume_is_pooled(volume) ||
        ulid_equal(&volume->home, &eval->previous->row.node))
        return false;
    eval->why = "its volume has failed over";
    return true;
}

/* Whether a slot without a running instance may be placed again; sets eval->why. A per-host slot (SLOT_NODE_LEN)
 * cannot move, so it is not freed when its host is lost. */
static bool is_slot_free(struct scheduler *sched, const struct catalog *c, struct turn *t,
                         struct slot_eval *eval)
{
    const struct placement *previous = eval->previous;

    if (!previous || ulid_is_zero(&previous->row.node)) {
        eval->why = "the slot is new";
        return !is_in_join_delay(sched, t, eval);
    }
    const struct member *host = members_get(c->members, &previous->row.node);
    const struct instance *i = catalog_placed_instance(c, previous);

    if ((i && instance_is_done(i)) || start_order_is_lost_migration(c, i) ||
        (!node_is_alive(c, &previous->row.node) &&
         migration_lock_pins_slot(c, t->state, eval->service)))
        return false;
    const struct volume *volume =
        sched->host_backoffs.count ? slot_data_find_pinning_volume(c, eval->service) : NULL;

    if (volume && !ulid_equal(&volume->home, &previous->row.node))
        host_backoff_clear(&sched->host_backoffs, previous, &volume->home);
    eval->previous_host = node_display_name(c, &previous->row.node);
    eval->why = "it serves another slot";
    /* Wait, or coordinator and host could swap two slots forever. */
    if (serves_other_slot(c, i, &eval->slot))
        return !is_placement_recent(sched, t, previous);
    /* A host with a failed disk reports no stop. */
    if (i && i->unconfirmed && !is_bound_to_its_host(sched, c, t, eval) && has_failed_over(c, eval))
        return true;
    if (node_is_alive(c, &previous->row.node))
        return is_slot_released(sched, t, i, eval) &&
               (eval->slot.len != SLOT_NODE_LEN || i->state == INSTANCE_STATE_REFUSED);
    if (eval->slot.len == SLOT_NODE_LEN || is_in_join_delay(sched, t, eval))
        return false;
    eval->why = "its host left";
    return !host || !host->row || host->forgotten || host->state == MEMBER_STATE_LEFT ||
           has_lease_expired(sched, c, t, eval) || has_failed_over(c, eval) ||
           is_frozen(sched, c, t, eval) || is_instance_lost(sched, c, t, host, i, eval);
}

/* Whether the slot is bound to a host that is down. */
static bool waits_for_data(struct scheduler *sched, const struct catalog *c, const struct turn *t,
                           const struct slot_eval *eval)
{
    struct ulid data_host;

    return slot_data_find_bound_host(c, &sched->lost_hosts, t, eval->service, eval->previous,
                                     &data_host, &sched->recheck_us) &&
           !node_is_alive(c, &data_host);
}

/* Finds an instance of the slot that still runs on the target of a move, because the slot has only just left that
 * host. */
static const struct instance *find_on_move_target(const struct slot_eval *eval)
{
    const struct sorted_list *all = service_instances(eval->service);
    struct sorted_list_pos at = instances_seek_slot(all, &eval->slot);
    const struct instance *i;

    if (!eval->previous || !placement_is_moving(eval->previous))
        return NULL;
    for (; (i = sorted_list_at(all, at)) != NULL && instance_is_in_slot(i, &eval->slot);
         at = sorted_list_next(all, at)) {
        if (i->state == INSTANCE_STATE_RUNNING && !i->being_replaced &&
            ulid_equal(instance_node(i), &eval->previous->row.move_to))
            return i;
    }
    return NULL;
}

/* If the slot was withdrawn only briefly, finds its old instance, which has not been signalled to stop yet. */
static const struct instance *find_resumable(struct scheduler *sched, const struct catalog *c,
                                             const struct turn *t, struct slot_eval *eval)
{
    const struct service_spec *spec = startable_spec(c, eval->service);
    const struct instance *i;
    struct ulid data_host;

    if (!spec || !eval->previous || !ulid_is_zero(&eval->previous->row.node))
        return NULL;
    kith_time age_us = t->wall_us - placement_written_us(eval->previous) + PLACEMENT_PROPAGATION;

    if (age_us < 0 || age_us >= graceful_stop_policy(spec).drain_delay_ms * KITH_MS)
        return NULL;
    i = graceful_stop_find_reusable(c, eval->service, &eval->slot);
    if (!i || (slot_data_find_bound_host(c, &sched->lost_hosts, t, eval->service, eval->previous,
                                         &data_host, &sched->recheck_us) &&
               !ulid_equal(&data_host, instance_node(i))))
        return NULL;
    eval->why = "it keeps running: the slot is wanted again";
    return i;
}

/* The placed instance is stopping or has stopped, so that another host can take over its data (slot_handover.h). */
static bool is_handed_over(const struct catalog *c, const struct placement *previous)
{
    const struct instance *i =
        previous && placement_is_moving(previous) ? catalog_placed_instance(c, previous) : NULL;

    return i && node_is_alive(c, instance_node(i)) && !i->abandoned &&
           (i->state == INSTANCE_STATE_STOPPING || i->state == INSTANCE_STATE_STOPPED);
}

void slot_evaluate(struct scheduler *sched, const struct catalog *c, struct turn *t,
                   struct slot_eval *eval)
{
    const struct instance *running = slot_best_instance(c, eval->service, &eval->slot);
    const struct slot_conflict *conflict;

    eval->action = SLOT_ACTION_NONE;
    if (running && !running->abandoned && !slot_data_has_moved(eval->previous, running)) {
        if (is_handed_over(c, eval->previous) ||
            (eval->previous && ulid_equal(&eval->previous->row.instance, instance_id(running))))
            return;
        conflict = find_conflict(sched, eval);
        eval->running_instance = running;
        eval->why = "it runs there, and is healthy or older than the other instances of its slot";
        if (!is_in_join_delay(sched, t, eval) &&
            !is_in_override_delay(sched, c, t, eval, conflict ? conflict->overrides : 0))
            eval->action = SLOT_ACTION_ADOPT;
        return;
    }
    if (!is_slot_free(sched, c, t, eval) || is_in_override_delay(sched, c, t, eval, 0))
        return;
    if (!waits_for_data(sched, c, t, eval)) {
        eval->action = SLOT_ACTION_PLACE;
        eval->running_instance = find_on_move_target(eval);
        if (!eval->running_instance)
            eval->running_instance = find_resumable(sched, c, t, eval);
    } else if (eval->previous && placement_is_responding(c, eval->previous) &&
               catalog_placed_instance(c, eval->previous)) {
        eval->action = SLOT_ACTION_MARK_SILENT;
        eval->why = "it was bound to its host when that stopped responding";
    }
}
