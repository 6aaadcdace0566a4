#include "core/control/placement/vacancy.h"

#include "core/control/catalog/stopping.h"
#include "core/control/placement/hold.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"

static void schedule_recheck(struct place *p, kith_time at_us)
{
    p->recheck_us = kith_time_min(p->recheck_us, at_us);
}

void vacancy_on_member_joined(struct place *p, const struct turn *t)
{
    if (t->now_us >= p->last_join_us + PLACE_JOIN_DELAY)
        p->first_join_us = t->now_us;
    p->last_join_us = t->now_us;
    p->last_join_ms = t->wall_us / KITH_MS;
    p->conflicts_n = 0;
}

/* Just after a join, this host may lack rows that others have. Services created since the join are exempt. */
static bool is_in_join_delay(struct place *p, const struct turn *t, const struct vacancy *v)
{
    kith_time until_us =
        kith_time_min(p->last_join_us + PLACE_JOIN_DELAY, p->first_join_us + PLACE_JOIN_DELAY_MAX);

    if (t->now_us >= until_us || ulid_ms(&v->service->id) > p->last_join_ms)
        return false;
    schedule_recheck(p, until_us);
    return true;
}

/* ---- conflicts between coordinators ---- */

static struct slot_conflict *find_conflict(const struct place *p, const struct vacancy *v)
{
    for (size_t k = 0; k < p->conflicts_n; k++) {
        struct slot_conflict *c = &p->conflicts[k];

        if (ulid_equal(&c->service, &v->service->id) && slot_compare(&c->slot, &v->slot) == 0)
            return c;
    }
    return NULL;
}

void vacancy_record_override(struct place *p, const struct vacancy *v)
{
    struct slot_conflict *c = find_conflict(p, v);

    if (!c && p->conflicts_n < SLOT_CONFLICTS_MAX) {
        p->conflicts = mem_grow(p->conflicts, p->conflicts_n + 1, sizeof(*p->conflicts));
        c = &p->conflicts[p->conflicts_n++];
        *c = (struct slot_conflict){.service = v->service->id, .slot = v->slot};
    }
    if (c && c->overrides < OVERRIDE_DOUBLINGS_MAX)
        c->overrides++;
}

static kith_time decided_us(const struct placement *p)
{
    struct row row;

    content_read(p->content, &row);
    return hlc_wall_us(row.version.minor);
}

/* Whether another coordinator decided too recently to be overridden. Without this delay, two coordinators that
 * disagree would overwrite each other as fast as rows replicate. */
static bool is_in_override_delay(struct place *p, const struct catalog *c, const struct turn *t,
                                 const struct vacancy *v, unsigned doublings)
{
    const struct placement *previous = v->previous;
    kith_time wait_us = PLACE_OVERRIDE_DELAY << doublings;

    if (!previous || ulid_is_zero(&previous->row.node) ||
        ulid_equal(&previous->row.coordinator, &c->self))
        return false;
    kith_time age_us = t->wall_us - decided_us(previous);

    if (age_us < 0 || age_us >= wait_us)
        return false;
    schedule_recheck(p, t->now_us + wait_us - age_us);
    return true;
}

/* ---- slots without a running instance ---- */

/* Probes a lost host, and then the instance's port if it has one. *ret_certain is set if a refused connection proves
 * that the instance is gone. A refusal proves nothing if the host announced a restart and the service has no health
 * check, since the instance may never have listened. */
static enum port_reach probe_instance(struct place *p, struct turn *t, const struct member *host,
                                      const struct instance *i, bool has_check, bool *ret_sure)
{
    enum port_reach host_result =
        lost_probe_port(&p->lost, t, host, (struct bytes){0}, /* port= */ 0, &p->recheck_us);
    const struct lost_host *lost = lost_find(&p->lost, &host->id);
    struct arena mem = {0};

    /* There is no process yet, or another machine has replaced the host. */
    *ret_sure = !i || i->state == INSTANCE_STATE_PENDING || (lost && lost->replaced);
    if ((host_result != REACH_ACCEPTED && host_result != REACH_REFUSED) || !i || !i->ports_n ||
        i->state != INSTANCE_STATE_RUNNING)
        return host_result;
    const struct instance_row *reported = instance_decode(i, &mem);
    enum port_reach port_result =
        lost_probe_port(&p->lost, t, host, reported->addr, reported->ports[0].port, &p->recheck_us);

    arena_deinit(&mem);
    *ret_sure = port_result == REACH_REFUSED && (has_check || !host->restarting);
    return port_result == REACH_NO_RESPONSE ? REACH_REFUSED
                                            : port_result; /* a firewall may block that port */
}

/* For a slot on a lost host: returns true once the slot may be placed elsewhere. */
static bool is_instance_lost(struct place *p, const struct catalog *c, struct turn *t,
                             const struct member *host, const struct instance *i, struct vacancy *v)
{
    const struct lost_host *lost = lost_find(&p->lost, &host->id);
    const struct service_spec *spec = service_spec(c, v->service);
    kith_time lost_us = lost ? lost->lost_us : t->now_us, until_us;
    bool sure, has_check = spec && spec->check.kind != CHECK_KIND_NONE;

    switch (probe_instance(p, t, host, i, has_check, &sure)) {
    case REACH_PENDING:
        return false;
    case REACH_ACCEPTED:
        v->why = "it responds, and only its host's daemon is down";
        if (i && i->state == INSTANCE_STATE_RUNNING && !host->restarting &&
            !placement_is_responding(c, v->previous))
            v->kind = VACANCY_RESPONDING;
        return false;
    case REACH_REFUSED:
        v->why = sure ? "it is gone from its host" : "its host's daemon did not come back";
        until_us = sure ? t->now_us : lost_us + VACANCY_RETURN_WAIT;
        if (!sure && host->restarting)
            until_us = KITH_NEVER; /* rechecked when the host is no longer restarting */
        break;
    default:
        v->why = "its host is gone";
        until_us = lost_is_half_alive(&p->lost, t, c->members, &host->id, &p->recheck_us)
                       ? t->now_us
                       : lost_us + VACANCY_MINORITY_WAIT;
        break;
    }
    if (t->now_us < until_us)
        schedule_recheck(p, until_us);
    return t->now_us >= until_us;
}

/* The instance was meant to take over this slot, but serves another slot whose placement also names it. */
static bool serves_other_slot(const struct catalog *c, const struct instance *i,
                              const struct slot *slot)
{
    return i && !instance_is_in_slot(i, slot) && instance_is_placed(c, i);
}

kith_time vacancy_report_wait(const struct place *p, kith_time age_us, kith_time now_us)
{
    if (age_us < VACANCY_REPORT_WAIT)
        return kith_time_min(VACANCY_REPORT_WAIT - age_us, VACANCY_REPORT_WAIT);
    kith_time until_us = p->surge_until_us == 0 ? 0 : p->surge_until_us + VACANCY_REPORT_WAIT;

    if (now_us >= until_us || age_us >= VACANCY_SURGE_WAIT)
        return 0;
    return kith_time_min(VACANCY_SURGE_WAIT - age_us, until_us - now_us);
}

/* The host is alive but has not reported the instance in time. A stalled disk, for example, blocks all its reports. */
static bool is_report_overdue(struct place *p, const struct turn *t, struct vacancy *v)
{
    kith_time wait_us = vacancy_report_wait(p, t->wall_us - decided_us(v->previous), t->now_us);

    if (v->slot.len == SLOT_NODE_LEN || is_in_join_delay(p, t, v))
        return false;
    if (wait_us > 0) {
        schedule_recheck(p, t->now_us + wait_us);
        return false;
    }
    v->why = "its host does not start it";
    avoid_host(&p->avoids, v->previous, AVOID_FAILED, t->now_us);
    return true;
}

/* The placement is so new that the host's last report may predate it. */
static bool is_placement_recent(struct place *p, const struct turn *t,
                                const struct placement *previous)
{
    kith_time age_us = t->wall_us - decided_us(previous);

    if (age_us < 0 || age_us >= VACANCY_ROUND_TRIP)
        return false;
    schedule_recheck(p, t->now_us + VACANCY_ROUND_TRIP - age_us);
    return true;
}

/* For a slot on a live host: whether that host has released the slot, or failed to run it. */
static bool is_slot_released(struct place *p, const struct turn *t, const struct instance *i,
                             struct vacancy *v)
{
    kith_time wait_us = AVOID_FAILED;

    if (!i)
        return is_report_overdue(p, t, v);
    if (i->renews) {
        v->why = "its replacement starts before it stops";
        return true;
    }
    if (i->given_up && placement_is_moving(v->previous)) {
        v->why = "it was sent to another host";
        /* The slot's data may bind it to a host that is leaving, which refuses each new instance at once. */
        return i->state != INSTANCE_STATE_REFUSED || !is_placement_recent(p, t, v->previous);
    }
    if (i->given_up) {
        v->why = "its host is leaving";
        if (is_placement_recent(p, t, v->previous))
            return false;
    } else if (i->state == INSTANCE_STATE_REFUSED) {
        v->why = "its host refused";
        wait_us = AVOID_REFUSED;
    } else if (i->state == INSTANCE_STATE_FAILED) {
        v->why = "it failed on its host";
    } else {
        return false;
    }
    avoid_host(&p->avoids, v->previous, wait_us, t->now_us);
    return true;
}

/* After the lease expires its holder must have stopped, even if the host still responds and only its daemon is
 * stalled. */
static bool has_lease_expired(struct place *p, const struct catalog *c, const struct turn *t,
                              struct vacancy *v)
{
    const struct service_spec *spec = service_spec(c, v->service);
    const struct observed_lease *lease = leases_find(&c->leases, &v->service->id, &v->slot);
    kith_time expiry_us = lease_expiry_us(lease);

    if (!lease || !spec || spec->partition != PARTITION_QUORUM)
        return false;
    if (t->now_us < expiry_us) {
        schedule_recheck(p, expiry_us);
        return false;
    }
    v->why = "its lease was not renewed";
    return true;
}

/* A standby has taken over the volumes, so an instance still running on the previous host is useless. */
static bool has_failed_over(const struct catalog *c, struct vacancy *v)
{
    const struct volume *volume =
        c->volumes.pooled_n ? volumes_find_anchor(c, service_spec(c, v->service)) : NULL;

    if (!volume || !volume_is_pooled(volume) || ulid_equal(&volume->home, &v->previous->row.node))
        return false;
    v->why = "its volume has failed over";
    return true;
}

/* Whether a slot without a running instance may be placed again; sets eval->why. A per-host slot (SLOT_NODE_LEN)
 * cannot move, so it is not freed when its host is lost. */
static bool is_slot_free(struct place *p, const struct catalog *c, struct turn *t,
                         struct vacancy *v)
{
    const struct placement *previous = v->previous;

    if (!previous || ulid_is_zero(&previous->row.node)) {
        v->why = "the slot is new";
        return !is_in_join_delay(p, t, v);
    }
    const struct member *host = members_get(c->members, &previous->row.node);
    const struct instance *i = catalog_placed_instance(c, previous);

    if (i && instance_is_done(i))
        return false;
    const struct volume *anchor = p->avoids.count && c->volumes.count
                                      ? volumes_find_anchor(c, service_spec(c, v->service))
                                      : NULL;

    if (anchor && !ulid_equal(&anchor->home, &previous->row.node))
        avoid_clear(&p->avoids, previous, &anchor->home);
    v->previous_host = node_name(c, &previous->row.node);
    v->why = "it serves another slot";
    /* Wait, or coordinator and host could swap two slots forever. */
    if (serves_other_slot(c, i, &v->slot))
        return !is_placement_recent(p, t, previous);
    if (node_is_alive(c, &previous->row.node))
        return is_slot_released(p, t, i, v) &&
               (v->slot.len != SLOT_NODE_LEN || i->state == INSTANCE_STATE_REFUSED);
    if (v->slot.len == SLOT_NODE_LEN || is_in_join_delay(p, t, v))
        return false;
    v->why = "its host left";
    return !host || !host->row || host->forgotten || host->state == MEMBER_STATE_LEFT ||
           has_lease_expired(p, c, t, v) || has_failed_over(c, v) ||
           is_instance_lost(p, c, t, host, i, v);
}

/* Whether the slot is bound to a host that is down. */
static bool waits_for_data(struct place *p, const struct catalog *c, const struct turn *t,
                           const struct vacancy *v)
{
    struct ulid holder;

    return hold_find_bound_host(c, &p->lost, t, v->service, v->previous, &holder, &p->recheck_us) &&
           !node_is_alive(c, &holder);
}

/* Finds an instance of the slot that still runs on the target of a move, because the slot has only just left that
 * host. */
static const struct instance *find_on_move_target(const struct vacancy *v)
{
    const struct sorted_list *all = service_instances(v->service);
    struct sorted_list_pos at = instances_seek_slot(all, &v->slot);
    const struct instance *i;

    if (!v->previous || !placement_is_moving(v->previous))
        return NULL;
    for (; (i = sorted_list_at(all, at)) != NULL && instance_is_in_slot(i, &v->slot);
         at = sorted_list_next(all, at)) {
        if (i->state == INSTANCE_STATE_RUNNING && !i->renews &&
            ulid_equal(instance_node(i), &v->previous->row.to))
            return i;
    }
    return NULL;
}

/* If the slot was withdrawn only briefly, finds its old instance, which has not been signalled to stop yet. */
static const struct instance *find_resumable(struct place *p, const struct catalog *c,
                                             const struct turn *t, struct vacancy *v)
{
    const struct service_spec *spec = service_spec(c, v->service);
    const struct instance *i;
    struct ulid holder;

    if (!spec || !v->previous || !ulid_is_zero(&v->previous->row.node))
        return NULL;
    kith_time age_us = t->wall_us - decided_us(v->previous) + VACANCY_PROPAGATION;

    if (age_us < 0 || age_us >= stopping_policy(spec).after_ms * KITH_MS)
        return NULL;
    i = stopping_find_reusable(c, v->service, &v->slot);
    if (!i ||
        (hold_find_bound_host(c, &p->lost, t, v->service, v->previous, &holder, &p->recheck_us) &&
         !ulid_equal(&holder, instance_node(i))))
        return NULL;
    v->why = "it keeps running: the slot is wanted again";
    return i;
}

/* The placed instance is stopping or has stopped, so that another host can take over its data (slot_handover.h). */
static bool is_handed_over(const struct catalog *c, const struct placement *previous)
{
    const struct instance *i =
        previous && placement_is_moving(previous) ? catalog_placed_instance(c, previous) : NULL;

    return i && node_is_alive(c, instance_node(i)) && !i->given_up &&
           (i->state == INSTANCE_STATE_STOPPING || i->state == INSTANCE_STATE_STOPPED);
}

void vacancy_evaluate(struct place *p, const struct catalog *c, struct turn *t, struct vacancy *v)
{
    const struct instance *running = slot_best_instance(c, v->service, &v->slot);
    const struct slot_conflict *conflict;

    v->kind = VACANCY_NONE;
    if (running && !running->given_up && !hold_has_data_moved(v->previous, running)) {
        if (is_handed_over(c, v->previous) ||
            (v->previous && ulid_equal(&v->previous->row.instance, instance_id(running))))
            return;
        conflict = find_conflict(p, v);
        v->running = running;
        v->why = "it runs there, and is healthy or older than the other instances of its slot";
        if (!is_in_join_delay(p, t, v) &&
            !is_in_override_delay(p, c, t, v, conflict ? conflict->overrides : 0))
            v->kind = VACANCY_RUNNING;
        return;
    }
    if (!is_slot_free(p, c, t, v) || is_in_override_delay(p, c, t, v, 0))
        return;
    if (!waits_for_data(p, c, t, v)) {
        v->kind = VACANCY_FREE;
        v->running = find_on_move_target(v);
        if (!v->running)
            v->running = find_resumable(p, c, t, v);
    } else if (v->previous && placement_is_responding(c, v->previous) &&
               catalog_placed_instance(c, v->previous)) {
        v->kind = VACANCY_SILENT;
    }
}
