#include "core/control/host/volume_mounts.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/restore_holds.h"
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/catalog/tags.h"
#include "core/control/common/context.h"
#include "core/control/host/data_faults.h"
#include "core/control/host/fencing.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/sync_start.h"
#include "core/control/host/volume_limit.h"
#include "core/control/placement/slot_data.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/start_order.h"
#include "lib/base/plant.h"

#include <string.h>

static bool has_blob(const struct context *c, const struct turn *t, struct bytes digest)
{
    struct arena mem = {0};
    bool has =
        state_get(t->state, TABLE_ID_STORED, stored_row_make_key(&c->self, digest, &mem)) != NULL;

    arena_deinit(&mem);
    return has;
}

static const struct mount_spec *find_missing_content(const struct context *c, const struct turn *t,
                                                     const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
        const struct mount_spec *m = &spec->container.mounts[k];

        if (m->kind == MOUNT_KIND_CONTENT && !has_blob(c, t, m->content))
            return m;
    }
    return NULL;
}

bool volume_mounts_in_use(const struct local_instances *locals, struct bytes name)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->phase != PHASE_IDLE && spec_mounts_volume(i->spec, name))
            return true;
    }
    return false;
}

/* Whether a volume that is part of `move` is used by a job run in progress, or by a stack whose migration runs. */
static bool has_unfinished_run(const struct local_instances *locals, const struct context *c,
                               const struct ulid *move)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        VOLUME_USES_FOREACH (m, &c->catalog.volumes, i->phase != PHASE_IDLE ? i->spec : NULL) {
            const struct volume *v = volumes_find(&c->catalog.volumes, m->volume);

            if (v && ulid_equal(&v->move, move) &&
                (i->scheduled_run_ms || start_order_is_migrating(&c->catalog, i->spec->stack.name)))
                return true;
        }
    }
    return false;
}

/* Whether a move of the volume forbids the instance to run now. Job runs and migrations finish first. */
static bool is_blocked_by_move(const struct local_instances *locals, const struct context *c,
                               const struct local_instance *i, const struct volume *v)
{
    if (v->state != VOLUME_STATE_STOPPING)
        return v->state == VOLUME_STATE_STOPPED;
    return v->urgent || (i->scheduled_run_ms && i->phase == PHASE_IDLE) ||
           !has_unfinished_run(locals, c, &v->move);
}

bool volume_mounts_are_locked(const struct context *c, const struct data_lock *lock,
                              const struct local_instance *i)
{
    if (lock->has_directory && ulid_equal(&i->service, &lock->service) &&
        slot_compare(&i->slot, &lock->slot) == 0)
        return true;
    VOLUME_USES_FOREACH (m, &c->catalog.volumes,
                         lock->mode != DATA_LOCK_NONE || lock->volumes_n ? i->spec : NULL) {
        const struct volume *v = volumes_find(&c->catalog.volumes, m->volume);

        if (v && volume_is_pooled(v) && ulid_equal(&v->pool.set, &lock->copy_set))
            return true;
        for (uint32_t k = 0; v && k < lock->volumes_n; k++) {
            if (ulid_equal(&v->id, &lock->volumes[k]) &&
                (!m->read_only || lock->mode == DATA_LOCK_REPLACE))
                return true;
        }
    }
    return false;
}

void volume_mounts_unlock(struct local_instances *locals, struct context *c, const struct turn *t)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (c->data_lock.mode != DATA_LOCK_REPLACE ||
            !volume_mounts_are_locked(c, &c->data_lock, i))
            continue;
        i->retry_us = t->now_us;
        if (i->state == INSTANCE_STATE_FAILED && !i->scheduled_run_ms)
            i->state = INSTANCE_STATE_STOPPED;
    }
    c->data_lock = (struct data_lock){0};
    c->dirty = true;
}

/* Whether the service's data directory is a removed volume that this host has yet to delete. */
static bool is_dir_being_removed(const struct context *c, const struct service_spec *spec)
{
    const struct volumes *all = &c->catalog.volumes;

    for (uint32_t k = 0; k < all->count; k++) {
        const struct volume *v = &all->items[k];

        if (v->state == VOLUME_STATE_REMOVING && volume_is_directory(v->name) &&
            spec_mounts_volume(spec, v->name) && volume_has_leftover_on(v, &c->self))
            return true;
    }
    return false;
}

const char *volume_mounts_stop_reason(const struct local_instances *locals, const struct context *c,
                                      const struct turn *t, const struct local_instance *i)
{
    if (c->data_lock.mode == DATA_LOCK_REPLACE && volume_mounts_are_locked(c, &c->data_lock, i))
        return "its data is being restored";
    if (is_dir_being_removed(c, i->spec))
        return "its data directory was removed";
    if (stack_holds_stop_reason(&c->catalog, i->spec))
        return stack_holds_stop_reason(&c->catalog, i->spec);
    if (volume_limit_is_exceeded(c, i))
        return "its volume has exceeded its size limit";
    VOLUME_USES_FOREACH (m, &c->catalog.volumes, i->spec) {
        const struct volume *v = volumes_find(&c->catalog.volumes, m->volume);

        if (!v)
            return "its volume was removed";
        if (!ulid_equal(&v->home, &c->self))
            return "its volume is on another host";
        if (is_blocked_by_move(locals, c, i, v))
            return "its volume moves to another host";
        if (v->state == VOLUME_STATE_SWITCHING)
            return "its volume moves into or out of the pool";
        if (fencing_has_lost_realm(c, i))
            return "another cluster takes over";
        if (fencing_must_stop(c, t, i, v))
            return "its host's lease has expired: a majority of the voters must renew it";
    }
    return NULL;
}

/* Whether a removed volume of this name is still here. Its deletion waits until no instance uses the name. */
static bool awaits_old_volume_removal(const struct context *c, struct bytes name)
{
    const struct volumes *all = &c->catalog.volumes;

    for (uint32_t k = 0; k < all->count; k++) {
        const struct volume *v = &all->items[k];

        if (v->state == VOLUME_STATE_REMOVING && ulid_equal(&v->home, &c->self) &&
            volume_has_leftover_on(v, &c->self) && bytes_equal(v->name, name))
            return true;
    }
    return false;
}

static bool is_usable(const struct context *c, const struct volume *v)
{
    return v && ulid_equal(&v->home, &c->self) && !awaits_old_volume_removal(c, v->name) &&
           (v->state == VOLUME_STATE_READY || v->state == VOLUME_STATE_COPYING ||
            v->state == VOLUME_STATE_STARTING || v->state == VOLUME_STATE_CONVERTING);
}

/* Returns why the start must wait for the pool, or NULL. A volume is converted before the start, because a database
 * that is stopped while it initialises may never start again. */
static const char *pool_wait_reason(const struct context *c, const struct turn *t,
                                    const struct local_instance *i, const struct volume *v)
{
    if (volume_awaits_pool(&c->catalog, i->spec, v))
        return " to move into the pool";
    return fencing_wait_reason(c, t, i, v);
}

bool volume_mounts_are_ready(const struct context *c, const struct turn *t,
                             const struct service_spec *spec)
{
    VOLUME_USES_FOREACH (m, &c->catalog.volumes, spec) {
        if (!is_usable(c, volumes_find(&c->catalog.volumes, m->volume)))
            return false;
    }
    return !find_missing_content(c, t, spec);
}

bool volume_mounts_are_elsewhere(const struct context *c, const struct service_spec *spec)
{
    const struct volume *v = volumes_find_pinning(&c->catalog, spec);

    return v && v->state == VOLUME_STATE_READY && !ulid_equal(&v->home, &c->self) &&
           node_is_alive(&c->catalog, &v->home) &&
           tags_allow_service(members_get(c->catalog.members, &v->home), spec);
}

/* Whether the slot's own data is here. That data must first follow the volumes (slot_handover.h). */
static bool has_slot_data(const struct context *c, const struct local_instance *i)
{
    const struct placement *p = local_own_placement(c, i);
    struct data_location data = slot_data_locate(&c->catalog, p);

    return p && !i->scheduled_run_ms && slot_data_follows_slot(&c->catalog, i->spec, p) &&
           ulid_equal(&data.node, &c->self);
}

static void set_wait_reason(const struct context *c, struct local_instance *i,
                            const struct mount_spec *m, const struct volume *v)
{
    if (!v && m->must_exist)
        local_instance_set_reason(i,
                                  "waits for the volume " BYTES_FMT
                                  ", which does not exist: `kith volume create` makes it",
                                  BYTES_ARG(m->volume));
    else if (!v)
        local_instance_set_reason(
            i, "waits until a majority of the voters has created the volume " BYTES_FMT,
            BYTES_ARG(m->volume));
    else
        local_instance_set_reason(
            i, "waits for the volume " BYTES_FMT ", which is %s on " BYTES_FMT "%s" BYTES_FMT,
            BYTES_ARG(m->volume), volume_state_name(v->state),
            BYTES_ARG(node_display_name(&c->catalog, &v->home)), v->note.len ? ": " : "",
            BYTES_ARG(v->note));
}

static bool awaits_snapshot(struct context *c, struct turn *t, struct local_instance *i)
{
    const struct volume *v = snapshot_volume_of(&c->catalog, i->spec);
    const struct service *s = catalog_get(&c->catalog, &i->service);
    struct arena mem = {0};
    const char *why = v && s ? snapshot_wait_reason(t->state, v, s, &mem) : NULL;

    if (why) {
        local_instance_set_reason(i, "waits for the volume " BYTES_FMT "%s", BYTES_ARG(v->name),
                                  why);
        local_instance_publish(c, t, i);
    }
    arena_deinit(&mem);
    return why != NULL;
}

static bool awaits_hold(struct context *c, struct turn *t, struct local_instance *i)
{
    struct arena mem = {0};
    const char *why = restore_holds_wait_reason(&c->catalog, i->spec, &i->slot, &mem);

    if (!why)
        why = stack_holds_wait_reason(t->state, i->spec);
    if (why) {
        local_instance_set_reason(i, "%s", why);
        local_instance_publish(c, t, i);
    }
    arena_deinit(&mem);
    return why != NULL;
}

/* New data is created in the pool, for the reason given at pool_wait_reason(). Existing data is converted while the
 * instance runs. */
static bool awaits_directory(struct context *c, struct turn *t, struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    bool needs_volume = (spec_pools_directory(i->spec) ||
                         (s && s->replicated && replicas_pools_directory(&c->catalog, s))) &&
                        slot_number(&i->slot) == 0 &&
                        !volumes_directory_of(&c->catalog.volumes, i->spec);
    struct data_location data =
        slot_data_locate(&c->catalog, needs_volume ? local_own_placement(c, i) : NULL);

    if (is_dir_being_removed(c, i->spec))
        local_instance_set_reason(i, "waits until its previous data directory is deleted");
    else if (needs_volume && ulid_is_zero(&data.node))
        local_instance_set_reason(
            i, "waits until a majority of the voters has made its data directory a volume");
    else
        return false;
    local_instance_publish(c, t, i);
    return true;
}

static bool awaits_takeover(struct context *c, struct turn *t, struct local_instance *i)
{
    if (!replicas_awaits_data(&c->catalog, catalog_get(&c->catalog, &i->service)))
        return false;
    local_instance_set_reason(i, "waits for its data from the other cluster");
    local_instance_publish(c, t, i);
    return true;
}

/* An orphan that still serves is removed once the migrations have completed, which is when its successor is due. */
static bool is_outgoing(const struct context *c, const struct turn *t,
                        const struct local_instance *other, const struct local_instance *incoming)
{
    const struct service *s = catalog_get(&c->catalog, &other->service);

    return !s ||
           (s->has_row ? s->row.desired == DESIRED_REMOVED || service_is_alias(&c->catalog, s)
                       : !s->undecodable) ||
           release_separates(t->state, other->spec, incoming->spec->name, &incoming->spec_id) ||
           release_is_stray(&c->catalog, t->state, s) !=
               release_is_stray(&c->catalog, t->state,
                                catalog_get(&c->catalog, &incoming->service));
}

/* A renamed database is a new service, which must not open the data before the removed one has shut down. */
static bool awaits_removed_writer(const struct local_instances *locals, struct context *c,
                                  struct turn *t, struct local_instance *i)
{
    struct local_instance *other;

    if (!i->spec->container.mounts_n)
        return false;
    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        if (other->phase == PHASE_IDLE || !other->spec ||
            !containers_write_same_data(&i->spec->container, &other->spec->container) ||
            !is_outgoing(c, t, other, i) || PLANTED(PLANT_WRITERS_OVERLAP))
            continue;
        local_instance_set_waits(i, &other->spec->name, 1);
        local_instance_set_reason(
            i, "waits until " BYTES_FMT ", which writes the same data, has exited",
            BYTES_ARG(other->spec->name));
        local_instance_publish(c, t, i);
        return true;
    }
    return false;
}

bool volume_mounts_must_wait(struct local_instances *locals, struct context *c, struct turn *t,
                             struct local_instance *i)
{
    const struct volume *pinning_volume = volumes_find_pinning(&c->catalog, i->spec);
    const struct mount_spec *content = find_missing_content(c, t, i->spec);
    struct data_location data;

    if (awaits_takeover(c, t, i))
        return true;
    if (i->spec->data == DATA_KIND_PERSISTENT &&
        slot_data_find_left_behind(&c->catalog, local_own_placement(c, i), &data) &&
        !ulid_equal(&data.node, &c->self)) {
        local_instance_set_reason(i, "its data is on " BYTES_FMT,
                                  BYTES_ARG(node_display_name(&c->catalog, &data.node)));
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
        return true;
    }
    if (pinning_volume && !ulid_equal(&pinning_volume->home, &c->self) && !has_slot_data(c, i)) {
        local_instance_set_reason(i, "the volume " BYTES_FMT " is on " BYTES_FMT,
                                  BYTES_ARG(pinning_volume->name),
                                  BYTES_ARG(node_display_name(&c->catalog, &pinning_volume->home)));
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
        return true;
    }
    if (volume_mounts_are_locked(c, &c->data_lock, i)) {
        local_instance_set_reason(i, "waits for a backup or a restore of its data");
        local_instance_publish(c, t, i);
        return true;
    }
    if (data_faults_must_wait(c, t, i))
        return true;
    VOLUME_USES_FOREACH (m, &c->catalog.volumes, i->spec) {
        const struct volume *v = volumes_find(&c->catalog.volumes, m->volume);
        bool move_deferred = v && ulid_equal(&v->home, &c->self) &&
                             v->state == VOLUME_STATE_STOPPING &&
                             !is_blocked_by_move(locals, c, i, v);
        const char *pool_reason =
            move_deferred || is_usable(c, v) ? pool_wait_reason(c, t, i, v) : NULL;

        if (pool_reason)
            local_instance_set_reason(i, "waits for the volume " BYTES_FMT "%s",
                                      BYTES_ARG(m->volume), pool_reason);
        else if (move_deferred || is_usable(c, v))
            continue;
        else
            set_wait_reason(c, i, m, v);
        local_instance_publish(c, t, i);
        return true;
    }
    if (content) {
        local_instance_set_reason(i,
                                  "waits for the files of " BYTES_FMT
                                  " from another host; if none has them, deploy again",
                                  BYTES_ARG(content->target));
        local_instance_publish(c, t, i);
    }
    return content != NULL || awaits_removed_writer(locals, c, t, i) || awaits_directory(c, t, i) ||
           awaits_hold(c, t, i) || awaits_snapshot(c, t, i) || volume_limit_must_wait(c, t, i) ||
           sync_start_must_wait(c, t, i);
}

static bool stands_in_for_tmpfs(struct bytes name)
{
    size_t len = strlen(VOLUME_TMPFS_SUFFIX);

    return name.len > len &&
           bytes_equal_str(bytes_of(name.data + name.len - len, len), VOLUME_TMPFS_SUFFIX);
}

void volume_mounts_resolve(const struct context *c, struct container_spec *container,
                           struct arena *mem)
{
    struct mount_spec *mounts = arena_array(mem, container->mounts_n, sizeof(*mounts));

    for (uint32_t k = 0; k < container->mounts_n; k++) {
        mounts[k] = container->mounts[k];
        if (mounts[k].kind != MOUNT_KIND_VOLUME)
            continue;
        const struct volume *v = volumes_find(&c->catalog.volumes, mounts[k].volume);

        if (stands_in_for_tmpfs(mounts[k].volume) && !mounts[k].read_only)
            mounts[k].mode = 0777; /* every user can write to a tmpfs */
        mounts[k].volume = v ? arena_bytes(mem, bytes_str(ulid_text(&v->id).s)) : (struct bytes){0};
    }
    container->mounts = mounts;
}
