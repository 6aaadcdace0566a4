#include "daemon/store/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#define PID_CHARS      24
#define ORPHAN_WAIT_MS 5000
#define ORPHAN_POLL_MS 10

static long read_pid(int fd)
{
    char text[PID_CHARS] = {0};

    return pread(fd, text, sizeof(text) - 1, 0) > 0 ? strtol(text, NULL, 10) : 0;
}

/* Best effort: mutual exclusion depends on the lock, not on the pid. */
static void write_pid(int fd)
{
    char text[PID_CHARS];
    int len = snprintf(text, sizeof(text), "%ld\n", (long)getpid());

    if (ftruncate(fd, 0) == 0 && pwrite(fd, text, (size_t)len, 0) < 0)
        return;
}

static bool has_exited(long pid)
{
    return pid > 0 && kill((pid_t)pid, 0) != 0 && errno == ESRCH;
}

static int acquire_flock(int fd, long *ret_pid)
{
    for (int waited_ms = 0; flock(fd, LOCK_EX | LOCK_NB) != 0; waited_ms += ORPHAN_POLL_MS) {
        if (errno != EWOULDBLOCK)
            return -errno;
        *ret_pid = read_pid(fd);
        if (!has_exited(*ret_pid) || waited_ms >= ORPHAN_WAIT_MS)
            return LOCK_HELD;
        poll(NULL, 0, ORPHAN_POLL_MS);
    }
    return 0;
}

int lock_take(int *ret_fd, const char *path, long *ret_pid)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return -errno;
    int r = acquire_flock(fd, ret_pid);

    if (r) {
        close(fd);
        return r;
    }
    write_pid(fd);
    *ret_fd = fd;
    return 0;
}
