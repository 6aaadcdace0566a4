#include "workload/storage/pool_older.h"

#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/pool_plain.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define DRAFT           "older.new"
#define TRASH           "older.trash" /* only in a plain pool */
#define MINUTE_MS       INT64_C(60000)
#define DAY_MS          (MINUTE_MS * 60 * 24)
#define PERIODS_KEPT    2
#define SHORT_DIVISOR   10 /* space is short below 10 % of the disk */
#define ULID_TIME_BYTES 6

static const int64_t periods_ms[] = {5 * MINUTE_MS, 60 * MINUTE_MS, DAY_MS};

struct older {
    const char *set, *path;
    int64_t time_ms;
};

struct older_list { /* oldest first */
    struct older *items;
    size_t count;
};

/* A daemon's ids stay in the future after its clock is corrected. */
static int64_t taken_ms(const struct copy_snapshot *snapshot)
{
    int64_t id_ms = ulid_ms(&snapshot->id);

    return snapshot->time_ms > 0 && snapshot->time_ms < id_ms ? snapshot->time_ms : id_ms;
}

static int compare_times(const void *a, const void *b)
{
    const struct older *x = a, *y = b;

    return (x->time_ms > y->time_ms) - (x->time_ms < y->time_ms);
}

static void collect_set(struct buf *found, struct backup_job *job, const char *set)
{
    struct backup_entries all = backup_job_list(job, set);
    struct ulid id;

    for (size_t i = 0; i < all.count; i++) {
        const char *name = all.items[i].name;

        if (bytes_starts(bytes_str(name), bytes_str(POOL_OLDER)) &&
            ulid_parse(&id, bytes_str(name + strlen(POOL_OLDER))) == 0)
            buf_append(found, &(struct older){set, all.items[i].path, ulid_ms(&id)},
                       sizeof(struct older));
    }
}

/* `set` is the directory of one set, or NULL for all. */
static struct older_list list_older(struct pool *p, const char *set)
{
    struct backup_entries sets = backup_job_list(p->job, p->root);
    struct buf found = {0};

    for (size_t i = 0; i < sets.count; i++) {
        if (!set || strcmp(set, sets.items[i].path) == 0)
            collect_set(&found, p->job, sets.items[i].path);
    }
    struct older_list all = {.count = found.len / sizeof(struct older)};

    all.items = arena_array(&p->job->mem, all.count + 1, sizeof(*all.items));
    if (found.len)
        memcpy(all.items, found.data, found.len);
    qsort(all.items, all.count, sizeof(*all.items), compare_times);
    buf_deinit(&found);
    return all;
}

/* ---- deleting ---- */

/* In a plain pool, pool_subvolume_delete() needs the lock of the set, which a transfer may hold for hours. */
static bool delete_older(struct pool *p, const struct older *older)
{
    if (!p->no_btrfs_reason)
        return pool_subvolume_delete(p, older->path);
    const char *trash = arena_printf(&p->job->mem, "%s/" TRASH, older->set);
    int lock = open(older->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) == 0) ||
              backup_job_fail(p->job, "cannot delete %s: it is in use", older->path);

    ok = ok && backup_job_remove(p->job, trash) && backup_job_rename(p->job, older->path, trash) &&
         (file_sync_directory_of(trash) == 0 ||
          backup_job_fail(p->job, "cannot sync %s", older->set)) &&
         backup_job_remove(p->job, trash);
    if (lock >= 0)
        close(lock);
    return ok;
}

static bool delete_leftovers(struct pool_set *s)
{
    return pool_subvolume_delete(&s->pool, pool_set_path(s, DRAFT)) &&
           backup_job_remove(s->job, pool_set_path(s, TRASH));
}

static bool delete_before(struct pool_set *s, int64_t time_ms)
{
    struct older_list all = list_older(&s->pool, s->directory);
    bool ok = delete_leftovers(s);

    for (size_t i = 0; ok && i < all.count && all.items[i].time_ms < time_ms; i++)
        ok = delete_older(&s->pool, &all.items[i]);
    return ok;
}

void pool_older_expire(struct pool_set *s)
{
    (void)delete_before(s, s->order->now_ms - PERIODS_KEPT * DAY_MS);
}

bool pool_older_drop(struct pool_set *s)
{
    return delete_before(s, INT64_MAX);
}

bool pool_older_remove_volume(struct pool *p, const struct ulid *volume)
{
    struct older_list all = list_older(p, /* set= */ NULL);

    for (size_t i = 0; i < all.count; i++) {
        const char *path =
            arena_printf(&p->job->mem, "%s/%s", all.items[i].path, ulid_text(volume).s);

        if (access(path, F_OK) == 0 && !delete_older(p, &all.items[i]))
            return false;
    }
    return true;
}

/* ---- space ---- */

static bool is_space_short(const struct pool *p, uint64_t bytes)
{
    struct disk_space disk = disk_measure(p->parent_dir);
    struct pool_space image = {0};

    if (disk.error || (p->image && !pool_layout_measure(p->root, &image)))
        return false;
    return disk.free + image.left < bytes + image.headroom + disk.total / SHORT_DIVISOR;
}

void pool_older_release(struct pool *p, uint64_t bytes)
{
    if (!is_space_short(p, bytes))
        return;
    struct older_list all = list_older(p, /* set= */ NULL);

    for (size_t i = 0; i < all.count && is_space_short(p, bytes); i++) {
        if (delete_older(p, &all.items[i]) && !p->no_btrfs_reason)
            pool_await_cleaner(p);
    }
}

/* ---- rotation ---- */

static bool begins_period(const struct older_list *all, size_t i, int64_t period_ms)
{
    return i == 0 || all->items[i - 1].time_ms / period_ms != all->items[i].time_ms / period_ms;
}

/* Snapshots after `now_ms` come from a wrong clock, and displace no others. */
static bool is_kept(const struct older_list *all, size_t i, int64_t now_ms)
{
    for (size_t k = 0; k < sizeof(periods_ms) / sizeof(*periods_ms); k++) {
        unsigned later = 0;

        for (size_t next = i + 1; next < all->count && all->items[next].time_ms <= now_ms; next++)
            later += begins_period(all, next, periods_ms[k]);
        if (begins_period(all, i, periods_ms[k]) && later < PERIODS_KEPT)
            return true;
    }
    return false;
}

/* The mode keeps out the services' users, who can traverse the set on a host that has been its home. */
static bool create_older(struct pool_set *s, const struct ulid *id, const struct ulid *name)
{
    struct pool *p = &s->pool;
    const char *from = pool_set_snapshot_path(s, id), *draft = pool_set_path(s, DRAFT);

    return (p->no_btrfs_reason ? pool_plain_link(p, from, draft)
                               : pool_subvolume_snapshot(p, from, draft, /* read_only= */ false)) &&
           chmod(draft, 0700) == 0 && pool_subvolume_seal(p, draft) &&
           rename(draft, pool_set_path(s, POOL_OLDER "%s", ulid_text(name).s)) == 0;
}

/* `name` has the time at which the volumes had the contents of the snapshot `id`. */
static void rotate_at(struct pool_set *s, const struct ulid *id, const struct ulid *name)
{
    struct older_list all = list_older(&s->pool, s->directory);
    int64_t now_ms = ulid_ms(name);
    bool is_due = true;

    for (size_t i = 0; i < all.count; i++) {
        is_due &= all.items[i].time_ms / periods_ms[0] != now_ms / periods_ms[0];
        if (!is_kept(&all, i, now_ms))
            (void)delete_older(&s->pool, &all.items[i]);
    }
    if (delete_leftovers(s) && is_due && !is_space_short(&s->pool, /* bytes= */ 0))
        (void)create_older(s, id, name);
}

static struct ulid with_time(struct ulid id, int64_t time_ms)
{
    for (size_t i = ULID_TIME_BYTES; i-- > 0; time_ms /= 256)
        id.b[i] = (uint8_t)time_ms;
    return id;
}

void pool_older_rotate(struct pool_set *s)
{
    const struct copy_snapshot *snapshot = &s->order->snapshot, *previous = &s->order->previous;
    struct ulid last_seen = with_time(previous->id, previous->time_ms),
                taken = with_time(snapshot->id, taken_ms(snapshot));

    /* Unchanged data get no passes, so the previous copy stands in for those that would have begun a period. */
    if (previous->time_ms > 0 &&
        previous->time_ms / periods_ms[0] != ulid_ms(&previous->id) / periods_ms[0] &&
        ulid_is_zero(&s->order->repair))
        rotate_at(s, &previous->id, &last_seen);
    if (!snapshot->final && ulid_is_zero(&snapshot->move)) /* or else the services are waiting */
        rotate_at(s, &snapshot->id, &taken);
}
