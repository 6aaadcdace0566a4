#include "daemon/transfer/manifest.h"

#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "workload/runtime/beneath.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define MARGIN_S 2 /* file timestamps come from a coarse clock */
/* An arbitrary time in 1970. Tools that normalize times choose 0 or 1. */
#define OUTDATED_S 27182818

bool manifest_is_reliable(const char *dir)
{
    struct statfs fs;
    uint32_t type = statfs(dir, &fs) == 0 ? (uint32_t)fs.f_type : 0;

    return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC;
}

void manifest_set_command(struct program_plan *plan, const char *dir, bool flush, struct arena *mem)
{
    const char *recent = arena_printf(mem, "@%" PRId64, clock_wall_us() / KITH_SEC - MARGIN_S);
    /* clang-format off */
    const char *list[] = {
        "env", "--chdir=/", /* find fails in a directory that its user cannot enter */
        "find", dir, "-ignore_readdir_race", "-type", "f",
        "(", "-newerct", recent, "-printf", "- %P\\0", "-o", "-printf", "%i:%C@ %P\\0", ")"};
    /* clang-format on */
    const char *then_flush[] = {"-o", "-samefile", dir, "-exec", "sync", "-f", "{}", "+"};

    memset(plan->argv, 0, sizeof(plan->argv));
    memcpy(plan->argv, list, sizeof(list));
    if (flush)
        memcpy(&plan->argv[sizeof(list) / sizeof(*list)], then_flush, sizeof(then_flush));
}

static int compare_records(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The caller frees the array. */
static const char **split_records(struct bytes manifest, size_t *ret_n)
{
    const char *text = (const char *)manifest.data;
    size_t n = 0;

    for (size_t at = 0; at < manifest.len; at++)
        n += text[at] == '\0';
    const char **records = mem_alloc((n + 1) * sizeof(*records));

    for (size_t k = 0; k < n; k++, text += strlen(text) + 1)
        records[k] = text;
    *ret_n = n;
    return records;
}

/* rsync copies a file in any case if its place is empty or has something else. */
static bool outdate_file(int copy, const char *path)
{
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = OUTDATED_S}};
    int fd = beneath_open(copy, path, O_RDONLY, BENEATH_NO_LINKS);

    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR || errno == ELOOP;
    bool ok = futimens(fd, times) == 0;

    close(fd);
    return ok;
}

bool manifest_outdate_files(const char *copy, struct bytes previous, struct bytes current)
{
    int dir = open(copy, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    if (dir < 0)
        return false;
    size_t known_n, files_n;
    const char **known = split_records(previous, &known_n),
               **files = split_records(current, &files_n);
    bool ok = !current.len || current.data[current.len - 1] == '\0';

    qsort(known, known_n, sizeof(*known), compare_records);
    for (size_t k = 0; ok && k < files_n; k++) {
        const char *space = strchr(files[k], ' ');

        if (files[k][0] == '-' ||
            !bsearch(&files[k], known, known_n, sizeof(*known), compare_records))
            ok = space && outdate_file(dir, space + 1);
    }
    mem_free(known);
    mem_free(files);
    close(dir);
    return ok;
}
