#include "core/control/host/fencing.h"

#include "core/control/catalog/replicas.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/lease.h"
#include "core/control/host/realm_lease.h"

#include <string.h>

#define EXPIRED 1 /* for kith-run, where 0 means that no lease is needed */

static const struct volume *find_pooled_volume(const struct context *c, const struct mount_spec *m)
{
    const struct volume *v = volumes_find(&c->catalog.volumes, m->volume);

    return v && volume_is_pooled(v) ? v : NULL;
}

bool fencing_applies(const struct context *c, const struct local_instance *i)
{
    VOLUME_USES_FOREACH (m, &c->catalog.volumes, c->catalog.volumes.pooled_n ? i->spec : NULL) {
        if (find_pooled_volume(c, m))
            return true;
    }
    return false;
}

static bool has_generation(const struct buf *generations, const struct volume *v)
{
    for (size_t at = 0; at < generations->len; at += sizeof(struct ulid)) {
        if (memcmp(generations->data + at, v->pool.generation.b, sizeof(struct ulid)) == 0)
            return true;
    }
    return false;
}

bool fencing_is_pool_open(const struct context *c, const struct volume *v)
{
    return !volume_is_pooled(v) || has_generation(&c->pool_access.open_generations, v);
}

bool fencing_is_withdrawn(const struct context *c, const struct volume *v)
{
    return has_generation(&c->pool_access.withdrawn_generations, v);
}

static bool is_thawed(const struct context *c, const struct volume *v)
{
    return has_generation(&c->pool_access.thawed_generations, v);
}

static bool needs_write_lease(const struct volume *v)
{
    return volume_is_pooled(v) && v->pool.fencing != VOLUME_FENCING_OFF;
}

/* For the next process of the instance. */
static bool will_freeze(const struct context *c, const struct local_instance *i)
{
    struct arena mem = {0};
    bool can = !lease_is_needed(i);

    if (i->spec->container.image.len)
        return can;
    VOLUME_USES_FOREACH (m, &c->catalog.volumes, i->spec) {
        const struct volume *v = find_pooled_volume(c, m);

        can &= !v || !copy_row_of(c->catalog.state, &c->self, &v->pool.set, &mem).fallback.len;
    }
    arena_deinit(&mem);
    return can;
}

static const struct volume *find_leased_volume(const struct context *c,
                                               const struct local_instance *i)
{
    VOLUME_USES_FOREACH (m, &c->catalog.volumes, c->catalog.volumes.pooled_n ? i->spec : NULL) {
        const struct volume *v = find_pooled_volume(c, m);

        if (v && (needs_write_lease(v) || (v->pool.policy.count && !v->pool.policy.manual)))
            return v;
    }
    return NULL;
}

bool fencing_needs_grace(const struct context *c, const struct local_instance *i)
{
    bool has_process = i->phase != PHASE_IDLE && i->phase != PHASE_CHECKING_PORTS;

    return (i->phase != PHASE_IDLE || i->state == INSTANCE_STATE_PENDING) &&
           find_leased_volume(c, i) && !(has_process ? i->lease.freezes : will_freeze(c, i));
}

bool fencing_awaits_handover(const struct context *c, const struct local_instance *i)
{
    const struct volume *v = c->pool_access.handover_ended ? NULL : find_leased_volume(c, i);

    return v && (i->phase == PHASE_UP || volume_is_moving(v));
}

/* Returns when this host's write lease for the volume expires; 0 if that is not known. */
static kith_time volume_expiry_us(const struct context *c, const struct volume *v)
{
    if (!ulid_equal(&v->home, &c->self))
        return needs_write_lease(v) ? EXPIRED : 0;
    if (fencing_is_withdrawn(c, v))
        return EXPIRED;
    if (!needs_write_lease(v))
        return LEASE_UNLIMITED;
    if (is_thawed(c, v))
        return c->pool_access.thawed_until_us;
    return c->pool_access.fencing_token <= v->pool.term ? c->pool_access.lease_until_us : EXPIRED;
}

bool fencing_may_have_lost(const struct context *c, const struct turn *t, const struct volume *v)
{
    return v->pool.fencing == VOLUME_FENCING_ON && t->boot_us >= volume_expiry_us(c, v);
}

const char *fencing_wait_reason(const struct context *c, const struct turn *t,
                                const struct local_instance *i, const struct volume *v)
{
    if (fencing_is_withdrawn(c, v))
        return ", which this host cannot serve; `kith volumes` shows why";
    if (!fencing_is_pool_open(c, v))
        return ", whose pool is being opened; if that fails, `kith volumes` shows why";
    if (needs_write_lease(v) && !is_thawed(c, v) &&
        (t->boot_us >= kith_time_min(volume_expiry_us(c, v), c->pool_access.fresh_until_us) ||
         !(c->pool_access.has_grace || will_freeze(c, i))))
        return ", which needs a lease from a majority of the voters";
    if (t->boot_us + FENCING_REALM_GRACE >= realm_lease_expiry_us(c, v))
        return ", whose realm needs the vote of another cluster";
    return NULL;
}

/* After a daemon restart, kith-run enforces the previous lease until a new one is granted. */
static kith_time first_lease_deadline_us(const struct context *c, const struct turn *t)
{
    const struct observed_lease *last = copy_lease_of(&c->catalog, &c->self);
    kith_time until_us = c->started_us + LEASE_TERM;

    if (!last || !last->row.covers_restart || last->row.requested_us > t->boot_us)
        return until_us;
    return kith_time_max(until_us, t->now_us + last->row.requested_us + last->row.ttl_ms * KITH_MS -
                                       t->boot_us);
}

static bool awaits_first_lease(const struct context *c, const struct turn *t)
{
    return !c->pool_access.lease_until_us && t->now_us < first_lease_deadline_us(c, t);
}

bool fencing_must_stop(const struct context *c, const struct turn *t,
                       const struct local_instance *i, const struct volume *v)
{
    if (!volume_is_pooled(v) || (i->phase != PHASE_STARTING && i->lease.freezes))
        return false;
    return fencing_is_withdrawn(c, v) ||
           (!awaits_first_lease(c, t) && t->boot_us >= volume_expiry_us(c, v) - LEASE_STOP_MARGIN);
}

static kith_time realm_expiry_us(const struct context *c, const struct local_instance *i)
{
    const struct volume *v = volumes_find_pinning(&c->catalog, i->spec);

    return v ? realm_lease_expiry_us(c, v) : LEASE_UNLIMITED;
}

/* Returns the earliest expiry of the instance's leases; 0 if one is unknown. */
static kith_time instance_expiry_us(const struct context *c, const struct local_instance *i)
{
    kith_time until_us = lease_is_needed(i) ? i->lease.until_us : LEASE_UNLIMITED;

    VOLUME_USES_FOREACH (m, &c->catalog.volumes, i->spec) {
        const struct volume *v = find_pooled_volume(c, m);

        if (v)
            until_us = kith_time_min(until_us, volume_expiry_us(c, v));
    }
    return kith_time_min(until_us, realm_expiry_us(c, i));
}

void fencing_prepare_start(const struct context *c, struct local_instance *i)
{
    bool applies = fencing_applies(c, i);

    i->launch.lease_us = lease_is_needed(i) ? i->lease.until_us : 0;
    i->lease.frozen = false;
    i->launch.lease_freezes = i->lease.freezes = applies && will_freeze(c, i);
    i->launch.lease_grace_ms =
        (uint32_t)(applies ? (i->lease.freezes ? FENCING_SHORT_GRACE : FENCING_GRACE) / KITH_MS
                           : 0);
    if (applies) /* a lease lost during the port check gives a time in the past */
        i->launch.lease_us = instance_expiry_us(c, i) ? instance_expiry_us(c, i) : EXPIRED;
    i->lease.sent_until_us = i->launch.lease_us;
    i->lease.sent_while_running = false;
}

static void set_frozen(struct context *c, struct turn *t, struct local_instance *i, bool frozen)
{
    const struct volume *v = find_leased_volume(c, i);

    /* It will never be thawed, so a grace period is of no use. */
    if (frozen && i->phase == PHASE_ENDING && !i->killed && v && !ulid_equal(&v->home, &c->self))
        i->kill_us = t->now_us;
    if (frozen == i->lease.frozen || i->phase != PHASE_UP)
        return;
    i->lease.frozen = frozen;
    local_instance_set_reason(
        i,
        !frozen ? "continues after it was frozen"
        : t->boot_us >= realm_expiry_us(c, i)
            ? "frozen: its realm needs the vote of another cluster"
        : !v || fencing_is_withdrawn(c, v)
            ? "frozen: this host cannot serve its volume; `kith volumes` shows why"
            : "frozen: its host's lease has expired, and a majority of the voters must renew it");
    health_probes_pause(i, i->paused, t->now_us); /* discards the checks in flight */
    health_probes_update_state(c, t, i);
}

bool fencing_has_lost_realm(const struct context *c, const struct local_instance *i)
{
    struct arena mem = {0};
    struct realm realm;
    bool lost =
        replicas_find_realm(&c->catalog, catalog_get(&c->catalog, &i->service), &realm, &mem) &&
        (!realm.row.active || realm.row.quorum_lost);

    arena_deinit(&mem);
    return lost;
}

static void limit_grace_period(const struct context *c, const struct turn *t,
                               struct local_instance *i, kith_time *at_us)
{
    if (i->phase != PHASE_ENDING || i->killed || !fencing_has_lost_realm(c, i)) {
        i->lease.kill_by_us = 0;
        return;
    }
    if (!i->lease.kill_by_us)
        i->lease.kill_by_us = t->now_us + FENCING_REALM_GRACE;
    i->kill_us = kith_time_min(i->kill_us, i->lease.kill_by_us);
    *at_us = kith_time_min(*at_us, i->lease.kill_by_us);
}

void fencing_reconcile(struct context *c, struct turn *t, struct local_instance *i,
                       kith_time *at_us)
{
    if (i->phase == PHASE_IDLE || i->phase == PHASE_CHECKING_PORTS || !fencing_applies(c, i))
        return;
    kith_time until_us = instance_expiry_us(c, i);
    kith_time left_us = until_us - (i->lease.freezes ? 0 : LEASE_STOP_MARGIN) - t->boot_us;
    bool running = i->phase != PHASE_STARTING;

    limit_grace_period(c, t, i, at_us);
    bool is_starting = awaits_first_lease(c, t) ||
                       (!realm_expiry_us(c, i) && t->now_us < first_lease_deadline_us(c, t));

    if (is_starting)
        *at_us = kith_time_min(*at_us, first_lease_deadline_us(c, t));
    if (until_us != LEASE_UNLIMITED && left_us > 0)
        *at_us = kith_time_min(*at_us, t->now_us + left_us);
    if (i->lease.freezes && (until_us || (i->phase == PHASE_UP && !is_starting)))
        set_frozen(c, t, i, left_us <= 0);
    if (!until_us || (until_us == i->lease.sent_until_us && running == i->lease.sent_while_running))
        return;
    i->lease.sent_until_us = until_us;
    i->lease.sent_while_running = running;
    effects_add(t->out, &(struct effect){.kind = EFFECT_LEASE,
                                         .lease = {.instance = i->id, .until_us = until_us}});
}
