#include "workload/storage/pool_set.h"

#include "core/wire/text.h"
#include "lib/base/volume_names.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/pool_changes.h"
#include "workload/storage/pool_older.h"
#include "workload/storage/pool_plain.h"
#include "workload/storage/pool_wal.h"
#include "workload/storage/tree_scan.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A snapshot cannot be deleted while it is being sent, and a transfer of a saved one holds all of them. */
#define STUCK_MAX      4
#define STUCK_AFTER_MS (INT64_C(10) * 60 * 1000)

char *pool_set_path(struct pool_set *s, const char *format, ...)
{
    struct buf path = {0};
    va_list args;

    buf_printf(&path, "%s/", s->directory);
    va_start(args, format);
    buf_vprintf(&path, format, args);
    va_end(args);
    char *text = arena_str(&s->job->mem, buf_bytes(&path));

    buf_deinit(&path);
    return text;
}

char *pool_set_live_path(struct pool_set *s, const struct ulid *generation)
{
    return pool_set_path(s, POOL_LIVE "%s", ulid_text(generation).s);
}

char *pool_set_snapshot_path(struct pool_set *s, const struct ulid *id)
{
    return pool_set_path(s, "snap/%s/d", ulid_text(id).s);
}

bool pool_set_run_batch(struct pool_set *s, void (*run)(struct pool_set *one, void *arg), void *arg)
{
    struct arena *mem = &s->job->mem;
    struct bytes *results = arena_array(mem, s->order->batch_n + 1, sizeof(*results));

    s->result.batch = results;
    s->result.batch_n = 0;
    for (uint32_t k = 0; k < s->order->batch_n; k++) {
        struct pool_order order;
        struct pool_set one = {.pool = s->pool, .job = s->job, .order = &order};
        struct buf encoded = {0};
        struct wire_error err;

        if (pool_order_decode(&order, s->order->batch[k], mem, &err) != 0)
            return backup_job_fail(s->job, "the batch has a malformed order");
        one.directory = arena_printf(mem, "%s/data/" POOL_DIRECTORY "/%s", s->job->data,
                                     ulid_text(&order.set).s);
        run(&one, arg);
        pool_result_encode(&encoded, &one.result);
        results[s->result.batch_n++] = arena_bytes(mem, buf_bytes(&encoded));
        buf_deinit(&encoded);
    }
    return true;
}

char *pool_set_transferred_path(struct pool_set *s)
{
    const struct ulid *id = &s->order->snapshot.id;

    return s->order->saved ? pool_set_path(s, "saved/%s", ulid_text(id).s)
                           : pool_set_snapshot_path(s, id);
}

const char *pool_set_incoming_name(const struct pool_set *s)
{
    return s->order->saved ? POOL_INCOMING_SAVED : "incoming";
}

static void set_warning(struct pool_set *s, const char *text)
{
    s->result.warning = wire_text_sanitize(&s->job->mem, bytes_str(text), POOL_RESULT_WARNING_MAX);
}

bool pool_set_reserve(struct pool_set *s, uint64_t bytes)
{
    const char *warning = NULL;

    pool_older_release(&s->pool, bytes);
    bool ok = pool_reserve(&s->pool, bytes, &warning);

    if (warning)
        set_warning(s, warning);
    return ok;
}

bool pool_set_refuse_copy(struct pool_set *s)
{
    s->result.warning = (struct bytes){0}; /* both would not fit into the copy's row */
    return backup_job_fail(s->job, "its pool cannot grow, and its own volumes need the rest: free "
                                   "disk space there, or delete files from this volume");
}

bool pool_set_lock(struct pool_set *s, bool create)
{
    if (!create && access(s->directory, F_OK) != 0)
        return backup_job_fail(s->job, "%s is missing", s->directory);
    return backup_job_mkdir(s->job, s->directory) && backup_job_lock(s->job, s->directory);
}

char *pool_set_volume_path(struct pool_set *s, const struct ulid *volume, const char *suffix)
{
    struct bytes directory = {0};

    for (uint32_t k = 0; k < s->order->directories_n; k++) {
        if (ulid_equal(&s->order->directories[k].volume, volume))
            directory = s->order->directories[k].name;
    }
    char *path = storage_volume_path(&s->job->mem, s->job->data, volume, directory);

    if (!suffix)
        return path;
    return arena_printf(&s->job->mem, "%.*s/.%s%s", (int)(strrchr(path, '/') - path), path,
                        ulid_text(volume).s, suffix);
}

char *pool_set_target(struct pool_set *s, const struct ulid *volume)
{
    return arena_printf(&s->job->mem, "%s/" POOL_LIVE "%s/%s", ulid_text(&s->order->set).s,
                        ulid_text(&s->order->generation).s, ulid_text(volume).s);
}

bool pool_set_is_linked(struct pool_set *s, const struct ulid *volume, const char *path)
{
    const char *target = pool_layout_target(path, &s->job->mem);

    return target && strcmp(target, pool_set_target(s, volume)) == 0;
}

bool pool_set_link(struct pool_set *s, const struct ulid *volume, const char *path)
{
    struct backup_job *job = s->job;
    const char *draft = arena_printf(&job->mem, "%.*s/.%s.link", (int)(strrchr(path, '/') - path),
                                     path, ulid_text(volume).s);
    struct lineage_found found;

    pool_layout_unlink(path);
    pool_layout_unlink(draft);
    lineage_make_parents(path);
    if (symlink(arena_printf(&job->mem, POOL_LINK_PREFIX "%s", pool_set_target(s, volume)),
                draft) != 0)
        return backup_job_fail(job, "cannot create %s: %s", draft, strerror(errno));
    buf_reset(&job->why);
    return lineage_install(draft, path, volume, &found, &job->why) == 0;
}

static bool points_into_set(struct pool_set *s, const char *link)
{
    const char *target = pool_layout_target(link, &s->job->mem);

    return target && strncmp(target, ulid_text(&s->order->set).s, ULID_TEXT_LEN) == 0;
}

void pool_set_unlink_dir(struct pool_set *s, const char *directory)
{
    if (!points_into_set(s, directory))
        return;
    lineage_forget(directory);
    (void)unlink(directory);
}

void pool_set_remove_links(struct pool_set *s)
{
    struct backup_entries links = backup_job_list(
        s->job, arena_printf(&s->job->mem, "%s/" VOLUMES_SERVICE, s->pool.parent_dir));

    for (size_t i = 0; i < links.count; i++) {
        if (points_into_set(s, links.items[i].path) && access(links.items[i].path, F_OK) != 0)
            (void)unlink(links.items[i].path);
    }
    for (uint32_t k = 0; k < s->order->directories_n; k++)
        pool_set_unlink_dir(
            s, pool_set_volume_path(s, &s->order->directories[k].volume, /* suffix= */ NULL));
}

bool pool_set_allow_traversal(struct pool_set *s)
{
    const char *paths[] = {s->pool.root, s->directory,
                           pool_set_live_path(s, &s->order->generation)};

    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++) {
        struct stat st;
        /* On btrfs, even setting the same mode counts as a change, which would make a previous home retain its data. */
        bool is_set = stat(paths[i], &st) == 0 && (st.st_mode & 07777) == POOL_TRAVERSE_MODE;

        if (!is_set && chmod(paths[i], POOL_TRAVERSE_MODE) != 0)
            return backup_job_fail(s->job, "cannot set the mode of %s: %s", paths[i],
                                   strerror(errno));
    }
    return true;
}

/* ---- snapshots ---- */

/* The target of a link reaches the disk before any later deletion, without a flush. */
void pool_set_record_sent(struct pool_set *s, const struct ulid *parent)
{
    const char *draft = pool_set_path(s, POOL_SENT ".new");
    const char *ids = arena_printf(&s->job->mem, "%s,%s", ulid_text(&s->order->snapshot.id).s,
                                   ulid_text(parent).s);

    (void)unlink(draft);
    if (symlink(ids, draft) == 0)
        (void)rename(draft, pool_set_path(s, POOL_SENT));
}

static bool was_sent(struct pool_set *s, const char *name)
{
    char ids[2 * (ULID_TEXT_LEN + 1)] = "";

    return readlink(pool_set_path(s, POOL_SENT), ids, sizeof(ids) - 1) > 0 && strstr(ids, name);
}

static bool is_kept(const struct pool_order *order, const char *name)
{
    bool kept = strcmp(name, ulid_text(&order->snapshot.id).s) == 0;

    for (uint32_t k = 0; k < order->keep_n; k++)
        kept |= strcmp(name, ulid_text(&order->keep[k]).s) == 0;
    return kept;
}

const char *pool_set_find_newest_snapshot(struct pool_set *s)
{
    struct backup_entries all = backup_job_list(s->job, pool_set_path(s, "snap"));

    for (size_t i = all.count; i-- > 0;) {
        const char *snapshot = pool_set_path(s, "snap/%s/d", all.items[i].name);

        if (access(snapshot, F_OK) == 0)
            return snapshot;
    }
    return NULL;
}

void pool_set_prune_snapshots(struct pool_set *s)
{
    struct backup_entries all = backup_job_list(s->job, pool_set_path(s, "snap"));
    unsigned stuck = 0;

    for (size_t i = 0; i < all.count; i++) {
        if (is_kept(s->order, all.items[i].name) ||
            (s->order->for_realm && was_sent(s, all.items[i].name)))
            continue;
        struct ulid id;

        if (pool_subvolume_delete(&s->pool, pool_set_path(s, "snap/%s/d", all.items[i].name)))
            (void)rmdir(all.items[i].path);
        else
            stuck += ulid_parse(&id, bytes_str(all.items[i].name)) != 0 ||
                     ulid_ms(&id) < ulid_ms(&s->order->snapshot.id) - STUCK_AFTER_MS;
    }
    if (stuck > STUCK_MAX)
        set_warning(s, buf_cstr(&s->job->why));
}

bool pool_set_drop_mirror(struct pool_set *s)
{
    return pool_subvolume_delete(&s->pool, pool_set_path(s, POOL_PLAIN_MIRROR)) &&
           pool_subvolume_delete(&s->pool, pool_set_path(s, POOL_SEALING)) &&
           backup_job_remove(s->job, pool_set_path(s, POOL_PLAIN_DRAFT));
}

/* ---- generations ---- */

static bool has_data(struct pool_set *s, const char *live)
{
    static const char *const working[] = {POOL_INCOMING, POOL_RETIRED};
    struct backup_entries all = backup_job_list(s->job, live);
    size_t disposable = 0;

    for (size_t i = 0; i < all.count; i++) {
        const char *name = all.items[i].name;

        disposable += bytes_starts(bytes_str(name), bytes_str(POOL_LABEL));
        for (size_t k = 0; name[0] == '.' && k < sizeof(working) / sizeof(*working); k++)
            disposable += strcmp(strrchr(name, '.'), working[k]) == 0;
    }
    return all.failed || disposable < all.count;
}

static bool is_unchanged(struct pool_set *s, const char *live)
{
    const char *base = pool_set_snapshot_path(s, &s->order->base);

    if (ulid_is_zero(&s->order->base) || access(base, F_OK) != 0)
        return false;
    if (s->pool.no_btrfs_reason)
        return tree_scan_compare(s->job, live, base, /* settled_s= */ 0).same;
    return pool_changes_sync(&s->pool) && !pool_changes_in_subvolume(live, base);
}

static void report_retained(struct pool_set *s, const char *live)
{
    struct backup_entries all = backup_job_list(s->job, live);
    struct ulid *ids =
        arena_array(&s->job->mem, POOL_RESULT_RETAINED_VOLUMES_MAX_ITEMS, sizeof(*ids));
    uint32_t n = 0;

    for (; n < s->result.retained_volumes_n; n++)
        ids[n] = s->result.retained_volumes[n];
    for (size_t i = 0; i < all.count && n < POOL_RESULT_RETAINED_VOLUMES_MAX_ITEMS; i++) {
        bool is_new = ulid_parse(&ids[n], bytes_str(all.items[i].name)) == 0;

        for (uint32_t k = 0; is_new && k < n; k++)
            is_new = !ulid_equal(&ids[k], &ids[n]);
        n += is_new;
    }
    s->result.retained++;
    s->result.retained_volumes = ids;
    s->result.retained_volumes_n = n;
}

bool pool_set_prune_generations(struct pool_set *s)
{
    struct backup_entries all = backup_job_list(s->job, s->directory);

    for (size_t i = 0; i < all.count; i++) {
        const char *live = all.items[i].path;

        if (!bytes_starts(bytes_str(all.items[i].name), bytes_str(POOL_LIVE)) ||
            strcmp(live, pool_set_live_path(s, &s->order->generation)) == 0)
            continue;
        bool may_have_writes =
            strcmp(live, pool_set_live_path(s, &s->order->superseded)) != 0 && has_data(s, live);

        if (may_have_writes && !(pool_wal_settle(s->job, live) && is_unchanged(s, live))) {
            report_retained(s, live);
            continue;
        }
        if (may_have_writes)
            (void)ulid_parse(&s->result.unchanged_generation,
                             bytes_str(all.items[i].name + strlen(POOL_LIVE)));
        if (!pool_wal_delete(s->job, live, /* volume= */ NULL) ||
            !pool_subvolume_delete(&s->pool, live))
            return false;
    }
    return true;
}
