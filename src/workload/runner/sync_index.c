#include "workload/runner/sync_index.h"

#include "lib/base/fnv.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define INDEX_FILE "index"

struct entry {
    uint64_t path, contents;
};

static int compare_paths(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;

    return (x->path > y->path) - (x->path < y->path);
}

bool sync_index_load(struct sync_index *index, const char *volume)
{
    char path[RUNDIR_PATH_MAX], line[64];
    FILE *file = rundir_path(path, volume, INDEX_FILE, NULL) ? fopen(path, "re") : NULL;

    if (!file)
        return false;
    for (; fgets(line, sizeof(line), file); index->loaded_n++) {
        char *rest;
        struct entry e = {.path = strtoull(line, &rest, 16)};

        e.contents = strtoull(rest, NULL, 16);
        buf_append(&index->entries, &e, sizeof(e));
    }
    fclose(file);
    if (index->loaded_n)
        qsort(index->entries.data, index->loaded_n, sizeof(struct entry), compare_paths);
    return true;
}

int sync_index_save(const struct sync_index *index, const char *volume)
{
    const struct entry *entries = (const void *)index->entries.data;
    struct buf text = {0};

    for (size_t i = 0; i < index->entries.len / sizeof(*entries); i++)
        buf_printf(&text, "%" PRIx64 " %" PRIx64 "\n", entries[i].path, entries[i].contents);
    int rc = rundir_write(volume, INDEX_FILE, buf_bytes(&text), /* sync= */ true);

    buf_deinit(&text);
    return rc;
}

void sync_index_deinit(struct sync_index *index)
{
    buf_deinit(&index->entries);
}

static struct entry *find_entry(const struct sync_index *index, const struct entry *key)
{
    return index->loaded_n
               ? bsearch(key, index->entries.data, index->loaded_n, sizeof(*key), compare_paths)
               : NULL;
}

uint64_t sync_index_get(const struct sync_index *index, const char *path)
{
    const struct entry *found =
        find_entry(index, &(struct entry){.path = fnv_add(FNV_INITIAL, bytes_str(path))});

    return found ? found->contents : SYNC_ABSENT;
}

void sync_index_set(struct sync_index *index, const char *path, uint64_t hash)
{
    struct entry next = {fnv_add(FNV_INITIAL, bytes_str(path)), hash};
    struct entry *found = find_entry(index, &next);

    if (found)
        *found = next;
    else
        buf_append(&index->entries, &next, sizeof(next));
}

bool sync_index_hash_file(int dir, const char *name, uint64_t *ret)
{
    char chunk[16384];
    struct stat st;
    ssize_t len = 0;

    *ret = SYNC_ABSENT;
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return errno == ENOENT;
    *ret = FNV_INITIAL ^ (st.st_mode & S_IFMT);
    if (S_ISLNK(st.st_mode) && (len = readlinkat(dir, name, chunk, sizeof(chunk))) > 0)
        *ret = fnv_add(*ret, bytes_of(chunk, (size_t)len));
    if (!S_ISREG(st.st_mode))
        return len >= 0;
    int fd = beneath_open(dir, name, O_RDONLY, BENEATH_NO_LINKS);

    if (fd < 0)
        return false;
    while ((len = read(fd, chunk, sizeof(chunk))) > 0)
        *ret = fnv_add(*ret, bytes_of(chunk, (size_t)len));
    close(fd);
    return len == 0;
}
