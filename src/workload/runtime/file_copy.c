#include "workload/runtime/file_copy.h"

#include "workload/runtime/beneath.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHUNK_BYTES (1u << 30)

struct fd_path {
    char s[32];
};

static struct fd_path path_of(int fd)
{
    struct fd_path path;

    snprintf(path.s, sizeof(path.s), "/proc/self/fd/%d", fd);
    return path;
}

static bool copy_contents(int from, int to)
{
    ssize_t sent;

    do
        sent = sendfile(to, from, NULL, CHUNK_BYTES);
    while (sent > 0);
    return sent == 0;
}

static int finish_copy(bool copied, int from, int to)
{
    int error = copied ? 0 : errno;

    if (from >= 0)
        close(from);
    if (to >= 0)
        close(to);
    return error;
}

int file_copy_create(int from, int dir, const char *name)
{
    int to = from >= 0 ? openat(dir, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600) : -1;
    struct stat st;
    bool copied = to >= 0 && fstat(from, &st) == 0 && copy_contents(from, to) &&
                  fchown(to, st.st_uid, st.st_gid) == 0 && fchmod(to, st.st_mode & 0777) == 0 &&
                  futimens(to, (struct timespec[]){st.st_atim, st.st_mtim}) == 0 &&
                  fsync(to) == 0 &&
                  linkat(AT_FDCWD, path_of(to).s, dir, name, AT_SYMLINK_FOLLOW) == 0;

    return finish_copy(copied, from, to);
}

int file_copy_overwrite(int from, int dir, const char *name)
{
    /* beneath_open() refuses links and devices, which a container may have put there. */
    int checked = from >= 0 ? beneath_open(dir, name, O_RDONLY, BENEATH_NO_LINKS) : -1;
    int to = checked >= 0 ? open(path_of(checked).s, O_WRONLY | O_TRUNC | O_CLOEXEC) : -1;
    int error = finish_copy(to >= 0 && copy_contents(from, to), from, to);

    if (checked >= 0)
        close(checked);
    return error;
}
