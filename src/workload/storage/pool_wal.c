#include "workload/storage/pool_wal.h"

#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "workload/runtime/postgres_wal.h"
#include "workload/runtime/storage_layout.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SEAL_ATTEMPTS 5

struct databases {
    struct backup_job *job;
    struct postgres_wal *items; /* one for each named volume, all locked */
    const char **names;
    size_t count;
    bool has_layout;
};

static struct postgres_wal make_wal(struct backup_job *job)
{
    buf_reset(&job->why);
    return (struct postgres_wal){
        .data = job->data, .mem = &job->mem, .why = &job->why, .volume = -1};
}

/* A data directory has no such link. Its service chooses the names in it, so it could forge a layout. */
static bool is_named_volume(struct backup_job *job, const char *name)
{
    struct ulid id;

    return ulid_parse(&id, bytes_str(name)) == 0 &&
           pool_layout_target(storage_volume_path(&job->mem, job->data, &id, (struct bytes){0}),
                              &job->mem);
}

static bool unlock_all(struct databases *all, bool ok)
{
    for (size_t i = 0; i < all->count; i++)
        postgres_wal_close(&all->items[i]);
    return ok;
}

/* With `every_volume`, no server can move its WAL out meanwhile. Always call unlock_all(). */
static bool lock_all(struct databases *ret, struct backup_job *job, const char *live,
                     bool every_volume)
{
    struct backup_entries entries = backup_job_list(job, live);

    *ret =
        (struct databases){.job = job,
                           .items = arena_array(&job->mem, entries.count + 1, sizeof(*ret->items)),
                           .names = arena_array(&job->mem, entries.count + 1, sizeof(*ret->names))};
    for (size_t i = 0; i < entries.count; i++) {
        const struct backup_entry *entry = &entries.items[i];

        if (!(every_volume || postgres_wal_has_layout(entry->path, &job->mem)) ||
            !is_named_volume(job, entry->name))
            continue;
        struct postgres_wal *w = &ret->items[ret->count];

        *w = make_wal(job);
        ret->names[ret->count++] = entry->name;
        if (!postgres_wal_open(w, entry->path))
            return false;
        ret->has_layout |= w->has_layout;
    }
    return true;
}

static bool apply_to_all(struct databases *all, bool (*step)(struct postgres_wal *w))
{
    for (size_t i = 0; i < all->count; i++) {
        buf_reset(&all->job->why);
        if (!step(&all->items[i]))
            return false;
    }
    return true;
}

static bool run_on_all(struct backup_job *job, const char *live,
                       bool (*step)(struct postgres_wal *w))
{
    struct databases all;

    return unlock_all(&all, lock_all(&all, job, live, /* every_volume= */ false) &&
                                apply_to_all(&all, step));
}

/* ---- snapshots ---- */

static bool seal_all(struct databases *all, const struct pool *p, const char *draft,
                     bool *ret_outrun)
{
    for (size_t i = 0; i < all->count; i++) {
        const char *volume = arena_printf(&p->job->mem, "%s/%s", draft, all->names[i]);

        buf_reset(&p->job->why);
        if (!postgres_wal_seal(&all->items[i], volume,
                               p->no_btrfs_reason ? POSTGRES_COPY_PLAIN : POSTGRES_COPY_BTRFS)) {
            *ret_outrun = errno == ESTALE;
            return false;
        }
    }
    return true;
}

static bool make_draft(struct databases *all, struct pool *p, const char *live, const char *draft)
{
    bool is_outrun = true;

    for (int attempt = 0; is_outrun && attempt < SEAL_ATTEMPTS; attempt++) {
        is_outrun = false;
        if (pool_subvolume_delete(p, draft) && apply_to_all(all, postgres_wal_update_mirror) &&
            pool_subvolume_snapshot(p, live, draft, /* read_only= */ p->no_btrfs_reason != NULL) &&
            seal_all(all, p, draft, &is_outrun))
            return true;
    }
    const char *why = arena_str(&p->job->mem, buf_bytes(&p->job->why));

    (void)pool_subvolume_delete(p, draft);
    return backup_job_fail(p->job, "%s", why);
}

/* btrfs cannot rename a read-only subvolume into another directory. */
static bool install_draft(struct pool *p, const char *draft, const char *path)
{
    if (p->no_btrfs_reason)
        return backup_job_sync(p->job, draft) && backup_job_rename(p->job, draft, path) &&
               backup_job_sync(p->job, path);
    return backup_job_rename(p->job, draft, path) && pool_subvolume_seal(p, path);
}

bool pool_wal_snapshot(struct pool *p, const char *live, const char *path, bool read_only)
{
    const char *draft =
        arena_printf(&p->job->mem, "%.*s/" POOL_SEALING, (int)(strrchr(live, '/') - live), live);
    struct databases all;

    if (!lock_all(&all, p->job, live, /* every_volume= */ true))
        return unlock_all(&all, false);
    if (!all.has_layout)
        return unlock_all(&all, pool_subvolume_snapshot(p, live, path, read_only));
    if (!read_only)
        return unlock_all(&all, make_draft(&all, p, live, path));
    return unlock_all(&all, make_draft(&all, p, live, draft)) && install_draft(p, draft, path);
}

static int compare_parts(const void *a, const void *b)
{
    return ulid_compare(&((const struct backup_part *)a)->id, &((const struct backup_part *)b)->id);
}

/* A copy without a pause may take hours, so it leaves ordinary volumes unlocked. */
static bool must_lock(struct backup_job *job, const struct backup_part *part, const char *path)
{
    return !part->directory.len && backup_job_subvolume(job, part) &&
           (job->order.pause_ms || postgres_wal_has_layout(path, &job->mem));
}

bool pool_wal_copy_parts(struct backup_job *job, bool (*copy)(struct backup_job *job))
{
    const struct backup_order *order = &job->order;
    struct backup_part *parts = arena_array(&job->mem, order->parts_n + 1, sizeof(*parts));
    struct databases all = {.job = job,
                            .items = arena_array(&job->mem, order->parts_n + 1, sizeof(*all.items)),
                            .names =
                                arena_array(&job->mem, order->parts_n + 1, sizeof(*all.names))};
    bool ok = true;

    for (uint32_t i = 0; i < order->parts_n; i++)
        parts[i] = order->parts[i];
    qsort(parts, order->parts_n, sizeof(*parts), compare_parts); /* the order of lock_all() */
    for (const struct backup_part *part = parts; ok && part < parts + order->parts_n; part++) {
        const char *path = storage_volume_path(&job->mem, job->data, &part->id, part->directory);

        if (!must_lock(job, part, path))
            continue;
        all.names[all.count] = arena_printf(&job->mem, "%s/" BACKUP_COPY "/" BYTES_FMT,
                                            job->workspace, BYTES_ARG(part->name));
        all.items[all.count] = make_wal(job);
        ok = postgres_wal_open(&all.items[all.count++], path);
    }
    ok = ok && apply_to_all(&all, postgres_wal_update_mirror) && copy(job);
    for (size_t i = 0; ok && i < all.count; i++)
        ok = postgres_wal_seal(&all.items[i], all.names[i], POSTGRES_COPY_FILES);
    return unlock_all(&all, ok);
}

/* ---- generations ---- */

bool pool_wal_update(struct backup_job *job, const char *live)
{
    return run_on_all(job, live, postgres_wal_update_mirror);
}

static bool settle_volume(struct postgres_wal *w)
{
    return postgres_wal_is_in_use(w) ? postgres_wal_update_mirror(w) : postgres_wal_move_back(w);
}

bool pool_wal_settle(struct backup_job *job, const char *live)
{
    return run_on_all(job, live, settle_volume);
}

bool pool_wal_give_up_all(struct backup_job *job, const char *live)
{
    struct backup_entries all = backup_job_list(job, live);

    for (size_t i = 0; i < all.count; i++) {
        if (is_named_volume(job, all.items[i].name) && !pool_wal_give_up(job, all.items[i].path))
            return false;
    }
    return true;
}

/* Takes no lock, because a snapshot would then delay the commits that wait for this. */
bool pool_wal_check(struct backup_job *job, const char *live)
{
    struct backup_entries all = backup_job_list(job, live);
    bool ok = true;

    for (size_t i = 0; ok && i < all.count; i++) {
        struct postgres_wal w = make_wal(job);

        if (!is_named_volume(job, all.items[i].name))
            continue;
        ok = postgres_wal_peek(&w, all.items[i].path) &&
             (!postgres_wal_is_outside(&w) || access(postgres_wal_path(&w), F_OK) == 0 ||
              backup_job_fail(job, "its WAL is missing from %s", postgres_wal_path(&w)));
        postgres_wal_close(&w);
    }
    return ok;
}

/* The names of the directories begin with those of the set and the generation. */
bool pool_wal_delete(struct backup_job *job, const char *live, const struct ulid *volume)
{
    const char *generation = strrchr(live, '/') + 1;
    struct bytes prefix = bytes_str(arena_printf(&job->mem, "%.*s.%s.%s", ULID_TEXT_LEN,
                                                 generation - 1 - ULID_TEXT_LEN, generation,
                                                 volume ? ulid_text(volume).s : ""));
    const char *parent = arena_printf(&job->mem, "%s/data/" POSTGRES_WAL_DIRECTORY, job->data);
    struct backup_entries all = backup_job_list(job, parent);

    for (size_t i = 0; i < all.count; i++) {
        if (bytes_starts(bytes_str(all.items[i].name), prefix) &&
            !backup_job_remove(job, all.items[i].path))
            return false;
    }
    (void)rmdir(parent);
    return true;
}

/* ---- one volume ---- */

/* kith-run cannot grow the pool, so the WAL stays outside if the server has left it no room. */
static void make_room(struct backup_job *job, const struct postgres_wal *w)
{
    struct pool pool = {.lock_fd = -1};

    if (w->has_layout && pool_open(&pool, job, /* create= */ false))
        pool_grow_ahead(&pool, disk_measure_tree(postgres_wal_path(w)).apparent);
    if (pool.lock_fd >= 0)
        close(pool.lock_fd);
    buf_reset(&job->why);
}

static bool run_on_volume(struct backup_job *job, const char *path,
                          bool (*step)(struct postgres_wal *w))
{
    if (!postgres_wal_has_layout(path, &job->mem))
        return true;
    struct postgres_wal w = make_wal(job);
    bool ok = postgres_wal_open(&w, path);

    if (ok)
        make_room(job, &w);
    ok = ok && step(&w);
    postgres_wal_close(&w);
    return ok;
}

bool pool_wal_move_back(struct backup_job *job, const char *path)
{
    return run_on_volume(job, path, postgres_wal_move_back);
}

bool pool_wal_salvage(struct backup_job *job, const char *path)
{
    return run_on_volume(job, path, postgres_wal_salvage);
}

bool pool_wal_give_up(struct backup_job *job, const char *path)
{
    return run_on_volume(job, path, postgres_wal_give_up);
}
