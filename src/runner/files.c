#include "runner/files.h"

#include "runtime/runfiles.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ASIDE       ".kith-new"
#define MODE        0644
#define FOLDER_MODE 0755

/* A folder below `base`, or -1 with errno. */
static int open_folder(const struct files *f, int base, const char *path)
{
    struct open_how how = {.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
                           .resolve =
                               f->boxed ? RESOLVE_IN_ROOT : RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};
    return (int)syscall(SYS_openat2, base, path, &how, sizeof how);
}

/* The folder that the file is to lie in, with all above it, made where they are missing. Always from `base` on, since a
 * link in between may begin there again. -1 with errno. */
static int open_parent(const struct files *f, int base, char *path)
{
    int above = open_folder(f, base, ".");
    for (char *slash = strchr(path, '/'); above >= 0 && slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        const char *last = strrchr(path, '/');
        int next = open_folder(f, base, path);
        last = last != NULL ? last + 1 : path;
        if (next < 0 && errno == ENOENT && mkdirat(above, last, FOLDER_MODE) == 0 &&
            fchownat(above, last, f->who.uid, f->who.gid, AT_SYMLINK_NOFOLLOW) == 0)
            next = open_folder(f, base, path);
        int why = errno;
        *slash = '/';
        close(above);
        above = next;
        errno = why;
    }
    return above;
}

/* 0, or 1 with errno. */
static int fill(const struct files *f, const struct file_spec *file, int fd)
{
    for (size_t at = 0; at < file->text.len;) {
        ssize_t put = write(fd, file->text.data + at, file->text.len - at);
        if (put < 0 && errno != EINTR)
            return 1;
        at += put > 0 ? (size_t)put : 0;
    }
    return fchown(fd, f->who.uid, f->who.gid) != 0 ||
           fchmod(fd, file->mode != 0 ? file->mode : MODE) != 0;
}

/* 0, or 1 with errno. */
static int put_into(const struct files *f, const struct file_spec *file, int parent,
                    const char *name)
{
    unlinkat(parent, ASIDE, 0);
    int fd = openat(parent, ASIDE, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return 1;
    int rc = fill(f, file, fd) != 0 || renameat(parent, ASIDE, parent, name) != 0;
    int why = errno;
    close(fd);
    if (rc != 0)
        unlinkat(parent, ASIDE, 0);
    errno = why;
    return rc;
}

/* 0, or as child_start(). */
static int put(const struct files *f, const struct file_spec *file, char *why, size_t why_size)
{
    char path[FILE_SPEC_PATH_MAX + 1];
    snprintf(path, sizeof path, BYTES_FMT, BYTES_ARG(file->path));
    char *below = path + (path[0] == '/'), *last = strrchr(below, '/');
    int base = open(f->folder, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int parent = base >= 0 ? open_parent(f, base, below) : -1;
    int rc = parent < 0 || put_into(f, file, parent, last != NULL ? last + 1 : below) != 0;
    if (rc != 0) {
        rc = child_is_of_host(errno) ? CHILD_HOST : CHILD_WRONG;
        snprintf(why, why_size, "cannot write its file %s: %s", path, strerror(errno));
    }
    if (parent >= 0)
        close(parent);
    if (base >= 0)
        close(base);
    return rc;
}

static int put_all(struct files *f, char *why, size_t why_size)
{
    int rc = 0;
    for (uint32_t i = 0; i < f->all.files_n && rc == 0; i++)
        rc = put(f, &f->all.files[i], why, why_size);
    return rc;
}

int files_begin(struct files *f, const struct run_intent *intent, char *why, size_t why_size)
{
    if (!runfiles_get(f->dir, &f->all, &f->mem))
        return 0;
    snprintf(f->folder, sizeof f->folder, BYTES_FMT, BYTES_ARG(intent->data_dir));
    if (child_user_of(intent, &f->who, why, why_size) != 0)
        return CHILD_WRONG;
    if (child_make_folder(f->folder, &f->who, why, why_size) != 0)
        return CHILD_HOST;
    return put_all(f, why, why_size);
}

int files_begin_boxed(struct files *f, const char *root, uid_t uid, gid_t gid, char *why,
                      size_t why_size)
{
    if (!runfiles_get(f->dir, &f->all, &f->mem))
        return 0;
    f->boxed = true;
    snprintf(f->folder, sizeof f->folder, "%s", root);
    f->who.uid = uid;
    f->who.gid = gid;
    return put_all(f, why, why_size);
}

static bool is_same(const struct files *f, uint32_t i, const struct file_spec *file)
{
    return i < f->all.files_n && bytes_equal(f->all.files[i].path, file->path) &&
           bytes_equal(f->all.files[i].text, file->text);
}

uint32_t files_renew(struct files *f, char *why, size_t why_size)
{
    struct arena mem = {0};
    struct run_files all;
    uint32_t changed = 0;
    if (!runfiles_get(f->dir, &all, &mem)) {
        arena_deinit(&mem);
        return 0;
    }
    for (uint32_t i = 0; i < all.files_n; i++)
        if (!is_same(f, i, &all.files[i]) && put(f, &all.files[i], why, why_size) == 0)
            changed |= 1u << i;
    arena_deinit(&f->mem);
    f->mem = mem;
    f->all = all;
    return changed;
}

void files_end(struct files *f)
{
    arena_deinit(&f->mem);
}
