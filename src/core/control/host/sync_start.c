#include "core/control/host/sync_start.h"

#include "core/control/catalog/sync_status.h"
#include "core/control/common/context.h"
#include "lib/base/plant.h"

static bool has_process(const struct service *s)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_state_has_process(i->state))
            return true;
    }
    return false;
}

/* It also covers a version from which the key has just been removed, and `kith run` beside a stopped server. */
static bool may_be_database(const struct context *c, const struct local_instance *i,
                            const struct volume *v)
{
    if (spec_syncs_postgres(i->spec))
        return v->pool.fencing != VOLUME_FENCING_OFF || sync_record_is_protected(&v->pool.sync);
    if (!v->pool.policy.sync && !sync_record_is_protected(&v->pool.sync))
        return false;
    struct arena mem = {0};
    const struct service *s = sync_status_find_service(&c->catalog, v, &(uint32_t){0}, &mem);

    arena_deinit(&mem);
    return !s || ulid_equal(&s->id, &i->service) ||
           (i->spec->container.attached && !has_process(s));
}

bool sync_start_must_wait(struct context *c, struct turn *t, struct local_instance *i)
{
    const struct pool_access *access = &c->pool_access;

    VOLUME_MOUNTS_FOREACH (m, c->catalog.volumes.pooled_n ? i->spec : NULL) {
        const struct volume *v = volumes_find(&c->catalog.volumes, m->volume);

        if (!v || !volume_is_pooled(v) || !may_be_database(c, i, v))
            continue;
        c->dirty |= !i->awaits_clearance;
        i->awaits_clearance = true;
        if (copy_ids_contain(buf_bytes(&access->cleared_generations), &v->pool.generation) ||
            copy_ids_contain(buf_bytes(&access->thawed_generations), &v->pool.generation) ||
            PLANTED(PLANT_SYNC_START_UNDECIDED))
            continue;
        local_instance_set_reason(
            i,
            "waits until a majority of the voters has recorded its start on the volume " BYTES_FMT,
            BYTES_ARG(v->name));
        local_instance_publish(c, t, i);
        return true;
    }
    return false;
}
