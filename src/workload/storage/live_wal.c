#include "workload/storage/live_wal.h"

#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/file_copy.h"
#include "workload/runtime/postgres_wal.h"
#include "workload/runtime/storage_layout.h"
#include "workload/runtime/wal_mirror.h"
#include "workload/storage/wal_marks.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define DIRECTORY      (O_RDONLY | O_DIRECTORY)
#define IDLE_ROUND_S   300 /* a round also makes room on a disk that has filled meanwhile */
#define ABSENT_ROUND_S 5   /* until the database is set up */

static void close_if_open(int fd)
{
    if (fd >= 0)
        close(fd);
}

/* ---- the volume ---- */

static bool open_volume(struct postgres_wal *ret, struct backup_job *job,
                        const struct backup_part *part, struct arena *mem)
{
    *ret = (struct postgres_wal){.data = job->data, .mem = mem, .why = &job->why};
    return postgres_wal_open(ret,
                             storage_volume_path(mem, job->data, &part->id, (struct bytes){0}));
}

/* Opens the volume of a running server. Returns its part, or NULL with nothing to close. */
static const struct backup_part *open_running(struct postgres_wal *ret, struct backup_job *job,
                                              struct arena *mem)
{
    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        const struct backup_part *part = &job->order.parts[i];

        if (part->directory.len)
            continue;
        if (open_volume(ret, job, part, mem) && ret->has_layout)
            return part;
        postgres_wal_close(ret);
        buf_reset(&job->why);
    }
    return NULL;
}

/* Opens the volume with this path of a snapshot, and returns that directory. Close the volume also after -1. */
static int open_by_path(struct postgres_wal *ret, struct backup_job *job, struct bytes pgdata)
{
    const char *path = arena_str(&job->mem, pgdata), *below = path + strcspn(path, "/");

    ret->volume = -1;
    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        const struct backup_part *part = &job->order.parts[i];

        if (!part->directory.len &&
            bytes_equal(part->name, bytes_of(path, (size_t)(below - path))) &&
            open_volume(ret, job, part, &job->mem))
            return postgres_wal_open_pgdata(ret->volume, bytes_str(below), &job->mem);
    }
    return -1;
}

struct bytes live_wal_find_pgdata(struct backup_job *job)
{
    struct postgres_wal wal;
    const struct backup_part *part = open_running(&wal, job, &job->mem);

    if (!part)
        return (struct bytes){0};
    postgres_wal_close(&wal);
    return bytes_str(arena_printf(&job->mem, BYTES_FMT "%s" BYTES_FMT, BYTES_ARG(part->name),
                                  wal.layout.pgdata.len ? "/" : "", BYTES_ARG(wal.layout.pgdata)));
}

struct postgres_control live_wal_read_control(struct backup_job *job, struct bytes pgdata)
{
    struct postgres_control control = {0};
    struct postgres_wal wal;
    int dir = open_by_path(&wal, job, pgdata);

    if (dir >= 0)
        (void)wal_marks_read_control(&control, dir);
    close_if_open(dir);
    postgres_wal_close(&wal);
    buf_reset(&job->why);
    return control;
}

/* ---- a copy ---- */

/* The control file is read first, so that the WAL has its checkpoint. Returns -1, possibly without a reason. */
static int open_current_wal(struct backup_job *job, struct postgres_control *ret, struct bytes path)
{
    struct postgres_wal wal;
    int pgdata = open_by_path(&wal, job, path), dir = -1;

    if (pgdata >= 0 && wal_marks_read_control(ret, pgdata)) {
        if (!postgres_wal_is_outside(&wal))
            dir = beneath_open(pgdata, "pg_wal", DIRECTORY, BENEATH_NO_LINKS);
        else if (postgres_wal_update_mirror(&wal))
            dir = beneath_open(wal.volume, POSTGRES_WAL_MIRROR, DIRECTORY, BENEATH_NO_LINKS);
    }
    close_if_open(pgdata);
    postgres_wal_close(&wal);
    return dir;
}

static bool is_wanted(int dir, const struct wal_listing *all, size_t i,
                      const struct wal_mark *since)
{
    const struct wal_segment *s = &all->items[i];

    return s->timeline == since->timeline && s->lsn + all->segment_bytes > since->anchor &&
           (s->is_open || wal_is_used(dir, s));
}

/* The volume is not locked, so that its passes go on. They may complete a segment, which renames it. */
static bool copy_segment(int source, int target, const struct wal_segment *s,
                         uint32_t segment_bytes)
{
    int from = beneath_open(source, s->file.s, O_RDONLY, BENEATH_NO_LINKS);

    if (from < 0)
        from = beneath_open(source, wal_format_name(s->timeline, s->lsn, segment_bytes, "").s,
                            O_RDONLY, BENEATH_NO_LINKS);
    errno = from < 0 ? 0 : file_copy_create(from, target, s->file.s);
    return errno == 0;
}

static bool copy_segments(struct backup_job *job, int source, int target,
                          const struct wal_mark *since)
{
    struct wal_listing all;
    bool ok = wal_list(&all, source, WAL_OPEN, &job->mem);
    uint64_t bytes = 0;

    for (size_t i = 0; i < all.count; i++)
        bytes += is_wanted(source, &all, i, since) && !all.items[i].is_open ? all.segment_bytes : 0;
    if (ok && !backup_job_check_space(job, job->workspace, bytes, "the WAL"))
        return false;
    for (size_t i = 0; ok && i < all.count; i++) {
        if (is_wanted(source, &all, i, since))
            ok = copy_segment(source, target, &all.items[i], all.segment_bytes);
    }
    return (ok && wal_mirror_complete(target, &job->mem)) ||
           backup_job_fail(job, "cannot copy the WAL: %s", strerror(errno));
}

/* A missing segment after the checkpoint would pass for the end. */
static bool has_gap_after(int dir, uint64_t lsn, struct arena *mem)
{
    struct wal_listing all;

    return !wal_list(&all, dir, WAL_OPEN, mem) || wal_find_gap(dir, &all, lsn);
}

bool live_wal_copy(struct backup_job *job, struct wal_mark *ret, const struct wal_mark *parent,
                   const char *target)
{
    int64_t began_ms = clock_wall_us() / KITH_MS;
    struct postgres_control control;
    int source = open_current_wal(job, &control, parent->pgdata);
    int copy = open(target, DIRECTORY | O_CLOEXEC);
    bool ok = source >= 0 && copy_segments(job, source, copy, parent) &&
              wal_marks_find_after(ret, copy, &control, parent) &&
              !has_gap_after(copy, parent->anchor, &job->mem);

    close_if_open(source);
    close_if_open(copy);
    if (!ok)
        return !job->why.len &&
               backup_job_fail(job, "the WAL since the last backup has a gap, or is of other data");
    ret->pgdata = parent->pgdata;
    ret->catalog = parent->catalog;
    ret->time_ms = began_ms;
    return true;
}

/* ---- the watch ---- */

struct watch {
    struct backup_job *job;
    const struct wal_mark *mark;
    enum wal_state state;
    bool has_checked_mark;
    int source; /* the server's WAL; -1: it has none outside the pool */
    struct wal_segment current, next;
    struct arena mem; /* of one round */
};

/* Comes before the mirror's update, so that no later segment is missed. */
static void note_position(struct watch *w, const struct postgres_wal *wal)
{
    struct wal_listing all = {0};

    w->source = open(postgres_wal_path(wal), DIRECTORY | O_CLOEXEC);
    if (w->source >= 0)
        (void)wal_list(&all, w->source, /* suffix= */ NULL, &w->mem);
    while (all.count && !wal_is_used(w->source, &all.items[all.count - 1]))
        all.count--;
    if (!all.count) {
        close_if_open(w->source);
        w->source = -1;
        return;
    }
    w->current = w->next = all.items[all.count - 1];
    w->next.lsn += all.segment_bytes;
    w->next.file = wal_format_name(w->next.timeline, w->next.lsn, all.segment_bytes, "");
}

/* Half of the limit leaves time for the backup. */
static bool is_filling(const struct watch *w, const struct postgres_wal *wal)
{
    uint64_t limit = disk_measure(postgres_wal_path(wal)).total / POSTGRES_WAL_KEPT_DIVISOR;

    return limit && w->current.lsn > w->mark->end + limit / 2;
}

static bool judge_mirror(struct watch *w, struct postgres_wal *wal)
{
    int mirror = beneath_open(wal->volume, POSTGRES_WAL_MIRROR, DIRECTORY, BENEATH_NO_LINKS);
    bool is_first = !w->has_checked_mark;

    if (mirror < 0)
        return backup_job_fail(w->job, "cannot open the copy of the WAL: %s", strerror(errno));
    if (w->current.timeline != w->mark->timeline ||
        has_gap_after(mirror, w->mark->anchor, &w->mem) ||
        (is_first && !wal_marks_verify(mirror, w->mark)))
        w->state = WAL_STATE_BROKEN;
    else if (is_filling(w, wal))
        w->state = WAL_STATE_FILLING;
    w->has_checked_mark = true;
    close(mirror);
    return !is_first || w->state == WAL_STATE_BROKEN ||
           postgres_wal_prune_mirror(wal, w->mark->anchor);
}

static bool is_set_up(struct watch *w, const struct postgres_wal *wal)
{
    int pgdata = postgres_wal_open_pgdata(wal->volume, wal->layout.pgdata, &w->mem);
    bool listens = *postgres_read_pid_file(pgdata, &w->mem).address;

    close_if_open(pgdata);
    return listens;
}

static bool run_round(struct watch *w)
{
    bool keeps_wal = w->job->order.postgres->is_own;
    struct postgres_wal wal;

    close_if_open(w->source);
    w->source = -1;
    arena_reset(&w->mem);
    if (!open_running(&wal, w->job, &w->mem))
        return true;
    if (postgres_wal_is_outside(&wal) && (w->state != WAL_STATE_UNKNOWN || is_set_up(w, &wal)))
        note_position(w, &wal);
    if (w->state == WAL_STATE_UNKNOWN && w->source >= 0) /* a backup would now get a mark */
        w->state = WAL_STATE_BROKEN;
    bool has_chain = w->state == WAL_STATE_CONTINUOUS || w->state == WAL_STATE_FILLING;
    bool ok = postgres_wal_set_keeping(&wal, keeps_wal) && postgres_wal_update_mirror(&wal) &&
              (!keeps_wal || !has_chain || w->source < 0 || judge_mirror(w, &wal));

    postgres_wal_close(&wal);
    return ok;
}

static void await_segment(const struct watch *w)
{
    for (int waited_s = 1; waited_s <= (w->source < 0 ? ABSENT_ROUND_S : IDLE_ROUND_S);
         waited_s++) {
        sleep(1);
        if (w->source >= 0 &&
            (wal_is_used(w->source, &w->next) ||
             faccessat(w->source, w->current.file.s, F_OK, AT_SYMLINK_NOFOLLOW) != 0))
            return;
    }
}

bool live_wal_watch(struct backup_job *job)
{
    const struct postgres_backup *order = job->order.postgres;

    if (!order)
        return backup_job_fail(job, "the request names no database");
    struct watch w = {
        .job = job, .mark = &order->status.mark, .state = order->status.state, .source = -1};
    bool ok;

    while ((ok = run_round(&w)) && order->is_own && w.state == order->status.state)
        await_segment(&w);
    job->result.wal.state = w.state;
    close_if_open(w.source);
    arena_deinit(&w.mem);
    return ok;
}
