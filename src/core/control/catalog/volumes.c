#include "core/control/catalog/volumes.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/catalog.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"
#include "core/wire/gen/batch.h"
#include "core/wire/mount_traits.h"

#include <string.h>

void volumes_deinit(struct volumes *all)
{
    arena_deinit(&all->mem);
}

static bool is_used_directory(const struct volume *v)
{
    return v->state != VOLUME_STATE_REMOVING && volume_directory_is_current(v->name);
}

static void index_directories(struct volumes *all)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < all->count; k++)
        n += is_used_directory(&all->items[k]);
    struct mount_spec *mounts = arena_array(&all->mem, n + 1, sizeof(*mounts));

    all->directories = mounts;
    for (uint32_t k = 0; k < all->count; k++) {
        if (is_used_directory(&all->items[k]))
            mounts[all->directories_n++] =
                (struct mount_spec){.kind = MOUNT_KIND_VOLUME, .volume = all->items[k].name};
    }
}

bool volumes_load(struct volumes *all, const struct state *state)
{
    const struct row *row = state_get(state, TABLE_ID_DECISION, bytes_str(VOLUMES_KEY));
    struct decision_row decision;
    struct arena mem = {0};
    struct wire_error err;

    if (!row || decision_row_decode(&decision, arena_bytes(&mem, row->value), &mem, &err) != 0) {
        arena_deinit(&mem);
        return false;
    }
    volumes_deinit(all);
    *all = (struct volumes){.sequence = decision.number,
                            .items = decision.volumes,
                            .count = decision.volumes_n,
                            .mem = mem};
    for (uint32_t k = 0; k < all->count; k++)
        all->pooled_n += volume_is_pooled(&all->items[k]) || volume_is_converting(&all->items[k]);
    index_directories(all);
    return true;
}

const struct volume *volumes_find(const struct volumes *all, struct bytes name)
{
    for (uint32_t k = 0; k < all->count; k++) {
        if (all->items[k].state != VOLUME_STATE_REMOVING && bytes_equal(all->items[k].name, name))
            return &all->items[k];
    }
    return NULL;
}

const struct volume *volumes_get(const struct volumes *all, const struct ulid *id)
{
    for (uint32_t k = 0; k < all->count; k++) {
        if (ulid_equal(&all->items[k].id, id))
            return &all->items[k];
    }
    return NULL;
}

struct bytes stored_row_make_key(const struct ulid *node, struct bytes what, struct arena *mem)
{
    uint8_t *key = arena_alloc(mem, sizeof(node->b) + what.len);

    memcpy(key, node->b, sizeof(node->b));
    if (what.len)
        memcpy(key + sizeof(node->b), what.data, what.len);
    return bytes_of(key, sizeof(node->b) + what.len);
}

bool volume_has_leftover_on(const struct volume *v, const struct ulid *node)
{
    for (uint32_t k = 0; k < v->leftovers_n; k++) {
        if (ulid_equal(&v->leftovers[k], node))
            return true;
    }
    return false;
}

const struct mount_spec *volumes_next_mount(const struct service_spec *spec,
                                            const struct mount_spec *after)
{
    if (!spec || !spec->container.mounts_n)
        return NULL;
    const struct mount_spec *end = spec->container.mounts + spec->container.mounts_n;

    for (const struct mount_spec *m = after ? after + 1 : spec->container.mounts; m < end; m++) {
        if (m->kind == MOUNT_KIND_VOLUME)
            return m;
    }
    return NULL;
}

static bool is_directory_of(const struct service_spec *spec, struct bytes name)
{
    return spec && volume_directory_is_current(name) &&
           bytes_equal(volume_directory_service(name), spec_data_dir(spec));
}

static const struct mount_spec *directory_mount(const struct volumes *all,
                                                const struct service_spec *spec)
{
    for (uint32_t k = 0; k < all->directories_n; k++) {
        if (is_directory_of(spec, all->directories[k].volume))
            return &all->directories[k];
    }
    return NULL;
}

const struct mount_spec *volumes_next_use(const struct volumes *all,
                                          const struct service_spec *spec,
                                          const struct mount_spec *after)
{
    const struct mount_spec *directory = after ? NULL : directory_mount(all, spec);

    if (directory)
        return directory;
    return volumes_next_mount(spec, after && !volume_is_directory(after->volume) ? after : NULL);
}

bool spec_pools_directory(const struct service_spec *spec)
{
    return spec && spec->copies && service_data_has_directory(spec);
}

struct bytes volume_directory_name(struct bytes dir, struct arena *mem)
{
    return bytes_str(arena_printf(mem, BYTES_FMT "/" VOLUME_DIRECTORY_SLOT, BYTES_ARG(dir)));
}

const struct volume *volumes_directory_of(const struct volumes *all,
                                          const struct service_spec *spec)
{
    const struct mount_spec *m = directory_mount(all, spec);

    return m ? volumes_find(all, m->volume) : NULL;
}

bool spec_mounts_volume(const struct service_spec *spec, struct bytes name)
{
    if (is_directory_of(spec, name))
        return true;
    VOLUME_MOUNTS_FOREACH (m, spec) {
        if (bytes_equal(m->volume, name))
            return true;
    }
    return false;
}

static void add_name(struct volume_group *group, struct bytes name)
{
    for (uint32_t k = 0; k < group->names_n; k++) {
        if (bytes_equal(group->names[k], name))
            return;
    }
    group->names[group->names_n++] = name;
}

static bool is_in_or_joining_set(const struct volume *v, const struct ulid *set)
{
    return !ulid_is_zero(set) && ((volume_is_pooled(v) && ulid_equal(&v->pool.set, set)) ||
                                  (volume_is_converting(v) && ulid_equal(&v->next_set, set)));
}

/* Includes the volumes that are about to join the set, so that it does not move meanwhile. */
static void add_copy_set(struct volume_group *group, const struct volumes *all, struct bytes name)
{
    const struct volume *v = all->pooled_n ? volumes_find(all, name) : NULL;

    for (uint32_t k = 0; v && k < all->count; k++) {
        if (is_in_or_joining_set(&all->items[k], &v->pool.set) ||
            is_in_or_joining_set(&all->items[k], &v->next_set))
            add_name(group, all->items[k].name);
    }
}

struct user {
    const struct service *service;
    const struct service_spec *spec;
    bool in_group;
};

/* Adds the volumes of the services that `data.together` ties to this one. */
static void add_together(struct volume_group *group, const struct volumes *all,
                         const struct service_spec *spec, const struct user *users,
                         uint32_t users_n)
{
    for (uint32_t k = 0; spec->copies && spec->copies->together && k < users_n; k++) {
        if (!specs_keep_data_together(spec, users[k].spec))
            continue;
        VOLUME_USES_FOREACH (m, all, users[k].spec)
            add_name(group, m->volume);
    }
}

/* A breadth-first search, with group.names as the queue. */
struct volume_group volumes_group(const struct catalog *c, struct bytes name, struct arena *mem)
{
    struct user *users = arena_array(mem, 2 * (size_t)c->with_row_n + 1, sizeof(*users));
    uint32_t users_n = 0, mounts_n = 1 + c->volumes.pooled_n;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (!service_has_spec(s) || s->row.desired == DESIRED_REMOVED)
            continue;
        const struct service_spec *specs[] = {target_spec(c, s), startable_spec(c, s)};

        for (size_t k = 0; k < (specs[0] == specs[1] ? 1u : 2u); k++) {
            if (!spec_uses_volumes(&c->volumes, specs[k]))
                continue;
            users[users_n++] = (struct user){s, specs[k], false};
            mounts_n += specs[k]->container.mounts_n + 1;
        }
    }
    struct volume_group group = {.services =
                                     arena_array(mem, users_n + 1, sizeof(const struct service *)),
                                 .names = arena_array(mem, mounts_n, sizeof(struct bytes))};

    add_name(&group, name);
    for (uint32_t next = 0; next < group.names_n; next++) {
        add_copy_set(&group, &c->volumes, group.names[next]);
        for (struct user *u = users; u < users + users_n; u++) {
            if (u->in_group || !spec_mounts_volume(u->spec, group.names[next]))
                continue;
            u->in_group = true;
            VOLUME_USES_FOREACH (m, &c->volumes, u->spec)
                add_name(&group, m->volume);
            add_together(&group, &c->volumes, u->spec, users, users_n);
        }
    }
    for (const struct user *u = users; u < users + users_n; u++) {
        if (u->in_group &&
            (!group.services_n || group.services[group.services_n - 1] != u->service))
            group.services[group.services_n++] = u->service;
    }
    return group;
}

/* Returns a mount of the specification's group, or NULL. A data directory has none until it has become a volume. */
static const struct mount_spec *find_group_mount(const struct catalog *c,
                                                 const struct service_spec *spec)
{
    const struct service *s;

    if (!spec || !spec->copies || !spec->copies->together || spec_has_volumes(spec))
        return volumes_next_mount(spec, NULL);
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *other =
            s->has_copies && service_exists(c, s) ? target_spec(c, s) : NULL;

        if (specs_keep_data_together(spec, other) && spec_uses_volumes(&c->volumes, other))
            return volumes_next_use(&c->volumes, other, NULL);
    }
    return NULL;
}

const struct volume *volumes_find_pinning(const struct catalog *c, const struct service_spec *spec)
{
    const struct volume *found = NULL;
    struct arena mem = {0};

    VOLUME_USES_FOREACH (m, &c->volumes, spec) {
        if (!found)
            found = volumes_find(&c->volumes, m->volume);
    }
    const struct mount_spec *tied = found || !c->volumes.count ? NULL : find_group_mount(c, spec);

    if (!tied)
        return found;
    struct volume_group group = volumes_group(c, tied->volume, &mem);

    for (uint32_t k = 0; !found && k < group.names_n; k++)
        found = volumes_find(&c->volumes, group.names[k]);
    arena_deinit(&mem);
    return found;
}

/* The volumes of a group are converted together, so all of them wait for the next attempt. */
static bool has_conversion_failed(const struct catalog *c, const struct volume *v)
{
    struct arena mem = {0};
    struct volume_group group = volumes_group(c, v->name, &mem);
    bool failed = v->conversion_failed;

    for (uint32_t k = 0; k < group.names_n; k++) {
        const struct volume *other = volumes_find(&c->volumes, group.names[k]);

        failed |= other && other->conversion_failed;
    }
    arena_deinit(&mem);
    return failed;
}

static bool is_replicated(const struct catalog *c, const struct service_spec *spec,
                          const struct volume *v)
{
    const struct service *s = c->with_copies_n ? catalog_find(c, spec->name) : NULL;
    struct arena mem = {0};
    struct realm realm;

    if (!s || !s->replicated)
        return false;
    struct volume_group group = volumes_group(c, v->name, &mem);
    bool found = replicas_find_group_realm(c, &group, &realm, &mem);

    arena_deinit(&mem);
    return found;
}

bool volume_awaits_pool(const struct catalog *c, const struct service_spec *spec,
                        const struct volume *v)
{
    return !volume_is_pooled(v) && !volume_is_moving(v) &&
           (spec->copies || is_replicated(c, spec, v)) && !has_conversion_failed(c, v);
}

bool mounts_write_same_data(const struct mount_spec *a, const struct mount_spec *b)
{
    if (a->read_only || b->read_only || a->kind != b->kind)
        return false;
    return a->kind == MOUNT_KIND_VOLUME ? bytes_equal(a->volume, b->volume)
                                        : mount_writes_to_host(a) && bytes_equal(a->host, b->host);
}

bool containers_write_same_data(const struct container_spec *a, const struct container_spec *b)
{
    for (uint32_t k = 0; k < a->mounts_n; k++) {
        for (uint32_t j = 0; j < b->mounts_n; j++) {
            if (mounts_write_same_data(&a->mounts[k], &b->mounts[j]))
                return true;
        }
    }
    return false;
}
