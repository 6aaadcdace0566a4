#include "workload/runtime/rundir.h"

#include "core/wire/codec.h"
#include "lib/os/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MAX (8 << 20) /* above the largest possible intent */

bool rundir_path(char out[RUNDIR_PATH_MAX], const char *dir, const char *name, const char *file)
{
    int len = file == NULL ? snprintf(out, RUNDIR_PATH_MAX, "%s/%s", dir, name)
                           : snprintf(out, RUNDIR_PATH_MAX, "%s/%s/%s", dir, name, file);
    return len > 0 && len < RUNDIR_PATH_MAX;
}

int rundir_swap(const char *dir, const char *file, struct bytes content)
{
    char path[RUNDIR_PATH_MAX], spare[RUNDIR_PATH_MAX + 8];
    if (!rundir_path(path, dir, file, NULL)) {
        errno = ENAMETOOLONG;
        return 1;
    }
    snprintf(spare, sizeof spare, "%s.new", path);
    int fd = open(spare, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return 1;
    int rc = file_write_all(fd, content) != 0 || (lseek(fd, 0, SEEK_END) != (off_t)content.len &&
                                                  ftruncate(fd, (off_t)content.len) != 0);
    close(fd);
    return rc != 0 || (renameat2(AT_FDCWD, spare, AT_FDCWD, path, RENAME_EXCHANGE) != 0 &&
                       rename(spare, path) != 0);
}

int rundir_sync(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return 1;
    int rc = fsync(fd);
    close(fd);
    return rc < 0;
}

bool rundir_make(const char *dir, mode_t mode)
{
    return mkdir(dir, mode) == 0 || errno == EEXIST;
}

int rundir_write(const char *dir, const char *file, struct bytes content, bool sync)
{
    char path[RUNDIR_PATH_MAX], temp[RUNDIR_PATH_MAX + 8];
    if (!rundir_path(path, dir, file, NULL)) {
        errno = ENAMETOOLONG;
        return 1;
    }
    snprintf(temp, sizeof temp, "%s.new", path);
    int fd = open(temp, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return 1;
    int rc = file_write_all(fd, content) != 0 || (sync && fsync(fd) < 0);
    close(fd);
    if (rc != 0 || rename(temp, path) < 0)
        return 1;
    return sync ? rundir_sync(dir) : 0;
}

struct bytes rundir_read(const char *dir, const char *file, struct arena *mem)
{
    char path[RUNDIR_PATH_MAX];
    struct stat st;
    struct bytes nothing = {0};
    if (!rundir_path(path, dir, file, NULL))
        return nothing;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return nothing;
    if (fstat(fd, &st) < 0 || st.st_size <= 0 || st.st_size > FILE_MAX) {
        close(fd);
        return nothing;
    }
    uint8_t *data = arena_alloc(mem, (size_t)st.st_size);
    ssize_t got = read(fd, data, (size_t)st.st_size);
    close(fd);
    return got == st.st_size ? bytes_of(data, (size_t)got) : nothing;
}

bool rundir_read_intent(const char *dir, struct run_intent *ret, struct arena *mem)
{
    struct wire_error err;
    return run_intent_decode(ret, rundir_read(dir, "intent", mem), mem, &err) == 0;
}

bool rundir_read_state(const char *dir, struct run_state *ret, struct arena *mem)
{
    struct wire_error err;
    return run_state_decode(ret, rundir_read(dir, "state", mem), mem, &err) == 0;
}

bool rundir_read_source(const char *dir, struct run_source *ret, struct arena *mem)
{
    struct wire_error err;
    struct bytes file = rundir_read(dir, "source", mem);
    if (file.len > 0 && run_source_decode(ret, file, mem, &err) == 0)
        return true;
    *ret = (struct run_source){0};
    return false;
}

bool rundir_read_exit(const char *dir, struct run_exit *ret)
{
    struct arena mem = {0};
    struct wire_error err;
    struct bytes content = rundir_read(dir, "exit", &mem);
    bool ok = content.len > 0 && run_exit_decode(ret, content, &mem, &err) == 0;
    arena_deinit(&mem);
    return ok;
}

int rundir_lock(const char *dir)
{
    char path[RUNDIR_PATH_MAX];
    if (!rundir_path(path, dir, "lock", NULL)) {
        errno = ENAMETOOLONG;
        return -1;
    }
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0)
        return fd;
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

void rundir_clean(const char *dir)
{
    static const char *const files[] = {"intent", "state",     "exit",   "told", "files",
                                        "lease",  "lease.new", "passwd", "group"};
    char path[RUNDIR_PATH_MAX];
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (rundir_path(path, dir, files[i], NULL))
            unlink(path);
    if (rundir_path(path, dir, "lock", NULL))
        utimensat(AT_FDCWD, path, NULL, AT_SYMLINK_NOFOLLOW);
}

void rundir_remove(const char *dir)
{
    DIR *d = opendir(dir);
    if (d == NULL)
        return;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            unlinkat(dirfd(d), e->d_name, 0);
    closedir(d);
    rmdir(dir);
}

/* ---- configuration files ---- */

#define FILE_NAME "files"

static const char *write_if_changed(const char *dir, const struct run_files *all, bool *ret_changed,
                                    struct arena *mem)
{
    struct buf out = {0};
    const char *why = NULL;
    run_files_encode(&out, all);
    *ret_changed = !bytes_equal(buf_bytes(&out), rundir_read(dir, FILE_NAME, mem));
    if (*ret_changed && rundir_write(dir, FILE_NAME, buf_bytes(&out), /* sync= */ false) != 0)
        why = arena_printf(mem, "cannot write %s/" FILE_NAME ": %s", dir, strerror(errno));
    buf_deinit(&out);
    return why;
}

const char *runfiles_put(const char *dir, const struct file_spec *files, uint32_t files_n,
                         const struct procenv_directories *dirs, bool *ret_changed,
                         struct arena *mem)
{
    struct wire_error err;
    struct file_spec *all = arena_array(mem, files_n, sizeof *all);
    *ret_changed = false;
    if (files_n == 0)
        return NULL;
    for (uint32_t i = 0; i < files_n; i++) {
        all[i] = files[i];
        all[i].text = procenv_resolve(mem, files[i].text, dirs);
    }
    struct run_files resolved = {.files = all, .files_n = files_n};
    if (wire_check(&run_files_struct, &resolved, &err) != 0)
        return arena_printf(mem, "its files, after variable substitution: %s: %s", err.field,
                            err.why);
    return write_if_changed(dir, &resolved, ret_changed, mem);
}

bool runfiles_get(const char *dir, struct run_files *ret, struct arena *mem)
{
    struct wire_error err;
    struct bytes text = rundir_read(dir, FILE_NAME, mem);
    return text.len > 0 && run_files_decode(ret, text, mem, &err) == 0;
}
