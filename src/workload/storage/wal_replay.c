#include "workload/storage/wal_replay.h"

#include "core/wire/gen/run.h"
#include "lib/calendar/civil.h"
#include "lib/os/clock.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/postgres_config.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/wal_mirror.h"
#include "workload/storage/live_wal.h"
#include "workload/storage/wal_chain.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIRECTORY       (O_RDONLY | O_DIRECTORY)
#define WINDOWS_QUOTED  3
#define TIMELINES_MAX   10000 /* that are skipped, whatever a label claims */
#define LOG_KEPT        ((size_t)16 << 10)
#define PGDATA_MOUNT    "/.kith/pgdata"
#define ARCHIVE_MOUNT   "/.kith/archive"
#define SAVED_AUTO_CONF POSTGRES_AUTO_CONF ".kith"
#define RECOVERY_SIGNAL "recovery.signal"

/* The limits make room for the prepared transactions and the slots that the data may have. The caller syncs. */
static const char settings[] = "hba_file = '" ARCHIVE_MOUNT "/pg_hba.conf'\n"
                               "ident_file = '/dev/null'\n"
                               "listen_addresses = ''\n"
                               "unix_socket_directories = '/dev/shm'\n"
                               "restore_command = 'cp " ARCHIVE_MOUNT "/%f %p'\n"
                               "recovery_target_timeline = current\n"
                               "recovery_target_action = promote\n"
                               "hot_standby = off\n"
                               "wal_level = logical\n"
                               "max_replication_slots = 1000\n"
                               "max_prepared_transactions = 1000\n"
                               "max_logical_replication_workers = 0\n"
                               "autovacuum = off\n"
                               "shared_buffers = 64MB\n"
                               "wal_recycle = off\n"
                               "fsync = off\n";

/* pg_ctl would not wait for the end of the recovery, because the server takes no connections before. */
static const char script[] =
    "postgres -D " PGDATA_MOUNT " -c config_file=" ARCHIVE_MOUNT "/postgresql.conf &\n"
    "until grep -qs '^ready' " PGDATA_MOUNT "/postmaster.pid; do\n"
    "    kill -0 $! 2>/dev/null || exit 1\n"
    "    sleep 0.2\n"
    "done\n"
    "kill $! && wait $!\n";

static const char *format_time(struct backup_job *job, int64_t ms)
{
    struct buf text = {0};

    civil_print(&text, ms);
    const char *ret = arena_str(&job->mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

bool wal_replay_check_version(struct backup_job *job, const struct restic_snapshots *all,
                              const struct restic_snapshot *snapshot)
{
    if (!job->order.postgres)
        return true;
    struct wal_chain chain = wal_chain_read(all, job->order.slot, &job->mem);
    const struct wal_link *link = wal_chain_find_link(&chain, snapshot);
    uint32_t running = live_wal_read_control(job, live_wal_find_pgdata(job)).catalog;

    return !link || !running || link->mark.catalog == running ||
           backup_job_fail(
               job,
               "the snapshot %.*s is of another major version of PostgreSQL than the "
               "running server, so nothing was changed. Return to that version first, as "
               "with `kith service rollback --with-data`, or stop the service to restore it anyway",
               RESTIC_SHORT_ID, snapshot->id);
}

/* ---- the WAL ---- */

static bool fail_outside(struct backup_job *job, const struct wal_chain *chain)
{
    struct wal_status found = {0};
    const char *covered = "";

    if (chain->count)
        wal_chain_list_windows(&found, chain, chain->links[chain->count - 1].mark.catalog,
                               &job->mem);
    for (uint32_t i = found.windows_n > WINDOWS_QUOTED ? found.windows_n - WINDOWS_QUOTED : 0;
         i < found.windows_n; i++)
        covered = arena_printf(&job->mem, "%s%s %s to %s", covered,
                               *covered ? ", and" : ". The newest backups have the WAL from",
                               format_time(job, found.windows[i].from_ms + 999),
                               format_time(job, found.windows[i].until_ms));
    return backup_job_fail(
        job,
        "%s is outside the windows that `kith backups -o wide` shows, so nothing was "
        "changed%s. --snapshot restores a backup as it is",
        format_time(job, job->order.at_ms), covered);
}

static bool move_segments(int from, int to, struct arena *mem)
{
    struct wal_listing all;
    bool ok = from >= 0 && to >= 0 && wal_list(&all, from, /* suffix= */ NULL, mem);

    for (size_t i = 0; ok && i < all.count; i++)
        ok = renameat(from, all.items[i].file.s, to, all.items[i].file.s) == 0;
    return ok;
}

static bool download_wal(struct restic *r, const struct wal_link *link, int archive)
{
    struct backup_job *job = r->job;
    const char *target = backup_job_path(job, BACKUP_WAL "/download");
    const char *path = link->is_tail ? "/."
                                     : arena_printf(&job->mem, "/" BYTES_FMT "/pg_wal",
                                                    BYTES_ARG(link->mark.pgdata));
    const char *argv[] = {"restore",
                          "--no-lock",
                          "--quiet",
                          "--target",
                          target,
                          link->snapshot->id,
                          link->is_tail ? NULL : "--include",
                          path,
                          NULL};

    if (!backup_job_check_space(job, job->workspace, link->mark.end - link->parent->mark.anchor,
                                "the WAL") ||
        !restic_run(r, &(struct subprocess){.argv = argv}))
        return false;
    int wal = beneath_open_in(target, path, DIRECTORY, BENEATH_NO_LINKS);
    bool ok = move_segments(wal, archive, &job->mem) ||
              backup_job_fail(job, "cannot take the WAL of the snapshot %.*s: %s", RESTIC_SHORT_ID,
                              link->snapshot->id, strerror(errno));

    if (wal >= 0)
        close(wal);
    return ok && backup_job_remove(job, target);
}

/* Returns the backup that the present data may continue up to the order's time, or NULL. */
static const struct wal_link *find_live_base(struct backup_job *job, const struct wal_chain *chain,
                                             const struct restic_snapshots *all)
{
    if (!live_wal_may_continue(job))
        return NULL;
    const struct wal_link *last =
        wal_chain_find_base(chain, &job->order.postgres->status.mark,
                            restic_find_newest(all, restic_host(job), /* until_ms= */ 0));

    return last && last->mark.time_ms <= job->order.at_ms &&
                   job->order.at_ms <= clock_wall_us() / KITH_MS
               ? last
               : NULL;
}

static bool gather_wal(struct wal_replay *ret, struct restic *r, const struct restic_snapshots *all,
                       const struct wal_chain *chain, int archive)
{
    struct backup_job *job = r->job;
    const char *time = format_time(job, job->order.at_ms);
    const struct wal_link *link = wal_chain_find_time(chain, job->order.at_ms);
    const struct wal_link *base = link ? link->parent : find_live_base(job, chain, all);
    struct wal_mark last = link ? link->mark : (struct wal_mark){0};

    if (!base)
        return fail_outside(job, chain);
    *ret = (struct wal_replay){.base = base->snapshot, .mark = base->mark};
    if (link ? !download_wal(r, link, archive)
             : !live_wal_copy(job, &last, &base->mark, backup_job_path(job, BACKUP_WAL)))
        return backup_job_fail(job, "cannot reach %s, so nothing was changed: %s", time,
                               buf_cstr(&job->why));
    return wal_marks_find_stop(&ret->stop, archive, &base->mark, last.end, job->order.at_ms) ||
           backup_job_fail(job,
                           "cannot reach %s, so nothing was changed: the WAL after the snapshot "
                           "%.*s has a gap. --snapshot restores that backup as it is",
                           time, RESTIC_SHORT_ID, base->snapshot->id);
}

bool wal_replay_prepare(struct wal_replay *ret, struct restic *r,
                        const struct restic_snapshots *all)
{
    struct backup_job *job = r->job;
    struct wal_chain chain = wal_chain_read(all, job->order.slot, &job->mem);
    const char *path = backup_job_path(job, BACKUP_WAL);

    if (!restic_check_complete(job, all) || !backup_job_remove(job, path) ||
        !backup_job_mkdir(job, path))
        return false;
    int archive = open(path, DIRECTORY | O_CLOEXEC);
    /* Without a target, the server replays whatever it finds. */
    bool ok = gather_wal(ret, r, all, &chain, archive) &&
              (ret->stop.lsn || wal_mirror_prune(archive, UINT64_MAX, &job->mem) ||
               backup_job_fail(job, "cannot empty %s: %s", path, strerror(errno)));

    if (archive >= 0)
        close(archive);
    if (!ok)
        return false;
    ret->highest_timeline = live_wal_read_control(job, ret->mark.pgdata).timeline;
    for (size_t i = 0; i < chain.count; i++) {
        if (chain.links[i].mark.timeline > ret->highest_timeline)
            ret->highest_timeline = chain.links[i].mark.timeline;
    }
    return true;
}

/* The server copies each segment into pg_wal, and the data grow by at most about as much. */
uint64_t wal_replay_estimate_bytes(const struct wal_replay *replay)
{
    return replay->stop.lsn ? 2 * (replay->stop.lsn - replay->mark.anchor) : 0;
}

/* ---- the server's files ---- */

static bool write_readable(struct backup_job *job, const char *name, const char *text)
{
    const char *archive = backup_job_path(job, BACKUP_WAL);

    return rundir_write(archive, name, bytes_str(text), /* sync= */ false) == 0 &&
           chmod(arena_printf(&job->mem, "%s/%s", archive, name), 0644) == 0;
}

/* A server with this setting off deletes the times. */
static bool has_commit_times(int pgdata, struct arena *mem)
{
    int dir = beneath_open(pgdata, "pg_commit_ts", DIRECTORY, BENEATH_NO_LINKS);
    const char **names = dir >= 0 ? postgres_list_names(dir, mem) : NULL;

    if (dir >= 0)
        close(dir);
    return names && *names;
}

/* The server takes the first timeline that has no history file. */
static bool write_archive(const struct wal_replay *replay, struct backup_job *job, int pgdata)
{
    const char *target =
        replay->stop.lsn
            ? arena_printf(&job->mem, "recovery_target_lsn = '%" PRIX64 "/%" PRIX32 "'\n",
                           replay->stop.lsn >> 32, (uint32_t)replay->stop.lsn)
            : "";
    bool ok = chmod(backup_job_path(job, BACKUP_WAL), 0755) == 0 &&
              write_readable(job, "pg_hba.conf", "local all all reject\n") &&
              write_readable(job, "postgresql.conf",
                             arena_printf(&job->mem, "%s%strack_commit_timestamp = %d\n", settings,
                                          target, has_commit_times(pgdata, &job->mem)));

    for (uint64_t used = replay->mark.timeline + UINT64_C(1);
         ok && used <= replay->highest_timeline && used - replay->mark.timeline < TIMELINES_MAX;
         used++)
        ok = write_readable(job, arena_printf(&job->mem, "%08" PRIX64 ".history", used), "");
    return ok;
}

static bool rename_if_present(int dir, const char *from, const char *to)
{
    return renameat(dir, from, dir, to) == 0 || errno == ENOENT;
}

static bool remove_if_present(int dir, const char *name)
{
    return unlinkat(dir, name, 0) == 0 || errno == ENOENT;
}

/* What ALTER SYSTEM has set would apply even with another configuration file. */
static bool request_recovery(int pgdata, const struct stat *owner)
{
    return remove_if_present(pgdata, "postmaster.pid") &&
           remove_if_present(pgdata, RECOVERY_SIGNAL) &&
           rename_if_present(pgdata, POSTGRES_AUTO_CONF, SAVED_AUTO_CONF) &&
           mknodat(pgdata, RECOVERY_SIGNAL, S_IFREG | 0600, 0) == 0 &&
           fchownat(pgdata, RECOVERY_SIGNAL, owner->st_uid, owner->st_gid, AT_SYMLINK_NOFOLLOW) ==
               0;
}

static bool has_recovered(const struct wal_replay *replay, int pgdata)
{
    struct postgres_control control;

    return wal_marks_read_control(&control, pgdata) && control.is_shut_down &&
           control.timeline > replay->mark.timeline && control.checkpoint > replay->stop.lsn &&
           control.checkpoint >= replay->mark.end &&
           faccessat(pgdata, RECOVERY_SIGNAL, F_OK, AT_SYMLINK_NOFOLLOW) != 0;
}

/* ---- the container ---- */

static struct mount_spec make_mount(const char *source, struct bytes target, bool read_only)
{
    return (struct mount_spec){.kind = MOUNT_KIND_HOST,
                               .target = target,
                               .host = bytes_str(source),
                               .read_only = read_only,
                               .must_exist = true,
                               .options = bytes_str("nosuid,nodev")};
}

/* The parts are also where the service has them, because tablespaces are links to such paths. */
static void set_mounts(struct container_spec *container, struct backup_job *job,
                       const char *download, struct bytes pgdata)
{
    struct mount_spec *mounts = arena_array(&job->mem, container->mounts_n + 2, sizeof(*mounts));
    uint32_t n = 0;

    for (uint32_t i = 0; i < container->mounts_n; i++) {
        for (uint32_t k = 0; k < job->order.parts_n; k++) {
            struct bytes name = job->order.parts[k].name;

            if (!bytes_equal(container->mounts[i].host, name))
                continue;
            mounts[n++] =
                make_mount(arena_printf(&job->mem, "%s/" BYTES_FMT, download, BYTES_ARG(name)),
                           container->mounts[i].target, /* read_only= */ false);
            break;
        }
    }
    mounts[n++] = make_mount(arena_printf(&job->mem, "%s/" BYTES_FMT, download, BYTES_ARG(pgdata)),
                             bytes_str(PGDATA_MOUNT), /* read_only= */ false);
    mounts[n++] = make_mount(backup_job_path(job, BACKUP_WAL), bytes_str(ARCHIVE_MOUNT),
                             /* read_only= */ true);
    container->mounts = mounts;
    container->mounts_n = n;
}

/* Returns a file in memory with the run_intent, or -1. */
static int create_intent(struct backup_job *job, const char *download, struct bytes pgdata,
                         const struct stat *owner)
{
    const struct bytes argv[] = {bytes_str("sh"), bytes_str("-c"), bytes_str(script)};
    const struct bytes all = bytes_str("ALL");
    struct buf encoded = {0};
    struct run_intent intent;
    struct wire_error err;

    errno = EINVAL;
    if (run_intent_decode(&intent, job->order.postgres->replay, &job->mem, &err) != 0)
        return -1;
    randombytes_buf(intent.instance.b, sizeof(intent.instance.b));
    intent.argv = argv;
    intent.argv_n = sizeof(argv) / sizeof(*argv);
    intent.user = bytes_str(arena_printf(&job->mem, "%u:%u", owner->st_uid, owner->st_gid));
    intent.network.mode = NETWORK_MODE_NONE;
    intent.container.workdir = bytes_str("/");
    intent.container.cap_drop = &all;
    intent.container.cap_drop_n = 1;
    intent.container.no_new_privileges = true;
    set_mounts(&intent.container, job, download, pgdata);
    if (wire_check(&run_intent_struct, &intent, &err) != 0)
        return -1;
    run_intent_encode(&encoded, &intent);
    int fd = spawn_create_memfd(buf_bytes(&encoded));

    sodium_memzero(encoded.data, encoded.len);
    buf_deinit(&encoded);
    return fd;
}

static bool keep_end_of_log(void *arg)
{
    struct buf *log = arg;

    if (log->len > 2 * LOG_KEPT) {
        memmove(log->data, log->data + log->len - LOG_KEPT, LOG_KEPT);
        log->len = LOG_KEPT;
    }
    return true;
}

/* The server's last lines only report that it shuts down. */
static const char *find_reason(struct bytes log, struct arena *mem)
{
    const char *text = arena_str(mem, log), *fatal = strstr(text, "FATAL:");

    if (!fatal)
        fatal = strstr(text, "PANIC:");
    if (fatal)
        return arena_printf(mem, "%.*s", (int)strcspn(fatal, "\n"), fatal);
    return subprocess_reason(&(struct subprocess){.argv = (const char *[]){"postgres", NULL},
                                                  .errors = text,
                                                  .status = 1},
                             mem);
}

static bool run_server(struct backup_job *job, int intent)
{
    struct buf log = {0};
    struct spawn_plan plan = {.argv = (const char *[]){job->kith_run, "once", job->data, NULL},
                              .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_ERROR_PIPE, intent},
                              .fds_n = 4,
                              .death_signal = SIGTERM};
    struct spawn_result result = spawn_run_monitored(
        &plan,
        &(struct spawn_monitor){.errors = &log, .on_progress = keep_end_of_log, .arg = &log});
    bool ok = (!result.error && result.status == 0) ||
              backup_job_fail(job, "PostgreSQL cannot replay the WAL, so nothing was changed: %s",
                              result.error ? strerror(result.error)
                                           : find_reason(buf_bytes(&log), &job->mem));

    close(intent);
    buf_deinit(&log);
    return ok;
}

static bool replay_in(const struct wal_replay *replay, struct backup_job *job, const char *download,
                      int pgdata)
{
    struct stat owner;
    int intent = pgdata >= 0 && fstat(pgdata, &owner) == 0 && write_archive(replay, job, pgdata) &&
                         request_recovery(pgdata, &owner)
                     ? create_intent(job, download, replay->mark.pgdata, &owner)
                     : -1;

    if (intent < 0)
        return backup_job_fail(job, "cannot prepare the replay of " BYTES_FMT ": %s",
                               BYTES_ARG(replay->mark.pgdata), strerror(errno));
    if (!run_server(job, intent))
        return false;
    if (!has_recovered(replay, pgdata))
        return backup_job_fail(job,
                               "PostgreSQL has ended the replay early, so nothing was changed");
    return rename_if_present(pgdata, SAVED_AUTO_CONF, POSTGRES_AUTO_CONF) ||
           backup_job_fail(job, "cannot put " POSTGRES_AUTO_CONF " back: %s", strerror(errno));
}

bool wal_replay_run(const struct wal_replay *replay, struct backup_job *job, const char *download)
{
    int pgdata = beneath_open_in(download, arena_str(&job->mem, replay->mark.pgdata), DIRECTORY,
                                 BENEATH_NO_LINKS);
    bool ok = replay_in(replay, job, download, pgdata);

    if (pgdata >= 0)
        close(pgdata);
    job->result.replayed_ms = job->order.at_ms;
    return ok;
}
