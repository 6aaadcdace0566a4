#include "core/control/catalog/tied_volumes.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/snapshot_rows.h"

static const char *append_name(const char *list, struct bytes name, struct arena *mem)
{
    return arena_printf(mem, "%s%s" BYTES_FMT, list, *list ? ", " : "", BYTES_ARG(name));
}

bool tied_volumes_are_together(const struct catalog *c, const struct volume *v, struct arena *mem)
{
    struct volume_group group = volumes_group(c, v->name, mem);

    for (uint32_t k = 0; k < group.services_n; k++) {
        const struct copies_spec *copies = target_spec(c, group.services[k])->copies;

        if (copies && copies->together)
            return true;
    }
    return false;
}

/* ---- retained data ---- */

static struct bytes parent_of(struct bytes path)
{
    while (path.len && path.data[path.len - 1] != '/')
        path.len--;
    return path;
}

/* A generation, an older snapshot and what one restore has replaced are each a directory of volumes. */
const struct retained_item *tied_volumes_find_retained(const struct catalog *c,
                                                       const struct retained_item *item,
                                                       const struct volume *v, struct arena *mem)
{
    const struct retained_item *all;

    if (item->data.reason == RETAINED_REASON_SUPERSEDED)
        return NULL;
    for (uint32_t k = 0, n = inventory_list_retained(&all, c, mem); k < n; k++) {
        if (ulid_equal(&all[k].node, &item->node) && ulid_equal(&all[k].data.origin.id, &v->id) &&
            bytes_equal(parent_of(all[k].data.path), parent_of(item->data.path)))
            return &all[k];
    }
    return NULL;
}

/* ---- snapshots ---- */

static bool is_in_snapshot(const struct catalog *c, const struct volume *v,
                           const struct ulid *snapshot, struct arena *mem)
{
    const struct snapshot_location *all;

    for (uint32_t k = 0, n = snapshots_of_volume(&all, c->state, &v->id, mem); k < n; k++) {
        if (ulid_equal(&all[k].snapshot->id, snapshot))
            return true;
    }
    return false;
}

const char *tied_volumes_describe_snapshot(const struct catalog *c, const struct volume *v,
                                           const struct ulid *snapshot, struct arena *mem)
{
    struct volume_group group = volumes_group(c, v->name, mem);
    const char *restored = "", *left = "", *services = "";

    if (group.names_n < 2 && group.services_n < 2)
        return "";
    for (uint32_t k = 0; k < group.names_n; k++) {
        const struct volume *tied = volumes_find(&c->volumes, group.names[k]);

        if (tied && copy_set_has(v, tied) && is_in_snapshot(c, tied, snapshot, mem))
            restored = append_name(restored, tied->name, mem);
        else if (tied)
            left = append_name(left, tied->name, mem);
    }
    for (uint32_t k = 0; k < group.services_n; k++) {
        if (service_is_active(c, group.services[k]))
            services = append_name(services, group.services[k]->row.name, mem);
    }
    if (*left)
        left = arena_printf(mem, "does not restore %s (tied after the snapshot), but ", left);
    return arena_printf(mem, "%srestores %s%s%s", left, restored, *services ? " and restarts " : "",
                        services);
}

/* ---- backups ---- */

static bool writes_volume(const struct catalog *c, const struct service *s, struct bytes name)
{
    VOLUME_USES_FOREACH (m, &c->volumes, serving_spec(c, s)) {
        if (!m->read_only && bytes_equal(m->volume, name))
            return true;
    }
    return false;
}

static const char *describe_remedy(const struct catalog *c, const struct volume_group *group,
                                   struct bytes name, struct arena *mem)
{
    for (uint32_t k = 0; k < group->services_n; k++) {
        const struct service *s = group->services[k];

        if (s->has_backup && writes_volume(c, s, name))
            return arena_printf(mem, BYTES_FMT " (`kith restore " BYTES_FMT "` restores it)",
                                BYTES_ARG(name), BYTES_ARG(s->row.name));
    }
    return arena_printf(mem, BYTES_FMT " (it has no backups)", BYTES_ARG(name));
}

const char *tied_volumes_describe_backup(const struct catalog *c, const struct service *s,
                                         struct arena *mem)
{
    const struct volume *v = volumes_find_pinning(c, serving_spec(c, s));
    const char *left = "";

    if (!v || !tied_volumes_are_together(c, v, mem))
        return "";
    struct volume_group group = volumes_group(c, v->name, mem);

    for (uint32_t k = 0; k < group.names_n; k++) {
        if (!writes_volume(c, s, group.names[k]))
            left =
                append_name(left, bytes_str(describe_remedy(c, &group, group.names[k], mem)), mem);
    }
    if (!*left)
        return "";
    return arena_printf(mem,
                        "tied volumes may not match afterwards, because each service is backed up "
                        "at its own time. The backups of " BYTES_FMT " lack %s",
                        BYTES_ARG(s->row.name), left);
}
