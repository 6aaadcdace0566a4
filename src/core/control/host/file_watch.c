#include "core/control/host/file_watch.h"

#include "core/control/common/context.h"
#include "core/control/host/data_dirs.h"
#include "core/control/placement/slot_data.h"
#include "core/state/journal.h"
#include "core/wire/mount_traits.h"

#define RESULT_TTL (1 * KITH_SEC)

static bool is_watched(const struct local_instance *i)
{
    return mount_has_writable_file(i->spec) && ulid_is_zero(&i->data_lineage) &&
           !slot_data_is_tracked(i->spec);
}

static void start_check(struct context *c, struct turn *t, struct local_instance *i,
                        enum data_pass pass)
{
    struct buf slot = {0};

    slot_print(&slot, &i->slot);
    i->files.check_id = ++c->last_transfer_id;
    effects_add(t->out, &(struct effect){.kind = EFFECT_MOVE_DATA,
                                         .move_data = {.number = i->files.check_id,
                                                       .pass = pass,
                                                       .service = spec_data_dir(i->spec),
                                                       .slot = buf_bytes(&slot),
                                                       .user = bytes_str("root"),
                                                       .lineage = turn_ulid(t)}});
    buf_deinit(&slot);
}

/* Compares directories, because a service that is removed and deployed again has a new id. */
static bool shares_files(const struct local_instance *other, const struct local_instance *i)
{
    return other->spec && slot_compare(&other->slot, &i->slot) == 0 &&
           bytes_equal(spec_data_dir(other->spec), spec_data_dir(i->spec));
}

static bool are_files_mounted(const struct local_instances *locals, const struct local_instance *i)
{
    struct local_instance *other;

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        if (other->phase != PHASE_IDLE && shares_files(other, i))
            return true;
    }
    return false;
}

kith_time file_watch_tick(const struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i)
{
    struct file_watch *watch = &i->files;

    if (!is_watched(i))
        return KITH_NEVER;
    if (i->phase == PHASE_IDLE && watch->closed_started_ms != i->started_ms) {
        *watch = (struct file_watch){.closed_started_ms = i->started_ms, .awaited = true};
        start_check(c, t, i,
                    are_files_mounted(locals, i) ? DATA_PASS_CHECK_FILES : DATA_PASS_CLOSE_FILES);
    }
    if (i->phase != PHASE_UP)
        return KITH_NEVER;
    if (t->now_us >= watch->next_us) {
        watch->next_us = t->now_us + FILE_WATCH_INTERVAL;
        if (!watch->check_id)
            start_check(c, t, i, DATA_PASS_CHECK_FILES);
    }
    return watch->next_us;
}

bool file_watch_allows_leaving(struct context *c, struct turn *t, struct local_instance *i)
{
    if (i->files.awaited)
        return false;
    if (i->phase != PHASE_UP || !is_watched(i) || t->now_us < i->files.may_leave_us)
        return true;
    i->files.awaited = true;
    start_check(c, t, i, DATA_PASS_CHECK_FILES);
    return false;
}

bool file_watch_blocks_start(const struct local_instances *locals, const struct local_instance *i)
{
    struct local_instance *other;

    if (!mount_has_writable_file(i->spec))
        return i->files.awaited;
    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        if (other->files.awaited && shares_files(other, i))
            return true;
    }
    return false;
}

bool file_watch_delays_stop(const struct local_instance *i)
{
    return i->state == INSTANCE_STATE_STOPPED && !i->done && is_watched(i) &&
           (i->files.awaited || i->files.closed_started_ms != i->started_ms);
}

static void report_file(const struct context *c, struct turn *t, const struct local_instance *i,
                        const struct modified_file *file)
{
    bool pinned = slot_data_is_pinned(&c->catalog, local_own_placement(c, i));
    const char *text = arena_printf(
        &t->out->mem, "has written to " BYTES_FMT "%s; " BYTES_FMT " keeps the file in " BYTES_FMT,
        BYTES_ARG(file->target), pinned ? ", and no longer fails over" : "",
        BYTES_ARG(node_name(&c->catalog, &c->self)), BYTES_ARG(file->path));

    journal_add(t->journal, t->wall_us / KITH_MS, "file-written", i->spec->name, "%s", text);
    effect_log(t->out, LOG_WARN_, BYTES_FMT " %s", BYTES_ARG(i->spec->name), text);
}

static void finish_check(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i, struct bytes result)
{
    struct mount_report report = {0};
    struct wire_error err;
    bool modified = result.len && mount_report_decode(&report, result, &t->out->mem, &err) == 0 &&
                    report.files_n;

    i->files.check_id = 0;
    if (!modified && !i->files.awaited)
        return;
    i->files.awaited = false;
    i->files.may_leave_us = t->now_us + RESULT_TTL;
    if (modified) {
        i->data_lineage = report.lineage;
        i->publish_data_us = 0;
        /* If its service is gone, the instance is retired before its next tick. */
        data_dirs_tick(locals, c, t, i, &i->deadline_us);
    }
    local_instance_publish(c, t, i);
    for (uint32_t k = 0; modified && i->spec && !i->spec->disposable_files && k < report.files_n;
         k++)
        report_file(c, t, i, &report.files[k]);
    c->dirty = true;
}

bool file_watch_on_result(struct local_instances *locals, struct context *c, struct turn *t,
                          const struct event_data_moved *e)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->files.check_id && i->files.check_id == e->number) {
            finish_check(locals, c, t, i, e->result);
            return true;
        }
    }
    return false;
}
