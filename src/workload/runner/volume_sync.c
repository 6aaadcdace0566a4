#include "workload/runner/volume_sync.h"

#include "lib/base/volume_names.h"
#include "workload/runner/sync_index.h"
#include "workload/runner/tool.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/file_copy.h"
#include "workload/runtime/storage_layout.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define STAGING            "syncing"
#define PREVIOUS_SYNCS_MAX 5

/* A sync walks the local files once for each of these. */
enum pass { PASS_CHECK, PASS_COPY };

struct merge {
    struct arena mem;
    int volume;
    struct sync_index index;
    bool has_index, is_single_file;
    enum pass pass;
    const char *time; /* names the directories of the files that this sync replaces */
};

static int report_write_error(const char *path)
{
    fprintf(stderr, "cannot write %s: %s\n", path, strerror(errno));
    return 1;
}

static int open_directory(int parent, const char *name)
{
    return beneath_open(parent, name, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
}

static int save_replaced(struct merge *m, const char *area, int to, const char *name,
                         const char *path)
{
    const char *last;
    int dir = beneath_make_parent(
        m->volume, arena_printf(&m->mem, "%s/%s%s", area, m->time, path + 1),
        &(struct beneath_owner){geteuid(), getegid(), 0700}, BENEATH_NO_LINKS, &last);

    if (dir < 0)
        return report_write_error(area);
    /* A link also keeps the later writes of a process that has the file open. */
    int error =
        m->is_single_file
            ? file_copy_create(beneath_open(to, name, O_RDONLY, BENEATH_NO_LINKS), dir, last)
        : linkat(to, name, dir, last, 0) == 0 ? 0
                                              : errno;

    close(dir);
    errno = error;
    return error ? report_write_error(area) : 0;
}

/* Applies a local `chmod +x` to a file whose contents are not copied. */
static void copy_execute_bits(const struct stat *source, int to, const char *name)
{
    int fd = S_ISREG(source->st_mode) && (source->st_mode & 0111)
                 ? beneath_open(to, name, O_RDONLY, BENEATH_NO_LINKS)
                 : -1;
    struct stat target;

    if (fd < 0)
        return;
    if (fstat(fd, &target) == 0 && !(target.st_mode & 0111))
        (void)fchmod(fd, (target.st_mode & 0777) | (source->st_mode & 0111));
    close(fd);
}

/* `to` is -1 if the volume lacks the directory, which is then renamed as a whole. */
static int merge_file(struct merge *m, int from, int to, const char *name, const char *path)
{
    uint64_t base = sync_index_get(&m->index, path), local, live = SYNC_ABSENT;

    if (!sync_index_hash_file(from, name, &local) ||
        (to >= 0 && local != base && !sync_index_hash_file(to, name, &live)))
        return report_write_error(path);
    if (m->pass == PASS_COPY)
        sync_index_set(&m->index, path, local);
    if (to < 0 || local == base || local == live)
        return 0;
    bool was_written = live != SYNC_ABSENT && live != base;

    if (m->pass == PASS_CHECK) {
        if (!was_written || !m->has_index || m->is_single_file)
            return 0;
        fprintf(
            stderr,
            "%s has changed both locally and in the cluster: make the two equal with `kith cp`, and sync again\n",
            path);
        return 1;
    }
    if (live != SYNC_ABSENT &&
        save_replaced(m, was_written ? "replaced" : "previous", to, name, path) != 0)
        return 1;
    if (!m->is_single_file || live == SYNC_ABSENT)
        return renameat(from, name, to, name) == 0 ? 0 : report_write_error(path);
    errno = file_copy_overwrite(beneath_open(from, name, O_RDONLY, BENEATH_NO_LINKS), to, name);
    return errno ? report_write_error(path) : 0;
}

static int merge_directory(struct merge *m, int from, int to, const char *path);

static int merge_entry(struct merge *m, int from, int to, const char *name, const char *path)
{
    struct stat source, target;

    if (fstatat(from, name, &source, AT_SYMLINK_NOFOLLOW) != 0)
        return report_write_error(path);
    bool exists = to >= 0 && fstatat(to, name, &target, AT_SYMLINK_NOFOLLOW) == 0;

    if (exists && S_ISDIR(source.st_mode) != S_ISDIR(target.st_mode)) {
        fprintf(stderr, "%s is a directory on one side only: remove it from the volume\n", path);
        return 1;
    }
    if (exists && m->pass == PASS_COPY)
        copy_execute_bits(&source, to, name);
    if (!S_ISDIR(source.st_mode))
        return merge_file(m, from, to, name, path);
    if (exists) {
        int below = open_directory(to, name);

        return below < 0 ? report_write_error(path)
                         : merge_directory(m, open_directory(from, name), below, path);
    }
    if (m->pass == PASS_CHECK)
        return 0;
    if (merge_directory(m, open_directory(from, name), /* to= */ -1, path) != 0)
        return 1;
    return to < 0 || renameat(from, name, to, name) == 0 ? 0 : report_write_error(path);
}

/* Closes both descriptors. `from` may be -1 with errno. If `to` is -1, the files are only added to the index. */
static int merge_directory(struct merge *m, int from, int to, const char *path)
{
    DIR *entries = from >= 0 ? fdopendir(from) : NULL;
    int rc = entries ? 0 : report_write_error(path);

    while (entries && rc == 0) {
        errno = 0;
        const struct dirent *e = readdir(entries);

        if (!e) {
            rc = errno ? report_write_error(path) : 0;
            break;
        }
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            rc = merge_entry(m, from, to, e->d_name,
                             arena_printf(&m->mem, "%s/%s", path, e->d_name));
    }
    if (entries)
        closedir(entries);
    else if (from >= 0)
        close(from);
    if (to >= 0)
        close(to);
    return rc;
}

static int run_pass(struct merge *m, enum pass pass)
{
    int files = open_directory(m->volume, STORAGE_VOLUME_FILES);

    m->pass = pass;
    return files < 0 ? report_write_error(STORAGE_VOLUME_FILES)
                     : merge_directory(m, open_directory(m->volume, STAGING), files, ".");
}

/* A tar archive begins with the name of its first member, which is "./" for a directory. */
static bool has_single_file(const char *archive)
{
    char name[sizeof(BLOB_SINGLE_FILE)];
    int fd = open(archive, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return false;
    bool found = read(fd, name, sizeof(name)) == (ssize_t)sizeof(name) &&
                 memcmp(name, BLOB_SINGLE_FILE, sizeof(name)) == 0;

    close(fd);
    return found;
}

static int is_visible(const struct dirent *e)
{
    return e->d_name[0] != '.';
}

static void prune_previous(const char *volume, struct arena *mem)
{
    const char *dir = arena_printf(mem, "%s/previous", volume);
    struct dirent **syncs = NULL;
    int count = scandir(dir, &syncs, is_visible, alphasort);

    for (int i = 0; i < count; i++) {
        if (i < count - PREVIOUS_SYNCS_MAX)
            tool_remove_tree(arena_printf(mem, "%s/%s", dir, syncs[i]->d_name));
        free(syncs[i]);
    }
    free(syncs);
}

/* The first syncfs() keeps a power loss from replacing files with empty ones. */
int volume_sync_run(char *archive, const char *volume)
{
    struct merge m = {.is_single_file = has_single_file(archive)};
    struct timespec now;
    char *staging = arena_printf(&m.mem, "%s/" STAGING, volume);
    char *argv[] = {"tar",    "--extract", "--touch",     "--numeric-owner", "--force-local",
                    "--file", archive,     "--directory", staging,           NULL};
    int dir = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC), rc;

    clock_gettime(CLOCK_REALTIME, &now);
    m.time = arena_printf(&m.mem, "%lld.%09ld", (long long)now.tv_sec, now.tv_nsec);
    m.volume = dir;
    m.has_index = sync_index_load(&m.index, volume);
    tool_remove_tree(staging);
    if (dir < 0 || mkdir(staging, 0700) != 0)
        rc = report_write_error(staging);
    else if (tool_run_and_wait(argv, NULL, 0) != 0)
        rc = 1;
    else if (syncfs(dir) != 0)
        rc = report_write_error(volume);
    else
        rc = run_pass(&m, PASS_CHECK) || run_pass(&m, PASS_COPY);
    tool_remove_tree(staging);
    prune_previous(volume, &m.mem);
    if (rc == 0 && (syncfs(dir) != 0 || sync_index_save(&m.index, volume) != 0))
        rc = report_write_error(volume);
    if (dir >= 0)
        close(dir);
    sync_index_deinit(&m.index);
    arena_deinit(&m.mem);
    return rc;
}

int volume_sync_index(const char *volume)
{
    struct merge m = {.volume = -1, .pass = PASS_COPY};
    int files =
        beneath_open_in(volume, STORAGE_VOLUME_FILES, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
    int rc = merge_directory(&m, files, /* to= */ -1, ".") || sync_index_save(&m.index, volume);

    sync_index_deinit(&m.index);
    arena_deinit(&m.mem);
    return rc;
}
