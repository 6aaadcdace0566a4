#include "workload/storage/pool_readers.h"

#include "lib/os/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/file.h>
#include <sys/utsname.h>
#include <unistd.h>

#define WAIT_US (10 * KITH_SEC) /* below the timeout of a stream */
#define POLL_US 10000

bool pool_readers_conflict(const char *release)
{
    return strverscmp(release, "6.17") >= 0;
}

/* Locks the directory above the snapshot. A lock on the snapshot is a pin, which its use as a parent takes too. */
bool pool_readers_await_turn(struct pool *p, const char *snapshot, enum pool_reader reader)
{
    struct utsname system;

    if (p->no_btrfs_reason || (uname(&system) == 0 && !pool_readers_conflict(system.release)))
        return true;
    const char *directory = dirname(arena_str(&p->job->mem, bytes_str(snapshot)));
    int lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    kith_time until_us = clock_now_us() + WAIT_US;

    while (lock < 0 || flock(lock, (reader == POOL_READER_SEND ? LOCK_EX : LOCK_SH) | LOCK_NB)) {
        if (errno != EWOULDBLOCK)
            return backup_job_fail(p->job, "cannot lock %s: %s", directory, strerror(errno));
        if (clock_now_us() >= until_us)
            return backup_job_fail(p->job, "the snapshot is still being copied to another place");
        usleep(POLL_US);
    }
    return true;
}
