#include "workload/storage/sync_received.h"

#include "core/wire/text.h"
#include "lib/os/file.h"
#include "lib/os/procfs.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/container.h"
#include "workload/runtime/postgres_config.h"
#include "workload/runtime/postgres_wal.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/wal_merge.h"
#include "workload/storage/sync_receiver.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define OFFER        "offer"
#define BOOT         "boot"
#define PROCESS      "process"
#define DIRECTORY    (O_RDONLY | O_DIRECTORY | O_CLOEXEC)
#define KILL_POLL_US (5 * KITH_MS)
/* A promotion uses the snapshot that kithd has last heard of, while two more may be on the disk. */
#define PROMOTABLE_SNAPSHOTS 3

static const char *parent_path(struct backup_job *job)
{
    return arena_printf(&job->mem, "%s/data/" POSTGRES_WAL_DIRECTORY, job->data);
}

static const char *make_prefix(struct pool_set *s)
{
    return arena_printf(&s->job->mem, "%s.received.", ulid_text(&s->order->set).s);
}

static struct received locate_session(struct pool_set *s)
{
    const struct sync_offer *offer = &s->order->sync.offer;

    return (struct received){.job = s->job,
                             .set = s->directory,
                             .directory =
                                 arena_printf(&s->job->mem, "%s/%s%s", parent_path(s->job),
                                              make_prefix(s), ulid_text(&offer->session).s),
                             .offer = *offer};
}

static bool read_offer(struct received *r)
{
    struct bytes encoded = rundir_read(r->directory, OFFER, &r->job->mem);
    struct wire_error err;

    return (encoded.len && sync_offer_decode(&r->offer, encoded, &r->job->mem, &err) == 0) ||
           backup_job_fail(r->job, "it has none of the WAL of that session");
}

static bool is_same_boot(const struct received *r)
{
    char boot_id[PROCFS_BOOT_ID_LEN + 1];

    procfs_boot_id(boot_id);
    return (*boot_id && bytes_equal_str(rundir_read(r->directory, BOOT, &r->job->mem), boot_id)) ||
           backup_job_fail(r->job, "it has rebooted, so it may lack the last commits");
}

/* ---- the receiver's processes ---- */

bool sync_received_record_process(const struct received *r)
{
    const char *text =
        arena_printf(&r->job->mem, "%d %" PRIu64, (int)getpid(), procfs_start_time(getpid()));

    return rundir_write(r->directory, PROCESS, bytes_str(text), /* sync= */ false) == 0;
}

static bool await_unlock(const char *directory)
{
    struct arena mem = {0};
    int lock = open(arena_printf(&mem, "%s/lock", directory), O_RDONLY | O_CLOEXEC);
    bool ok = lock >= 0 && flock(lock, LOCK_SH) == 0;
    int error = errno;

    close(lock);
    arena_deinit(&mem);
    errno = error;
    return ok;
}

/* The lock proves that they run, so the pid is not from an earlier boot. */
static bool kill_receiver(struct backup_job *job, const char *directory)
{
    int lock;

    while ((lock = rundir_lock(directory)) < 0 && errno == EWOULDBLOCK) {
        struct arena mem = {0};
        char *start;
        pid_t pid =
            (pid_t)strtol(arena_str(&mem, rundir_read(directory, PROCESS, &mem)), &start, 10);

        if (pid > 1 && procfs_start_time(pid) == strtoull(start, NULL, 10))
            kill(-pid, SIGKILL);
        arena_deinit(&mem);
        usleep(KILL_POLL_US);
    }
    if (lock < 0)
        return backup_job_fail(job, "cannot lock %s: %s", directory, strerror(errno));
    close(lock);
    /* The container has the session's id, and may still be writing what it has read. */
    (void)await_unlock(arena_printf(&job->mem, "%s/" CONTAINER_TOOL_LOCKS "/%s", job->data,
                                    strrchr(directory, '.') + 1));
    return true;
}

/* ---- segments ---- */

static void close_if_open(int fd)
{
    if (fd >= 0)
        close(fd);
}

/* Opens pg_wal in a snapshot or a generation. Returns -1 with errno. */
static int open_wal_in(const struct received *r, const char *subvolume, struct arena *mem)
{
    int volume =
        open(arena_printf(mem, "%s/%s", subvolume, ulid_text(&r->offer.volume).s), DIRECTORY);
    int pgdata = volume >= 0 ? postgres_wal_open_pgdata(volume, r->offer.pgdata, mem) : -1;
    int wal =
        pgdata >= 0 ? beneath_open(pgdata, "pg_wal", O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS) : -1;
    int error = errno;

    close_if_open(volume);
    close_if_open(pgdata);
    errno = error;
    return wal;
}

static uint64_t find_oldest_end(const struct received *r, struct arena *mem)
{
    int dir = open(arena_printf(mem, "%s/snap", r->set), DIRECTORY);
    const char **names = dir >= 0 ? postgres_list_names(dir, mem) : NULL;
    uint64_t oldest = UINT64_MAX;
    size_t count = 0;

    close_if_open(dir);
    while (names && names[count])
        count++;
    for (size_t i = count; i-- > 0 && count - i <= PROMOTABLE_SNAPSHOTS;) {
        int wal = open_wal_in(r, arena_printf(mem, "%s/snap/%s/d", r->set, names[i]), mem);
        uint64_t lsn = wal >= 0 ? wal_merge_find_start(wal, mem) : 0;

        oldest = lsn < oldest ? lsn : oldest;
        close_if_open(wal);
    }
    return count ? oldest : 0;
}

/* The last segment stays, as evidence that none after it is missing. */
void sync_received_trim(const struct received *r, const char *view)
{
    struct arena mem = {0};
    struct wal_listing all = {0};
    int dir = open(view, DIRECTORY);

    if (dir >= 0 && wal_list(&all, dir, WAL_RECEIVING, &mem) && all.count > 2) {
        uint64_t lsn = find_oldest_end(r, &mem);

        for (size_t i = 0; i + 2 < all.count && all.items[i].lsn < lsn; i++)
            (void)unlinkat(dir, all.items[i].file.s, 0);
    }
    close_if_open(dir);
    arena_deinit(&mem);
}

/* Runs wal_merge_check() or wal_merge_apply(). */
static enum wal_merge_result run_merge(const struct received *r, const char *subvolume,
                                       enum wal_merge_result (*step)(const struct wal_merge *m))
{
    struct backup_job *job = r->job;
    struct wal_merge m = {
        .received = open(arena_printf(&job->mem, "%s/" RECEIVED_WAL, r->directory), DIRECTORY),
        .mem = &job->mem,
        .why = &job->why};

    buf_reset(&job->why);
    if (m.received >= 0 && (m.wal = open_wal_in(r, subvolume, &job->mem)) >= 0)
        return step(&m);
    backup_job_fail(job, "cannot open the WAL of the standby: %s", strerror(errno));
    return WAL_MERGE_FAILED;
}

bool sync_received_merge(struct pool_set *s, const char *copy)
{
    struct received r = locate_session(s);

    return read_offer(&r) && run_merge(&r, copy, wal_merge_apply) == WAL_MERGE_OK;
}

/* ---- the steps ---- */

bool sync_received_discard(struct pool_set *s, const struct ulid *except)
{
    struct backup_entries all = backup_job_list(s->job, parent_path(s->job));

    for (size_t i = 0; i < all.count; i++) {
        const struct backup_entry *entry = &all.items[i];

        if (!bytes_starts(bytes_str(entry->name), bytes_str(make_prefix(s))) ||
            (except && strstr(entry->name, ulid_text(except).s)))
            continue;
        if (!kill_receiver(s->job, entry->path) || !backup_job_remove(s->job, entry->path))
            return false;
    }
    if (all.count && !except)
        (void)rmdir(parent_path(s->job));
    return true;
}

/* The directory is on disk first, so that a reboot cannot lead to a second receiver. */
static bool begin_session(struct pool_set *s, const struct received *r)
{
    struct sync_offer offer = r->offer;
    char boot_id[PROCFS_BOOT_ID_LEN + 1];
    struct buf encoded = {0};

    if (!sync_received_discard(s, &offer.session))
        return false;
    offer.password = (struct bytes){0};
    sync_offer_encode(&encoded, &offer);
    procfs_boot_id(boot_id);
    errno =
        -file_make_directory(arena_printf(&s->job->mem, "%s/" RECEIVED_WAL, r->directory), 0700);
    int lock = errno ? -1 : rundir_lock(r->directory);
    bool ok = lock >= 0 &&
              rundir_write(r->directory, BOOT, bytes_str(boot_id), /* sync= */ true) == 0 &&
              rundir_write(r->directory, OFFER, buf_bytes(&encoded), /* sync= */ true) == 0 &&
              rundir_sync(parent_path(s->job)) == 0 &&
              (errno = -file_sync_directory_of(parent_path(s->job))) == 0;

    if (!ok)
        backup_job_fail(s->job, "cannot create %s: %s", r->directory, strerror(errno));
    ok = ok && sync_receiver_start(r, s->order->sync.receiver);
    close(lock);
    buf_deinit(&encoded);
    return ok;
}

static bool report_end(struct pool_set *s, const char *why, bool is_lost)
{
    s->result.sync = (struct sync_report){
        .error = wire_text_sanitize(&s->job->mem, arena_bytes(&s->job->mem, bytes_str(why)),
                                    SYNC_REPORT_ERROR_MAX),
        .lost = is_lost};
    return true;
}

const char *sync_received_describe_exit(const char *errors, struct arena *mem)
{
    const char *cause = strstr(errors, "FATAL:  ");

    if (strstr(errors, "pg_hba.conf"))
        return "the server refuses its receiver: add `" POSTGRES_HBA_RULE "` to the hba_file";
    if (!cause) /* a notice about the incomplete segment can come first */
        cause = strstr(errors, "pg_receivewal: error: ");
    if (!cause)
        cause = errors;
    int length = (int)strcspn(cause, "\n");

    return length ? arena_printf(mem, "%.*s", length, cause) : "its receiver was killed";
}

static bool await_receiver(struct pool_set *s)
{
    struct received r = locate_session(s);

    if (s->order->sync.receiver.len && access(r.directory, F_OK) != 0 && !begin_session(s, &r))
        return false;
    if (!read_offer(&r) || !is_same_boot(&r))
        return report_end(s, buf_cstr(&s->job->why), /* is_lost= */ true);
    if (!await_unlock(r.directory))
        return backup_job_fail(s->job, "cannot lock %s: %s", r.directory, strerror(errno));
    struct arena *mem = &s->job->mem;
    const char *errors = arena_str(mem, rundir_read(r.directory, RECEIVED_ERRORS, mem));

    return report_end(s, sync_received_describe_exit(errors, mem), /* is_lost= */ false);
}

/* Without the relay, the previous home can acknowledge no further commit. */
static bool seal_session(struct pool_set *s)
{
    struct received r = locate_session(s);

    if (!read_offer(&r) || !is_same_boot(&r))
        return report_end(s, buf_cstr(&s->job->why), /* is_lost= */ true);
    if (!kill_receiver(s->job, r.directory))
        return false;
    enum wal_merge_result result =
        run_merge(&r, pool_set_snapshot_path(s, &s->order->snapshot.id), wal_merge_check);

    if (result == WAL_MERGE_INCOMPLETE)
        return report_end(s, buf_cstr(&s->job->why), /* is_lost= */ true);
    return result == WAL_MERGE_OK;
}

bool sync_received_run(struct pool_set *s)
{
    switch (s->order->sync.step) {
    case SYNC_STEP_RECEIVE:
        return await_receiver(s);
    case SYNC_STEP_SEAL:
        return seal_session(s);
    default:
        return sync_received_discard(s, /* except= */ NULL);
    }
}
