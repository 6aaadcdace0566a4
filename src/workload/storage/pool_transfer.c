#include "workload/storage/pool_transfer.h"

#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "workload/storage/pool_older.h"
#include "workload/storage/pool_plain.h"
#include "workload/storage/pool_readers.h"
#include "workload/storage/pool_rsync.h"
#include "workload/storage/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define OFFERS_MAX 256
#define LINE_BYTES 256
#define REFUSAL    '!'
#define KIND_BTRFS "btrfs"
#define KIND_PLAIN "plain"

/* Reads byte by byte, because another program reads the rest of the stream. A long line is truncated. Empty at EOF. */
static void read_line(char line[LINE_BYTES])
{
    size_t len = 0;

    while (len < LINE_BYTES - 1 && read(STDIN_FILENO, &line[len], 1) == 1 && line[len] != '\n')
        len++;
    line[len] = '\0';
}

/* ---- the sender ---- */

/* Returns the newest common snapshot, or zero. `line` receives the line after the list. */
static struct ulid read_parent(struct pool_set *s, char line[LINE_BYTES])
{
    struct ulid best = {0}, id;

    read_line(line);
    for (int n = 0; n < OFFERS_MAX && ulid_parse(&id, bytes_str(line)) == 0; n++) {
        if (ulid_compare(&id, &best) > 0 && !ulid_equal(&id, &s->order->snapshot.id) &&
            access(pool_set_snapshot_path(s, &id), F_OK) == 0)
            best = id;
        read_line(line);
    }
    return pool_subvolume_pin(pool_set_snapshot_path(s, &best)) ? best : (struct ulid){0};
}

bool pool_transfer_send(struct pool_set *s)
{
    char kind[LINE_BYTES];
    struct ulid parent = read_parent(s, kind);
    const char *snapshot = pool_set_transferred_path(s);

    if (!pool_subvolume_pin(snapshot))
        return backup_job_fail(s->job, "the snapshot %s",
                               s->order->saved ? "is missing" : "has been replaced by a newer one");
    bool is_plain = s->pool.no_btrfs_reason || strcmp(kind, KIND_BTRFS) != 0;

    if (!pool_readers_await_turn(&s->pool, snapshot,
                                 is_plain ? POOL_READER_FILES : POOL_READER_SEND))
        return false;
    if (s->order->for_realm)
        pool_set_record_sent(s, &parent);
    if (is_plain)
        return pool_rsync_send(s, &parent);
    puts(KIND_BTRFS);
    fflush(stdout);
    return pool_subvolume_send(&s->pool, snapshot,
                               ulid_is_zero(&parent) ? NULL : pool_set_snapshot_path(s, &parent),
                               STDOUT_FILENO);
}

void pool_transfer_refuse(struct backup_job *job)
{
    printf("%c%s\n", REFUSAL, buf_cstr(&job->why));
}

/* ---- the receiver ---- */

static void offer_parents(struct pool_set *s)
{
    struct backup_entries all = backup_job_list(s->job, pool_set_path(s, "snap"));
    bool is_full =
        !ulid_is_zero(&s->order->repair) || access(pool_set_path(s, POOL_NO_PARENT), F_OK) == 0;
    size_t count = is_full ? 0 : all.count;

    for (size_t i = 0; i < count && i < OFFERS_MAX; i++) {
        const char *path = pool_set_path(s, "snap/%s/d", all.items[i].name);

        if (strlen(all.items[i].name) == ULID_TEXT_LEN &&
            (s->order->saved ? pool_subvolume_pin(path) : access(path, F_OK) == 0))
            puts(all.items[i].name);
    }
    puts(s->pool.no_btrfs_reason ? KIND_PLAIN : KIND_BTRFS);
    fflush(stdout);
}

static bool discard_directory(struct pool_set *s, const char *name)
{
    const char *incoming = pool_set_path(s, "%s", name);
    struct backup_entries all = backup_job_list(s->job, incoming);

    for (size_t i = 0; i < all.count && !s->pool.no_btrfs_reason; i++)
        (void)pool_subvolume_delete(&s->pool, all.items[i].path);
    return backup_job_remove(s->job, incoming);
}

bool pool_transfer_discard(struct pool_set *s)
{
    int lock = open(pool_set_path(s, "snap"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) == 0)
        (void)discard_directory(s, POOL_INCOMING_SAVED);
    if (lock >= 0)
        close(lock);
    return discard_directory(s, "incoming");
}

/* btrfs names it as on the sender, and rsync always `d`. */
static const char *find_received(struct pool_set *s, const char *incoming)
{
    const char *named =
        arena_printf(&s->job->mem, "%s/%s", incoming, ulid_text(&s->order->snapshot.id).s);

    return s->order->saved && access(named, F_OK) == 0
               ? named
               : arena_printf(&s->job->mem, "%s/d", incoming);
}

/* `btrfs receive` makes a subvolume read-only, and sets this id, after the end mark of its stream. */
static bool is_complete(const char *path)
{
    static const uint8_t none[BTRFS_UUID_SIZE];
    struct btrfs_ioctl_get_subvol_info_args info;

    return pool_subvolume_info(path, &info) && memcmp(info.received_uuid, none, sizeof(none)) != 0;
}

static enum pool_margin measure_margin(struct pool_set *s)
{
    return pool_measure_margin(&s->pool, &s->order->set, /* bytes= */ 0);
}

struct reception {
    struct pool_set *set;
    bool lacks_space;
};

/* A stream does not announce its size, so the pool grows as it arrives. If it cannot, the rest may still fit. */
static bool keep_headroom(void *arg)
{
    struct reception *r = arg;

    (void)pool_set_reserve(r->set, 0);
    r->lacks_space = measure_margin(r->set) != POOL_MARGIN_INTACT;
    return !r->lacks_space;
}

/* On the home, the services need the space more than a saved snapshot does. */
static bool has_spare_space(struct pool_set *s)
{
    if (!pool_set_reserve(s, SUBPROCESS_PACE_BYTES))
        s->result.warning = bytes_str("the pool has no room for it");
    return !s->result.warning.len;
}

static bool keep_spare_space(void *arg)
{
    const struct reception *r = arg;

    return has_spare_space(r->set);
}

/* Without --chroot, paths in the stream could leave the directory. */
static bool receive_stream(struct pool_set *s, const char *incoming)
{
    struct backup_job *job = s->job;
    struct reception reception = {.set = s};
    struct subprocess receive = {
        .argv = (const char *[]){"btrfs", "--quiet", "receive", "-e", "--chroot", incoming, NULL},
        .pace = s->order->saved ? keep_spare_space : keep_headroom,
        .arg = &reception};
    char line[LINE_BYTES];

    offer_parents(s);
    read_line(line);
    if (line[0] == REFUSAL)
        return backup_job_fail(job, "the volume's %shost: %s", s->order->saved ? "previous " : "",
                               line + 1);
    if (s->pool.no_btrfs_reason || strcmp(line, KIND_BTRFS) != 0)
        return pool_rsync_receive(s, line);
    int status = subprocess_run(&receive, &job->mem);

    if (reception.lacks_space)
        return pool_set_refuse_copy(s);
    if (status == 0)
        return is_complete(find_received(s, incoming)) ||
               backup_job_fail(job, "the snapshot has arrived incomplete");
    if (strstr(receive.errors, "parent subvol") || strstr(receive.errors, "clone"))
        (void)file_write(pool_set_path(s, POOL_NO_PARENT), bytes_str(""), 0600);
    return backup_job_fail(job, "%s", subprocess_reason(&receive, &job->mem));
}

/* As a generation, it is retained like the data of a previous home. A previous home has them already. */
static bool retain_diverged(struct pool_set *s)
{
    const struct copy_snapshot *copy = &s->order->diverged;
    const char *snapshot = pool_set_snapshot_path(s, &copy->id);
    const char *retained = pool_set_live_path(s, &copy->id);

    return access(snapshot, F_OK) != 0 || access(retained, F_OK) == 0 ||
           access(pool_set_live_path(s, &copy->generation), F_OK) == 0 ||
           pool_subvolume_snapshot(&s->pool, snapshot, retained, /* read_only= */ false);
}

/* Passes that are too small for keep_headroom() add up. To refuse them all would also stop the copies of volumes that
 * do not grow, and the pass that brings a deletion. */
static bool check_growth(struct pool_set *s, const char *received)
{
    if (measure_margin(s) == POOL_MARGIN_INTACT)
        return true;
    (void)pool_set_reserve(s, 0);
    const char *previous = pool_set_find_newest_snapshot(s);

    return measure_margin(s) == POOL_MARGIN_INTACT ||
           (previous &&
            disk_measure_tree(received).allocated <= disk_measure_tree(previous).allocated) ||
           pool_set_refuse_copy(s);
}

static bool receive_snapshot(struct pool_set *s)
{
    struct backup_job *job = s->job;
    const char *incoming = pool_set_path(s, "incoming");
    const char *path = pool_set_path(s, "snap/%s", ulid_text(&s->order->snapshot.id).s);

    if (!pool_transfer_discard(s) || !pool_set_reserve(s, 0) || !retain_diverged(s) ||
        !backup_job_mkdir(job, pool_set_path(s, "snap")) || !backup_job_mkdir(job, incoming))
        return false;
    bool has_space = measure_margin(s) != POOL_MARGIN_CRITICAL || pool_set_refuse_copy(s);

    if (has_space && receive_stream(s, incoming) && backup_job_sync(job, incoming) &&
        check_growth(s, find_received(s, incoming)) && backup_job_rename(job, incoming, path)) {
        (void)unlink(pool_set_path(s, POOL_NO_PARENT));
        s->result.repaired = s->order->repair;
        return true;
    }
    const char *why = arena_str(&job->mem, buf_bytes(&job->why));

    (void)pool_transfer_discard(s);
    if (has_space && measure_margin(s) != POOL_MARGIN_INTACT) /* or the retries would add up */
        pool_await_cleaner(&s->pool);
    if (s->result.warning.len) /* the warning explains a lack of space */
        return backup_job_fail(job, BYTES_FMT "; %s", BYTES_ARG(s->result.warning), why);
    return backup_job_fail(job, "%s", why);
}

/* A read-only subvolume cannot be renamed into another directory. */
static bool install_saved(struct pool_set *s, const char *received)
{
    const char *path = pool_set_transferred_path(s);

    return pool_set_lock(s, /* create= */ false) &&
           backup_job_mkdir(s->job, pool_set_path(s, "saved")) &&
           (s->pool.no_btrfs_reason
                ? pool_plain_link(&s->pool, received, path)
                : pool_subvolume_snapshot(&s->pool, received, path, /* read_only= */ true));
}

static bool receive_saved(struct pool_set *s)
{
    struct backup_job *job = s->job;
    const char *incoming = pool_set_path(s, POOL_INCOMING_SAVED), *lock = pool_set_path(s, "snap");

    if (!backup_job_mkdir(job, lock) || !backup_job_lock(job, lock) ||
        !discard_directory(s, POOL_INCOMING_SAVED))
        return false;
    bool ok =
        access(pool_set_transferred_path(s), F_OK) == 0 ||
        (has_spare_space(s) && backup_job_mkdir(job, incoming) && receive_stream(s, incoming) &&
         backup_job_sync(job, incoming) && install_saved(s, find_received(s, incoming)));
    const char *why =
        arena_str(&job->mem, s->result.warning.len ? s->result.warning : buf_bytes(&job->why));

    (void)discard_directory(s, POOL_INCOMING_SAVED);
    if (!ok)
        return backup_job_fail(job, "%s", why);
    (void)unlink(pool_set_path(s, POOL_NO_PARENT));
    return backup_job_sync(job, s->directory);
}

bool pool_transfer_receive(struct pool_set *s)
{
    if (s->order->saved)
        return receive_saved(s);
    if (!pool_set_lock(s, /* create= */ true) || !pool_set_drop_mirror(s))
        return false;
    if (access(pool_set_snapshot_path(s, &s->order->snapshot.id), F_OK) != 0 &&
        !receive_snapshot(s))
        return false;
    if (!backup_job_sync(s->job, s->directory) || !pool_set_prune_generations(s))
        return false;
    pool_set_remove_links(s);
    pool_set_prune_snapshots(s);
    pool_older_rotate(s);
    s->result.snapshot = s->order->snapshot;
    return true;
}
