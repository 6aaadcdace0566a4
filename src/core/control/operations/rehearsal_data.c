#include "core/control/operations/rehearsal_data.h"

#include "core/control/catalog/service_data.h"
#include "core/control/control_internal.h"
#include "core/state/hash.h"

#include <string.h>

#define ADD_SNAPSHOTS "first deploy `x-kith: {data: {snapshots: 1}}`"

struct data_planner {
    struct operation *op;
    const struct volumes *volumes;
    const struct service_spec *from;
    const struct service_spec *serving; /* NULL if the service is new */
    bool is_migration;
};

/* The hash keeps long names apart. */
static struct bytes name_clone(const struct operation *op, struct bytes owner, struct bytes volume)
{
    return bytes_str(arena_printf(op->mem, BYTES_FMT "_%.100s-%08x", BYTES_ARG(op->row.clone.stack),
                                  arena_str(op->mem, volume),
                                  (unsigned)(uint32_t)hash64_pair(owner, volume)));
}

static void add_clone(struct operation *op, const struct volume *source, struct bytes name,
                      struct bytes anonymous)
{
    struct clone_plan *plan = &op->row.clone;

    for (uint32_t k = 0; k < plan->volumes_n; k++) {
        if (bytes_equal(plan->volumes[k].name, name))
            return;
    }
    struct cloned_volume *all = arena_array(op->mem, plan->volumes_n + 1, sizeof(*all));

    for (uint32_t k = 0; k < plan->volumes_n; k++)
        all[k] = plan->volumes[k];
    all[plan->volumes_n++] = (struct cloned_volume){
        .name = name, .source = source->name, .set = source->pool.set, .anonymous = anonymous};
    plan->volumes = all;
}

static void note_omission(const struct data_planner *p, const struct data_item *item)
{
    operation_log(p->op, OPERATION_LEVEL_PROGRESS,
                  "note: " BYTES_FMT ": " BYTES_FMT " starts without data from production",
                  BYTES_ARG(p->from->stack.service), BYTES_ARG(item->target));
}

static void plan_volume(const struct data_planner *p, const struct data_item *item,
                        struct mount_spec *m)
{
    const struct volume *source = volumes_find(p->volumes, item->source);

    m->volume = name_clone(p->op, bytes_str(""), item->source);
    m->must_exist = false;
    if (strstr(arena_str(p->op->mem, item->source), VOLUME_TMPFS_SUFFIX))
        m->volume = bytes_str(
            arena_printf(p->op->mem, BYTES_FMT VOLUME_TMPFS_SUFFIX, BYTES_ARG(m->volume)));
    else if (!source)
        note_omission(p, item);
    else if (volume_is_pooled(source))
        add_clone(p->op, source, m->volume, /* anonymous= */ bytes_str(""));
    else
        operation_fail(p->op, "the volume " BYTES_FMT " has no snapshots to clone: " ADD_SNAPSHOTS,
                       BYTES_ARG(source->name));
}

static bool is_in_production(const struct data_planner *p, const struct data_item *item)
{
    SERVICE_DATA_FOREACH (old, p->serving, DATA_DIRECTORIES) {
        if (bytes_equal(old.source, item->source))
            return true;
    }
    return false;
}

/* Migrations and replicas get anonymous volumes from the VOLUME lines of their images, and cannot have snapshots. */
static void plan_directory(const struct data_planner *p, const struct data_item *item,
                           struct mount_spec *m)
{
    bool exists = item->kind != DATA_ITEM_CACHE && is_in_production(p, item);
    const struct volume *source = exists ? volumes_directory_of(p->volumes, p->serving) : NULL;
    bool has_replicas = item->kind == DATA_ITEM_REPLICA_DIRECTORY;

    if (source && volume_is_pooled(source)) {
        m->kind = MOUNT_KIND_VOLUME;
        m->volume = name_clone(p->op, source->name, item->source);
        add_clone(p->op, source, m->volume, item->source);
    } else if (!exists || p->is_migration ||
               (has_replicas && bytes_starts(item->source, bytes_str("anon.")))) {
        note_omission(p, item);
    } else {
        operation_fail(p->op, BYTES_FMT " of " BYTES_FMT " has no snapshots to clone: %s",
                       BYTES_ARG(item->target), BYTES_ARG(p->from->stack.service),
                       has_replicas ? "each replica has data of its own" : ADD_SNAPSHOTS);
    }
}

void rehearsal_data_plan(struct operation *op, struct service_spec *copy,
                         const struct service_spec *from, bool is_migration)
{
    const struct catalog *c = &op->control->context.catalog;
    const struct service *s = catalog_find_current(c, from->name);
    struct data_planner p = {op, &c->volumes, from, s ? serving_spec(c, s) : NULL, is_migration};
    struct mount_spec *mounts = arena_array(op->mem, from->container.mounts_n, sizeof(*mounts));

    for (uint32_t k = 0; k < from->container.mounts_n; k++) {
        mounts[k] = from->container.mounts[k];
        mounts[k].read_only |= mounts[k].kind == MOUNT_KIND_HOST; /* the time zone may lack :ro */
    }
    copy->container.mounts = mounts;
    SERVICE_DATA_FOREACH (item, from, DATA_ALL) {
        struct mount_spec *m = &mounts[item.mount - from->container.mounts];

        if (m->kind == MOUNT_KIND_VOLUME)
            plan_volume(&p, &item, m);
        else if (m->kind == MOUNT_KIND_SLOT)
            plan_directory(&p, &item, m);
        else
            note_omission(&p, &item);
    }
}
