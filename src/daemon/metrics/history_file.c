#include "daemon/metrics/history_file.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "lib/os/log.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

struct history_file {
    void *memory;
    size_t bytes;
    struct history *content;
};

static void rename_damaged(const char *path, const char *why)
{
    struct buf new_path = {0};
    buf_printf(&new_path, "%s.damaged", path);
    if (rename(path, buf_cstr(&new_path)) == 0)
        log_line(LOG_WARN_, "the history in %s %s: it was renamed to %s, and a new history starts",
                 path, why, buf_cstr(&new_path));
    else
        log_line(LOG_WARN_, "the history in %s %s, and cannot be renamed: %s", path, why,
                 strerror(errno));
    buf_deinit(&new_path);
}

static int map_file(struct history_file *f, int fd, size_t bytes)
{
    f->memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (f->memory == MAP_FAILED)
        return errno;
    f->bytes = bytes;
    madvise(f->memory, bytes, MADV_RANDOM); /* no readahead: a sample touches only four pages */
    return 0;
}

static void unmap_file(struct history_file *f)
{
    if (f->bytes > 0)
        munmap(f->memory, f->bytes);
    f->bytes = 0;
}

/* Returns 0 or an errno. ENOENT also means that an unusable file was renamed. */
static int open_existing(struct history_file *f, const char *path)
{
    struct stat st;
    int fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW), problem = 0;
    if (fd < 0)
        return errno;
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size == 0)
        problem = LAYOUT_FOREIGN;
    /* Allocate again, in case the file was copied as a sparse file. */
    int error = problem == 0 ? posix_fallocate(fd, 0, st.st_size) : 0;
    if (error == 0 && problem == 0)
        error = map_file(f, fd, (size_t)st.st_size);
    close(fd);
    if (error != 0)
        return error;
    if (problem == 0)
        problem = history_open(&f->content, f->memory, f->bytes);
    if (problem == 0)
        return 0;
    unmap_file(f);
    rename_damaged(path, problem == LAYOUT_OTHER_VERSION ? "was written by another version of kithd"
                                                         : "is damaged");
    return ENOENT;
}

static int create_file(struct history_file *f, const char *path)
{
    size_t bytes = layout_bytes(&history_shape);
    int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno;
    int error = posix_fallocate(fd, 0, (off_t)bytes);
    if (error == 0)
        error = map_file(f, fd, bytes);
    close(fd);
    if (error != 0) {
        unlink(path);
        return error;
    }
    layout_format(f->memory, &history_shape);
    return history_open(&f->content, f->memory, f->bytes) != 0 ? EIO : 0;
}

struct history_file *history_file_open(const char *dir)
{
    struct history_file *f = mem_alloc(sizeof *f);
    struct buf path = {0};
    buf_printf(&path, "%s/" HISTORY_FILE_NAME, dir);
    int error = open_existing(f, buf_cstr(&path));
    if (error == ENOENT)
        error = create_file(f, buf_cstr(&path));
    if (error != 0) {
        log_line(LOG_WARN_,
                 "metric history is disabled: %s: %s (it needs %zu MiB up front; use --history off "
                 "if you do not want it)",
                 buf_cstr(&path), strerror(error), (layout_bytes(&history_shape) >> 20) + 1);
        history_file_close(f);
        f = NULL;
    }
    buf_deinit(&path);
    return f;
}

void history_file_close(struct history_file *f)
{
    if (f == NULL)
        return;
    history_close(f->content);
    unmap_file(f);
    mem_free(f);
}

struct history *history_file_content(const struct history_file *f)
{
    return f->content;
}

void history_file_release_pages(const struct history_file *f)
{
    madvise(f->memory, f->bytes, MADV_DONTNEED);
}
