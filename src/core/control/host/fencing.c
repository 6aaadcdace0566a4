#include "core/control/host/fencing.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/host/lease.h"

#include <string.h>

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

bool fencing_is_pool_open(const struct context *c, const struct volume *v)
{
    const struct ulid *generation = &v->pool.generation;

    if (!volume_is_pooled(v))
        return true;
    for (size_t at = 0; at < c->pool_access.open_generations.len; at += sizeof(generation->b)) {
        if (memcmp(c->pool_access.open_generations.data + at, generation->b,
                   sizeof(generation->b)) == 0)
            return true;
    }
    return false;
}

static bool needs_write_lease(const struct volume *v)
{
    return volume_is_pooled(v) && v->pool.fencing != VOLUME_FENCING_OFF;
}

/* Returns when this host's write lease for the volume expires; 0 if it has no valid lease. */
static kith_time volume_expiry_us(const struct context *c, const struct volume *v)
{
    if (!ulid_equal(&v->home, &c->self))
        return 0;
    if (!needs_write_lease(v))
        return LEASE_UNLIMITED;
    return c->pool_access.fencing_token <= v->pool.term ? c->pool_access.lease_until_us : 0;
}

const char *fencing_wait_reason(const struct context *c, const struct turn *t,
                                const struct volume *v)
{
    if (!fencing_is_pool_open(c, v))
        return ", whose pool is being opened; if that fails, `kith volumes` shows why";
    if (needs_write_lease(v) &&
        volume_expiry_us(c, v) - t->boot_us < LEASE_TERM - LEASE_REQUEST_MAX_AGE)
        return ", which needs a lease from a majority of the voters";
    return NULL;
}

bool fencing_must_stop(const struct context *c, const struct turn *t, const struct volume *v)
{
    if (!needs_write_lease(v))
        return false;
    /* After a daemon restart, kith-run enforces the previous lease until a new one is granted. */
    if (!c->pool_access.lease_until_us && t->now_us < c->started_us + LEASE_TERM)
        return false;
    return t->boot_us >= volume_expiry_us(c, v) - LEASE_STOP_MARGIN;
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
    return until_us;
}

void fencing_prepare_start(const struct context *c, struct local_instance *i)
{
    bool applies = fencing_applies(c, i);

    i->launch.lease_us = lease_is_needed(i) ? i->lease.until_us : 0;
    i->launch.lease_grace_ms = applies ? FENCING_GRACE / KITH_MS : 0;
    if (applies) /* a lease lost during the port check gives a time in the past */
        i->launch.lease_us = instance_expiry_us(c, i) ? instance_expiry_us(c, i) : 1;
    i->lease.sent_until_us = i->launch.lease_us;
    i->lease.sent_while_running = false;
}

void fencing_reconcile(const struct context *c, struct turn *t, struct local_instance *i,
                       kith_time *at_us)
{
    if (i->phase == PHASE_IDLE || i->phase == PHASE_CHECKING_PORTS || !fencing_applies(c, i))
        return;
    kith_time until_us = instance_expiry_us(c, i);
    bool running = i->phase != PHASE_STARTING;

    if (!c->pool_access.lease_until_us && t->now_us < c->started_us + LEASE_TERM)
        *at_us = kith_time_min(*at_us, c->started_us + LEASE_TERM);
    if (until_us != LEASE_UNLIMITED && t->boot_us < until_us - LEASE_STOP_MARGIN)
        *at_us = kith_time_min(*at_us, t->now_us + until_us - LEASE_STOP_MARGIN - t->boot_us);
    if (!until_us || (until_us == i->lease.sent_until_us && running == i->lease.sent_while_running))
        return;
    i->lease.sent_until_us = until_us;
    i->lease.sent_while_running = running;
    effects_add(t->out, &(struct effect){.kind = EFFECT_LEASE,
                                         .lease = {.instance = i->id, .until_us = until_us}});
}
