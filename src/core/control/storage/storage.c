#include "core/control/storage/storage.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/host/realm_lease.h"
#include "core/control/placement/slot_data.h"
#include "core/control/storage/copy_convert.h"
#include "core/control/storage/copy_handover.h"
#include "core/control/storage/copy_health.h"
#include "core/control/storage/copy_home.h"
#include "core/control/storage/copy_idle.h"
#include "core/control/storage/copy_pause.h"
#include "core/control/storage/copy_standby.h"
#include "core/control/storage/copy_verify.h"
#include "core/control/storage/copy_withdrawal.h"
#include "core/control/storage/directory_volumes.h"
#include "core/control/storage/drill_volumes.h"
#include "core/control/storage/forced_thaw.h"
#include "core/control/storage/pool_batch.h"
#include "core/control/storage/pool_reports.h"
#include "core/control/storage/replaced_instances.h"
#include "core/control/storage/replica_fetch.h"
#include "core/control/storage/replica_roles.h"
#include "core/control/storage/restored_pool.h"
#include "core/control/storage/snapshot_home.h"
#include "core/control/storage/volume_home.h"
#include "core/control/storage/volume_move.h"
#include "core/state/journal.h"

void storage_deinit(struct storage *s)
{
    backup_runs_deinit(&s->backups);
    buf_deinit(&s->legacy_services);
    blobs_deinit(&s->blobs);
    image_copies_deinit(&s->images);
    image_pushes_deinit(&s->pushes);
    image_tags_deinit(&s->tags);
    inventory_deinit(&s->inventory);
    snapshot_requests_deinit(&s->snapshots);
    sync_homes_deinit(&s->sync);
    tasks_deinit(&s->tasks);
    volume_requests_deinit(&s->requests);
}

static void report_volume_change(const struct context *c, struct turn *t, const struct volume *v,
                                 const struct volume *before)
{
    if (before && before->state == v->state && ulid_equal(&before->home, &v->home) &&
        bytes_equal(before->note, v->note))
        return;
    journal_add(t->journal, t->wall_us / KITH_MS, "volume", v->name,
                "%s on " BYTES_FMT "%s" BYTES_FMT, volume_state_name(v->state),
                BYTES_ARG(node_display_name(&c->catalog, &v->home)), v->note.len ? ": " : "",
                BYTES_ARG(v->note));
}

void storage_load_volumes(struct context *c, struct turn *t)
{
    struct volumes *all = &c->catalog.volumes, next = {0};
    struct service *s;

    if (!volumes_load(&next, t->state))
        return;
    for (uint32_t k = 0; c->has_reconciled && k < next.count; k++)
        report_volume_change(c, t, &next.items[k], volumes_get(all, &next.items[k].id));
    volumes_deinit(all);
    *all = next;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (s->has_row && (spec_uses_volumes(all, target_spec(&c->catalog, s)) ||
                           slot_data_find_pinning_volume(&c->catalog, s)))
            catalog_mark_dirty(&c->catalog, s);
    }
    c->dirty = true;
}

void storage_on_row(struct storage *s, struct context *c, struct turn *t, const struct row *row)
{
    image_copies_on_row(&s->images, c, t, row);
    realm_lease_on_row(c, t, row);
    if (row->table == TABLE_ID_DECISION && bytes_equal_str(row->key, VOLUMES_KEY)) {
        storage_load_volumes(c, t);
        s->blobs.copies_checked = false;
    }
    if (row->table == TABLE_ID_BACKUP && row->key.data[0] != BACKUP_KEY_STATUS)
        s->backups.tick_due = c->dirty = true;
    if ((row->table == TABLE_ID_COPY && !copy_is_list_key(row->key)) ||
        row->table == TABLE_ID_SNAPSHOT)
        c->dirty = true;
    else if (row->table == TABLE_ID_COPY) /* a migration may be waiting for a current copy */
        c->deadline_us = t->now_us;
    /* A new version may protect an old blob again. */
    if (row->table == TABLE_ID_SPEC || row->table == TABLE_ID_MEMBER ||
        row->table == TABLE_ID_VERDICT || row->table == TABLE_ID_REALM ||
        (row->table == TABLE_ID_SERVICE &&
         (c->catalog.volumes.count || state_first(t->state, TABLE_ID_REALM, (struct bytes){0}))))
        s->blobs.copies_checked = false;
    /* Another host's inventory may hold up the deletion of a copy. */
    if (row->table == TABLE_ID_STORED && row->key.len == 2 * sizeof(struct ulid) &&
        bytes_equal(bytes_of(row->key.data + sizeof(struct ulid), sizeof(struct ulid)),
                    ulid_bytes(&(struct ulid){0})))
        c->dirty = true;
    /* Only a blob's key is longer than a node id plus a volume id. */
    if (row->table == TABLE_ID_STORED && row->key.len > 2 * sizeof(struct ulid)) {
        s->blobs.copies_checked = false;
        c->dirty = true;
    }
}

bool storage_on_result(struct storage *s, struct context *c, struct turn *t,
                       const struct event_data_moved *e)
{
    bool has_news;

    if (pool_batch_on_result(&s->tasks, t, e, &has_news)) {
        copy_idle_on_batch(&s->tasks, c, t, e->number);
        return has_news;
    }
    if (image_pushes_on_result(&s->pushes, c, t, e) || backup_runs_on_result(&s->backups, e) ||
        copy_pause_on_result(&s->tasks, t, e))
        return true;
    image_copies_on_result(&s->images, c, t, e);
    pool_reports_on_result(&s->tasks, c, t, e);
    if (!tasks_on_result(&s->tasks, t, e) && !image_tags_on_result(&s->tags, t, e))
        (void)blobs_on_result(&s->blobs, c, t, e);
    return true;
}

enum storage_timer storage_on_timer(struct storage *s, struct key_store *store,
                                    const struct local_instances *locals, struct context *c,
                                    struct turn *t)
{
    struct volume_ctx w = {.context = c,
                           .turn = t,
                           .instances = locals,
                           .store = store,
                           .lease = &s->lease,
                           .draft.base = &c->catalog.volumes};

    if (s->is_outdated || t->now_us >= s->deadline_us || !write_lease_is_routine(&w))
        return STORAGE_DUE;
    bool is_extended = write_lease_extend(&w);

    arena_deinit(&w.draft.mem);
    return is_extended ? STORAGE_LEASE_EXTENDED : STORAGE_IDLE;
}

kith_time storage_deadline(const struct storage *s)
{
    return s->lease.deadline_us ? kith_time_min(s->deadline_us, s->lease.deadline_us)
                                : s->deadline_us;
}

/* No later task replaces these, and they would keep snapshots from being deleted. An effect without an order only ends
 * the task. */
static void cancel_unneeded_tasks(const struct tasks *tasks, struct turn *t)
{
    for (const struct task *task = tasks->first; task; task = task->next) {
        if ((task->kind == TASK_VERIFY || task->kind == TASK_FETCH_SAVED ||
             task->kind >= TASK_SYNC_STEP) &&
            task->state == TASK_RUNNING && !task->in_use)
            effects_add(t->out,
                        &(struct effect){.kind = EFFECT_DATA_BACKUP,
                                         .data_backup = {.workspace = buf_bytes(&task->workspace),
                                                         .pool = true}});
    }
}

void storage_reconcile(struct storage *s, struct key_store *store, struct scheduler *place,
                       struct local_instances *locals, struct context *c, struct turn *t)
{
    struct volume_ctx w = {.context = c,
                           .turn = t,
                           .scheduler = place,
                           .instances = locals,
                           .blobs = &s->blobs,
                           .tasks = &s->tasks,
                           .store = store,
                           .lease = &s->lease,
                           .sync = &s->sync,
                           .draft.base = &c->catalog.volumes,
                           .deadline_us = KITH_NEVER};

    s->is_outdated = false;
    forced_thaw_reconcile(&w);
    replica_roles_reconcile(&w);
    replica_fetch_reconcile(&w);
    volume_requests_reconcile(&s->requests, &w);
    volume_move_reconcile(&w);
    copy_standby_reconcile(&w);
    copy_failover_reconcile(&s->majority, &w);
    copy_verify_reconcile(&w);
    copy_convert_reconcile(&w);
    s->delays_shutdown = copy_handover_reconcile(&w);
    sync_home_reconcile(&w);
    s->delays_shutdown |= copy_home_reconcile(&w);
    copy_withdrawal_reconcile(&w);
    replaced_instances_reconcile(&w);
    copy_health_probe_replicas(&w);
    copy_idle_reconcile(&w);
    restored_pool_reconcile(&w);
    snapshot_home_reconcile(&w, locals);
    snapshot_requests_reconcile(&s->snapshots, &w);
    directory_volumes_reconcile(&w);
    drill_volumes_reconcile(&w);
    volume_home_reconcile(&w);
    copy_pause_reconcile(&w, locals);
    pool_batch_reconcile(&w);
    cancel_unneeded_tasks(&s->tasks, t);
    tasks_sweep(&s->tasks);
    backup_runs_reconcile(&s->backups, locals, c, t);
    inventory_reconcile(&s->inventory, locals, c, t);
    s->deadline_us =
        kith_time_min(w.deadline_us, volume_draft_propose(&w.draft, &s->proposals, store, c, t));
    s->deadline_us =
        kith_time_min(s->deadline_us, blobs_reconcile(&s->blobs, c, t, s->images.disk_pressure));
    s->deadline_us =
        kith_time_min(s->deadline_us, image_copies_reconcile(&s->images, locals, c, t));
}
