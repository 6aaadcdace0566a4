#include "lib/os/file.h"

#include "lib/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_BYTES 4096

int file_read_all(int fd, struct buf *ret, size_t max)
{
    for (size_t before = ret->len; ret->len - before <= max;) {
        buf_reserve(ret, READ_BYTES);
        ssize_t n = read(fd, ret->data + ret->len, READ_BYTES);

        if (n == 0 || (n < 0 && errno != EINTR))
            return n == 0 ? 0 : -errno;
        ret->len += n > 0 ? (size_t)n : 0;
    }
    return FILE_TOO_LONG;
}

int file_read(struct buf *ret, const char *path, size_t max)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    size_t before = ret->len;

    if (fd < 0)
        return errno == ENOENT ? FILE_ABSENT : -errno;
    int result = file_read_all(fd, ret, max);

    if (result)
        ret->len = before;
    close(fd);
    return result;
}

int file_write_all(int fd, struct bytes content)
{
    while (content.len) {
        ssize_t n = write(fd, content.data, content.len);

        if (n < 0 && errno == EINTR)
            continue;
        if (n == 0)
            errno = ENOSPC;
        if (n <= 0)
            return -errno;
        content = bytes_of(content.data + n, content.len - (size_t)n);
    }
    return 0;
}

int file_sync_directory_of(const char *path)
{
    struct buf dir = {0};
    const char *slash = strrchr(path, '/');
    int r = 0;

    if (slash == path)
        buf_str(&dir, "/");
    else if (slash)
        buf_append(&dir, path, (size_t)(slash - path));
    else
        buf_str(&dir, ".");
    int fd = open(buf_cstr(&dir), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0 || fsync(fd))
        r = -errno;
    if (fd >= 0)
        close(fd);
    buf_deinit(&dir);
    return r;
}

int file_append(const char *path, struct bytes content, mode_t mode)
{
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, mode);

    if (fd < 0)
        return -errno;
    off_t before = lseek(fd, 0, SEEK_END);
    int r = before < 0 ? -errno : file_write_all(fd, content);

    if (!r && fdatasync(fd))
        r = -errno;
    if (r && before >= 0 && ftruncate(fd, before))
        r = -errno;
    close(fd);
    return r || before ? r : file_sync_directory_of(path);
}

/* Writes and syncs the temporary file. */
static int write_temporary(const char *temporary, struct bytes content, mode_t mode)
{
    int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, mode);

    if (fd < 0)
        return -errno;
    int r = fchmod(fd, mode) ? -errno : file_write_all(fd, content);

    if (!r && fsync(fd))
        r = -errno;
    if (close(fd) && !r)
        r = -errno;
    return r;
}

static int put_in_place(const char *temporary, const char *path, bool replace)
{
    if (replace)
        return rename(temporary, path) ? -errno : 0;
    int r = link(temporary, path) ? (errno == EEXIST ? FILE_EXISTS : -errno) : 0;

    unlink(temporary);
    return r;
}

static int write_file(const char *path, struct bytes content, mode_t mode, bool replace)
{
    struct buf temporary = {0};

    buf_printf(&temporary, "%s.%ld.new", path, (long)getpid());
    int r = write_temporary(buf_cstr(&temporary), content, mode);

    if (!r)
        r = put_in_place(buf_cstr(&temporary), path, replace);
    if (!r)
        r = file_sync_directory_of(path);
    else
        unlink(buf_cstr(&temporary));
    buf_deinit(&temporary);
    return r;
}

int file_write(const char *path, struct bytes content, mode_t mode)
{
    return write_file(path, content, mode, /* replace= */ true);
}

int file_create(const char *path, struct bytes content, mode_t mode)
{
    return write_file(path, content, mode, /* replace= */ false);
}

int file_replace(const char *temporary, const char *path)
{
    int r = put_in_place(temporary, path, /* replace= */ true);

    return r ? r : file_sync_directory_of(path);
}

int file_make_directory(const char *path, mode_t mode)
{
    char *copy = mem_str(path);
    int r = 0;

    for (char *slash = strchr(copy + 1, '/'); slash && !r; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (mkdir(copy, mode | S_IXUSR | S_IRUSR | S_IWUSR) && errno != EEXIST)
            r = -errno;
        *slash = '/';
    }
    if (!r && mkdir(copy, mode) && errno != EEXIST)
        r = -errno;
    mem_free(copy);
    return r;
}
