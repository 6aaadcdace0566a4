#include "workload/storage/pool_mirror.h"

#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include "workload/runtime/rundir.h"
#include "workload/storage/local_copy.h"
#include "workload/storage/pausing.h"
#include "workload/storage/pool_set.h"
#include "workload/storage/tree_scan.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define STAMP        "stamp"
#define SLOW_PASS_US (2 * KITH_SEC) /* after a slower pass much may have changed, so run another */

/* Excluded from the mirror, because other tasks write these files without taking the lock. */
static const char *const working_files[] = {".*" POOL_INCOMING, ".*" POOL_RETIRED, NULL};

struct mirror {
    struct backup_job *job;
    const char *live, *directory;
    int64_t since_s; /* the mirror has all changes before this time; 0: unknown */
};

/* ---- the stamp: a file that records `since_s` ---- */

/* The mirror may not have been synced, so its stamp is valid only within one boot. */
static const char *format_stamp_scope(const struct mirror *m)
{
    char boot[PROCFS_BOOT_ID_LEN + 1];

    procfs_boot_id(boot);
    return arena_printf(&m->job->mem, " %s %s", boot, m->live);
}

/* This offset decreases when the wall clock is set back, which would make changes look older than they are. */
static int64_t clock_offset_us(void)
{
    return clock_wall_us() - clock_boot_us();
}

static bool read_stamp(struct mirror *m)
{
    char *text = arena_str(&m->job->mem, rundir_read(m->directory, STAMP, &m->job->mem));
    int64_t since_s = strtoll(text, &text, 10);
    int64_t offset_us = strtoll(text, &text, 10);

    if (strcmp(text, format_stamp_scope(m)) != 0 || clock_offset_us() < offset_us - KITH_SEC / 2)
        return backup_job_remove(m->job, arena_printf(&m->job->mem, "%s/" STAMP, m->directory));
    m->since_s = since_s;
    return true;
}

static bool write_stamp(struct mirror *m, int64_t offset_us)
{
    const char *text = arena_printf(&m->job->mem, "%" PRId64 " %" PRId64 "%s", m->since_s,
                                    offset_us, format_stamp_scope(m));

    return rundir_write(m->directory, STAMP, bytes_str(text), /* sync= */ false) == 0 ||
           backup_job_fail(m->job, "cannot write into %s: %s", m->directory, strerror(errno));
}

/* The last live pass has flushed the files that were changing, so even a write through mmap shows. */
static bool is_current(const struct mirror *m)
{
    return m->since_s &&
           !tree_scan_has_changes(m->live, working_files, m->since_s * KITH_SEC, KITH_NEVER);
}

int64_t pool_mirror_read_stamp_ms(struct pool *p, const char *live, const char *directory)
{
    struct mirror m = {.job = p->job, .live = live, .directory = directory};

    return read_stamp(&m) ? m.since_s * 1000 : 0;
}

bool pool_mirror_is_current(struct pool *p, const char *live, const char *directory,
                            int64_t stamp_ms)
{
    struct mirror m = {.job = p->job, .live = live, .directory = directory};

    return read_stamp(&m) && m.since_s * 1000 == stamp_ms && is_current(&m);
}

/* ---- passes ---- */

static bool check_space(void *arg, uint64_t bytes)
{
    const struct mirror *m = arg;

    return !bytes || backup_job_check_space(m->job, m->directory, bytes, "the snapshot");
}

static bool run_copy_pass(struct mirror *m, struct local_copy_pass *pass)
{
    pass->job = m->job;
    pass->since_s = m->since_s;
    pass->directories_file = arena_printf(&m->job->mem, "%s/directories", m->directory);
    pass->excluded = working_files;
    pass->reserve = check_space;
    pass->arg = m;
    return local_copy_directory(pass, m->live, arena_printf(&m->job->mem, "%s/d", m->directory));
}

static bool copy_live(struct mirror *m)
{
    struct local_copy_pass pass = {.live = true};
    int64_t offset_us = clock_offset_us(), began_s = local_copy_stamp();

    if (!run_copy_pass(m, &pass))
        return false;
    if (pass.partial)
        return true;
    m->since_s = began_s;
    return write_stamp(m, offset_us);
}

/* Copies while the services are paused or stopped, then checks that nothing was written meanwhile. The pause does
 * not reach every process: `kith exec` is one example. */
static bool copy_quiesced(struct mirror *m)
{
    kith_time began_us = clock_wall_us();

    if (!run_copy_pass(m, &(struct local_copy_pass){.strict = true}))
        return false;
    return !tree_scan_has_changes(m->live, working_files, began_us, clock_wall_us() + KITH_SEC) ||
           backup_job_fail(m->job, "a process outside of its services has written to the volume "
                                   "during the snapshot");
}

static bool copy_paused(struct mirror *m)
{
    struct pausing pause;
    bool copied = pausing_begin(&pause, m->job) && copy_quiesced(m);

    if (pausing_end(&pause, m->job))
        return copied;
    return backup_job_fail(m->job,
                           "the files that change cannot be copied within a pause of %u ms: "
                           "this volume needs a host with btrfs",
                           m->job->order.pause_ms);
}

bool pool_mirror_update(struct pool *p, const char *live, const char *directory)
{
    struct mirror m = {.job = p->job, .live = live, .directory = directory};
    kith_time began_us = clock_now_us();

    if (!backup_job_mkdir(p->job, directory) || !read_stamp(&m))
        return false;
    if (p->job->order.pause_ms)
        return copy_paused(&m);
    if (is_current(&m))
        return true;
    if (p->writers_stopped)
        return copy_quiesced(&m);
    if (!copy_live(&m) || (clock_now_us() - began_us > SLOW_PASS_US && !copy_live(&m)))
        return false;
    p->needs_pause = !is_current(&m);
    return !p->needs_pause;
}
