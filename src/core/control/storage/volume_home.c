#include "core/control/storage/volume_home.h"

#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/restore_drill.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/transition.h"
#include "core/control/catalog/volume_sizes.h"
#include "core/control/host/disk_limit.h"
#include "core/control/host/disk_pressure.h"
#include "core/control/host/fencing.h"
#include "core/control/host/volume_limit.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/stacks/stack_rows.h"
#include "core/control/storage/blobs.h"
#include "core/control/storage/drill_volumes.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/stored_rows.h"
#include "core/control/storage/volume_clone.h"
#include "lib/base/emptied.h"
#include "lib/base/rehearsal_names.h"

/* The task key for tasks that are not part of a move. */
static const struct ulid no_move;

/* ---- adding new volumes to the table ---- */

static void add_missing_volumes(struct volume_ctx *w, const struct service_spec *spec,
                                const struct ulid *home)
{
    VOLUME_MOUNTS_FOREACH (m, spec) {
        if (m->must_exist || volumes_find(w->draft.base, m->volume))
            continue;
        struct volume v = {.id = turn_ulid(w->turn),
                           .name = m->volume,
                           .stack = spec->stack.name,
                           .service = spec->stack.name.len ? bytes_str("") : spec->name,
                           .home = *home,
                           .seed = m->seed};

        (void)drill_volumes_find_origin(w, v.name, &v.home, &v.origin);
        (void)volume_draft_add(&w->draft, &v);
    }
}

/* Returns false if the group is moving, so that no volume can be added now. */
static bool find_home(struct volume_ctx *w, const struct volume_group *group, struct ulid *ret)
{
    const struct ulid *self = &w->context->self;

    for (uint32_t k = 0; k < group->names_n; k++) {
        const struct volume *v = volumes_find(w->draft.base, group->names[k]);

        if (v) {
            *ret = v->home;
            return !volume_is_moving(v);
        }
        if (drill_volumes_find_origin(w, group->names[k], ret, &(struct volume_origin){0}))
            return true;
    }
    if (!volume_ctx_find_unplaceable(w, group, self) ||
        !volume_ctx_choose_host(w, group, self, ret))
        *ret = *self;
    return true;
}

static void claim_volumes(struct volume_ctx *w, const struct service_spec *spec)
{
    const struct catalog *c = &w->context->catalog;
    const struct mount_spec *missing = volumes_next_mount(spec, NULL);
    struct ulid home;

    while (missing && (missing->must_exist || volumes_find(w->draft.base, missing->volume)))
        missing = volumes_next_mount(spec, missing);
    if (!missing)
        return;
    struct volume_group group = volumes_group(c, missing->volume, &w->draft.mem);

    if (!find_home(w, &group, &home))
        return;
    for (uint32_t k = 0; k < group.services_n; k++)
        add_missing_volumes(w, target_spec(c, group.services[k]), &home);
    add_missing_volumes(w, spec, &home);
    volume_draft_close(&w->draft);
}

static void prepare_storage(struct volume_ctx *w, const struct service_spec *spec)
{
    (void)blobs_ensure_all(w->blobs, w->context, w->turn, spec);
    claim_volumes(w, spec);
}

/* A new volume pins the service to its host. During a migration, that would keep the running version from failing
 * over. */
static void prepare_next_version(struct volume_ctx *w, const struct service *s)
{
    const struct service_spec *spec = target_spec(&w->context->catalog, s);

    (void)blobs_ensure_all(w->blobs, w->context, w->turn, spec);
    if (!service_is_held(s))
        claim_volumes(w, spec);
}

/* Also prepares the version that will replace a running instance, because that instance keeps running until the new
 * version can start. */
static void prepare_instances(struct volume_ctx *w)
{
    const struct catalog *c = &w->context->catalog;
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(w->instances))
    {
        bool is_pending = i->phase == PHASE_IDLE && i->state == INSTANCE_STATE_PENDING;
        const struct service *s = catalog_get(c, &i->service);

        if (!s || !service_is_active(c, s) || (!is_pending && i->phase != PHASE_UP))
            continue;
        if (!ulid_equal(&i->spec_id, &s->row.spec))
            prepare_next_version(w, s);
        if (is_pending && !replicas_awaits_data(c, s))
            prepare_storage(w, i->spec);
    }
}

/* ---- the volume's directory ---- */

/* The voters may decide on a volume only after a cancelled drill or rehearsal has removed all those that it saw. Such a
 * volume has no data yet. If its service merely has not arrived here, the host of that service proposes it again. */
static bool is_abandoned_scratch(struct volume_ctx *w, const struct volume *v)
{
    return (rehearsal_name_matches(v->stack) ||
            ((v->stack.len || v->service.len) &&
             restore_drill_is_scratch_volume(v->name, &w->draft.mem))) &&
           !volume_ctx_find_service(w, v);
}

/* `seed` is the digest of the blob with the volume's initial files, if any. */
static void create_volume(struct volume_ctx *w, const struct volume *v)
{
    struct task *task = tasks_get(w->tasks, w->turn, TASK_CREATE, &v->id, &no_move);

    if (task->state != TASK_RUNNING && is_abandoned_scratch(w, v)) {
        volume_ctx_remove(w, v);
        return;
    }
    if (task->state == TASK_DONE) {
        struct volume *next = volume_draft_edit(&w->draft, v);

        next->state = VOLUME_STATE_READY;
        next->note = (struct bytes){0};
        return;
    }
    if (v->seed.len &&
        !blobs_ensure(w->blobs, w->context, w->turn, v->seed, /* transient= */ true)) {
        if (volume_ctx_check_deadline(w, task->updated_us + VOLUME_CREATE_RETRY) &&
            !blobs_count_copies(w->context, w->turn, v->seed).copies)
            volume_ctx_set_note(
                w, v, "no live host has the files that it starts with: deploy or import again");
        return;
    }
    if (task->state == TASK_FAILED)
        volume_ctx_set_note(w, v, "%s", buf_cstr(&task->error));
    if (task->state == TASK_NEW ||
        (task->state == TASK_FAILED &&
         volume_ctx_check_deadline(w, task->updated_us + VOLUME_CREATE_RETRY)))
        volume_ctx_start_pass(w, task, v, DATA_PASS_CREATE);
}

static void fail_sync(struct volume_ctx *w, const struct volume *v, const char *why)
{
    volume_draft_edit(&w->draft, v)->incoming = (struct bytes){0};
    volume_ctx_set_note(w, v, "the sync has failed: %s", why);
}

/* Copies the files of the blob v->incoming into the volume. A failed sync is not retried, because the services keep
 * writing to the volume. */
static void sync_files(struct volume_ctx *w, const struct volume *v)
{
    struct task *task = tasks_get(w->tasks, w->turn, TASK_SYNC, &v->id, &v->sync);
    struct volume synced = *v;

    synced.seed = v->incoming;
    if (task->state == TASK_RUNNING)
        return;
    if (task->state == TASK_DONE) {
        struct volume *next = volume_draft_edit(&w->draft, v);

        next->seed = v->incoming;
        next->incoming = (struct bytes){0};
        return;
    }
    if (task->state == TASK_FAILED)
        fail_sync(w, v, buf_cstr(&task->error));
    else if (blobs_ensure(w->blobs, w->context, w->turn, v->incoming, /* transient= */ true))
        volume_ctx_start_pass(w, task, &synced, DATA_PASS_SYNC);
    else if (volume_ctx_check_deadline(w, task->updated_us + VOLUME_CREATE_RETRY) &&
             !blobs_count_copies(w->context, w->turn, v->incoming).copies)
        fail_sync(w, v, "no live host has the files");
}

static void measure_volume(struct volume_ctx *w, const struct volume *v)
{
    struct task *task = tasks_get(w->tasks, w->turn, TASK_MEASURE_SIZE, &v->id, &no_move);
    kith_time interval_us = task->run_count && task->run_count < 8
                                ? VOLUME_MEASURE_FIRST << (task->run_count - 1)
                                : VOLUME_MEASURE_MAX;

    if (task->state == TASK_DONE && volume_limit_find(w->instances, v->name)) {
        kith_time pause_us = (task->updated_us - task->began_us) * DISK_LIMIT_PAUSE_FACTOR;

        interval_us = kith_time_min(interval_us, kith_time_max(VOLUME_LIMIT_INTERVAL, pause_us));
    }
    if (task->state == TASK_NEW || (task->state == TASK_DONE &&
                                    volume_ctx_check_deadline(w, task->updated_us + interval_us))) {
        task_set_running(task, /* number= */ 0);
        task->began_us = w->turn->now_us;
        effects_add(w->turn->out,
                    &(struct effect){.kind = EFFECT_MEASURE_DISK,
                                     .measure_disk = {.id = v->id,
                                                      .directory = volume_is_directory(v->name)
                                                                       ? v->name
                                                                       : bytes_str("")}});
    }
}

static void publish_disk_blame(struct volume_ctx *w, const struct volume *v)
{
    struct stored_row row = volume_sizes_read(w->turn->state, v);

    if (disk_pressure_blames_volume(w->context, &v->id, row.fills_disk) == row.fills_disk)
        return;
    row.fills_disk = !row.fills_disk;
    stored_rows_write(w->context, w->turn, ulid_bytes(&v->id), &row);
}

/* Standby copies follow a deletion within seconds, so an operator must hear of it. The mark stays until it is accepted
 * (backup_runs.h), or half of the data are back. */
static uint64_t size_before_emptying(const struct volume *v, const struct stored_row *last,
                                     uint64_t bytes, uint64_t limit)
{
    if (!volume_is_pooled(v) || !v->pool.policy.count)
        return 0;
    if (last->emptied_from_bytes)
        return bytes < last->emptied_from_bytes / 2 ? last->emptied_from_bytes : 0;
    if (limit && last->bytes > limit) /* its writers were stopped until someone deleted files */
        return 0;
    return emptied_between(last->bytes, bytes) ? last->bytes : 0;
}

void volume_home_on_size(struct tasks *tasks, const struct local_instances *locals,
                         struct context *c, struct turn *t, const struct event_disk_measured *e)
{
    const struct volume *v = volumes_get(&c->catalog.volumes, &e->instance);
    struct stored_row row;

    if (v && v->state == VOLUME_STATE_READY && ulid_equal(&v->home, &c->self)) {
        uint64_t limit = volume_limit_find(locals, v->name);

        task_end(tasks_get(tasks, t, TASK_MEASURE_SIZE, &v->id, &no_move), t, e->bytes,
                 (struct bytes){0});
        if (!stored_rows_read(t, &c->self, ulid_bytes(&v->id), &row))
            row = (struct stored_row){0};
        stored_rows_write(c, t, ulid_bytes(&v->id),
                          &(struct stored_row){.bytes = e->bytes,
                                               .abandoned = row.abandoned,
                                               .fills_disk = row.fills_disk,
                                               .emptied_from_bytes =
                                                   size_before_emptying(v, &row, e->bytes, limit)});
    }
}

/* Only one host writes the note, or several would keep replacing each other's. */
static void note_removal_failure(struct volume_ctx *w, const struct volume *v, struct task *task)
{
    const struct catalog *c = &w->context->catalog;
    uint32_t k = 0;

    while (k + 1 < v->leftovers_n && !node_is_alive(c, &v->leftovers[k]))
        k++;
    if (v->state == VOLUME_STATE_REMOVING && ulid_equal(&v->leftovers[k], &c->self))
        volume_ctx_set_note(w, v, BYTES_FMT ": %s", BYTES_ARG(node_name(c, &c->self)),
                            buf_cstr(&task->error));
}

/* Returns true when nothing of the volume remains to be deleted from the pool. */
static bool purge_from_pool(struct volume_ctx *w, const struct volume *v)
{
    if (v->state != VOLUME_STATE_REMOVING ||
        !state_first(w->turn->state, TABLE_ID_COPY, ulid_bytes(&w->context->self)))
        return true;
    struct task *task = tasks_get(w->tasks, w->turn, TASK_PURGE, &v->id, &no_move);

    if (task->state == TASK_FAILED)
        note_removal_failure(w, v, task);
    if (pool_ops_is_task_due(w, task))
        pool_ops_start_task(w, task,
                            &(struct pool_order){.task = POOL_TASK_REMOVE, .volume = v->id},
                            /* from= */ NULL);
    return task->state == TASK_DONE;
}

/* Deletes the volume's directory, and any partial data from a move or a creation. */
static void delete_local_copy(struct volume_ctx *w, const struct volume *v)
{
    if (v->state == VOLUME_STATE_REMOVING && ulid_equal(&v->home, &w->context->self) &&
        volume_mounts_in_use(w->instances, v->name))
        return;
    if (!purge_from_pool(w, v))
        return;
    /* The inventory's scan deletes retained data. While the home has a fault, this may be the only good copy. */
    if (v->state == VOLUME_STATE_REMOVING
            ? inventory_retains_volume(w->turn->state, &w->context->self, &v->id)
            : inventory_find_fault(w->turn->state, &v->home, &v->id) != DATA_FAULT_NONE)
        return;
    struct task *task = tasks_get(w->tasks, w->turn, TASK_REMOVE, &v->id, &v->move);

    if (task->state == TASK_FAILED)
        note_removal_failure(w, v, task);
    if (pool_ops_is_task_due(w, task)) {
        stored_rows_write(w->context, w->turn, ulid_bytes(&v->id), /* row= */ NULL);
        volume_ctx_start_pass(w, task, v, DATA_PASS_GIVE_UP);
        volume_ctx_start_pass(w, task, v, DATA_PASS_REMOVE);
    } else if (task->state == TASK_DONE) {
        volume_draft_set_leftover(&w->draft, volume_draft_edit(&w->draft, v), &w->context->self,
                                  /* on= */ false);
    }
}

/* A manually created volume belongs to the first stack that declares it. */
static void adopt_into_stack(struct volume_ctx *w, const struct volume *v)
{
    if (v->stack.len || v->service.len)
        return;
    struct bytes owner = stack_owner(w->turn->state, STACK_VOLUME, v->name, &w->draft.mem);

    if (owner.len)
        volume_draft_edit(&w->draft, v)->stack = owner;
}

void volume_home_reconcile(struct volume_ctx *w)
{
    const struct ulid *self = &w->context->self;
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        if (ulid_equal(&v->home, self) && v->state != VOLUME_STATE_REMOVING)
            adopt_into_stack(w, v);
        if (ulid_equal(&v->home, self) && v->state == VOLUME_STATE_READY && volume_is_pooled(v))
            publish_disk_blame(w, v);
        if (volume_has_leftover_on(v, self))
            delete_local_copy(w, v);
        else if (!fencing_is_pool_open(w->context, v) ||
                 (v->state == VOLUME_STATE_CREATING && volume_is_directory(v->name)))
            continue;
        else if (ulid_equal(&v->home, self) && v->state == VOLUME_STATE_CREATING &&
                 !ulid_is_zero(&v->origin.snapshot))
            volume_clone_create(w, v);
        else if (ulid_equal(&v->home, self) && v->state == VOLUME_STATE_CREATING)
            create_volume(w, v);
        else if (ulid_equal(&v->home, self) && v->state == VOLUME_STATE_READY && v->incoming.len)
            sync_files(w, v);
        else if (ulid_equal(&v->home, self) && v->state == VOLUME_STATE_READY)
            measure_volume(w, v);
    }
    prepare_instances(w);
}
