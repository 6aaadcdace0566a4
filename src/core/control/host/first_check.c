#include "core/control/host/first_check.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/versions.h"
#include "core/control/host/local_instance.h"
#include "core/control/placement/slot_data.h"
#include "core/wire/image_reference.h"

/* Also finds an instance whose host is dead. Replicas with data vouch only for their own slot. */
static const struct instance *find_last_healthy(const struct service *s,
                                                const struct local_instance *i)
{
    bool stateful = spec_is_stateful(i->spec);
    const struct instance *other;

    INSTANCES_FOREACH (other, service_instances(s)) {
        if (other->state == INSTANCE_STATE_RUNNING &&
            (!stateful || instance_is_in_slot(other, &i->slot)))
            return other;
    }
    return NULL;
}

/* Whether the version and its data come from another cluster, whose instances have no rows here. */
static bool was_taken_over(const struct catalog *c, const struct local_instance *i)
{
    struct arena mem = {0};
    struct realm realm = {0};
    bool taken = replicas_find_realm(c, catalog_get(c, &i->service), &realm, &mem) &&
                 ulid_ms(&i->spec_id) < realm.row.activated_ms;

    VOLUME_USES_FOREACH (m, &c->volumes, i->spec) {
        const struct volume *v = volumes_find(&c->volumes, m->volume);

        taken = taken && v && ulid_ms(&v->id) < realm.row.activated_ms;
    }
    arena_deinit(&mem);
    return taken;
}

/* Returns a version that has been healthy with the instance's data, or zero. */
static struct ulid find_healthy_version(const struct context *c, const struct local_instance *i)
{
    if (!ulid_is_zero(&i->healthy_spec))
        return i->healthy_spec;
    const struct placement *p = local_own_placement(c, i);

    if (p && !p->row.failed && was_taken_over(&c->catalog, i))
        return i->spec_id;
    if (!p || ulid_equal(&p->row.lineage, &i->id)) /* it starts without the slot's data */
        return (struct ulid){0};
    const struct instance *other = find_last_healthy(catalog_get(&c->catalog, &i->service), i);

    if (other)
        return *instance_spec(other);
    /* A move stops the predecessor first, and only the placement records whether that had failed. */
    return p->row.moves_n > 1 && !p->row.failed ? i->spec_id : (struct ulid){0};
}

static bool has_mount(const struct container_spec *container, const struct mount_spec *m)
{
    for (uint32_t k = 0; k < container->mounts_n; k++) {
        const struct mount_spec *other = &container->mounts[k];

        if (other->kind == m->kind && bytes_equal(other->volume, m->volume) &&
            bytes_equal(other->subpath, m->subpath))
            return true;
    }
    return false;
}

static bool has_new_volume(const struct container_spec *next, const struct container_spec *previous)
{
    for (uint32_t k = 0; k < next->mounts_n; k++) {
        const struct mount_spec *m = &next->mounts[k];

        if (m->volume.len && !m->read_only && !has_mount(previous, m))
            return true;
    }
    return false;
}

/* Tells a database from an application with a volume, which is built by the project or awaits a migration. */
static bool may_be_database(const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->depends_on_n; k++) {
        if (spec->depends_on[k].condition == START_CONDITION_COMPLETED)
            return false;
    }
    return spec_is_stateful(spec) && !image_reference_is_pushed(spec->container.image);
}

static bool has_same_image(const struct container_spec *a, const struct container_spec *b)
{
    return bytes_equal(a->image, b->image) && bytes_equal(a->digest, b->digest);
}

bool first_check_may_be_early(const struct context *c, const struct turn *t,
                              const struct local_instance *i)
{
    struct arena mem = {0};
    struct ulid version = find_healthy_version(c, i);
    const struct service_spec *healthy = version_spec(t->state, &i->service, &version, &mem);
    bool early =
        healthy && !has_new_volume(&i->spec->container, &healthy->container) &&
        (!may_be_database(i->spec) || has_same_image(&i->spec->container, &healthy->container));

    arena_deinit(&mem);
    return early;
}
