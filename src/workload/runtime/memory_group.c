#include "workload/runtime/memory_group.h"

#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "workload/runtime/cgroup.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#define MEMINFO_MAX 512 /* for its first three lines */
#define VMSTAT_MAX  (16 << 10)
/* Not in the namespace `user`, which a container could write. */
#define KILLS_ATTRIBUTE "trusted.kith.oom_kills"
/* Of the memory, available: below the first, faults are counted, and below the second they can be thrashing. */
#define WATCHED_DIVISOR   4
#define THRASHING_DIVISOR 16
/* A backup that reads a large file replaces the page cache too, but causes no major faults. */
#define THRASHING_MAJOR_FAULTS_PER_S 30

struct memory_group memory_group_find(const char *root, pid_t pid)
{
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    const struct cgroup_mount *m = NULL;
    char process[16], group[PATH_MAX];
    struct buf dir = {0};

    /* In hybrid mode, v2 is mounted without the controller. */
    for (unsigned i = 0, n = cgroup_find_mounts(root, mounts); i < n; i++) {
        if (mounts[i].memory && (!m || m->v2))
            m = &mounts[i];
    }
    if (!m)
        return (struct memory_group){0};
    snprintf(process, sizeof(process), "%d", (int)pid);
    cgroup_find_of(root, process, m, group);
    buf_printf(&dir, "%s%s%s", root, m->point, group);
    struct memory_group g = {mem_str(buf_cstr(&dir)), dir.len - strlen(group), m->v2};

    buf_deinit(&dir);
    return g;
}

void memory_group_deinit(struct memory_group *g)
{
    mem_free(g->dir);
    *g = (struct memory_group){0};
}

/* Adds up the numbers that follow one of `keys` at the start of a line. `keys` ends with NULL. */
static uint64_t sum_numbers(const char *dir, const char *name, const char *const *keys)
{
    char path[PATH_MAX], line[128];
    uint64_t sum = 0;

    if (!dir || snprintf(path, sizeof(path), "%s/%s", dir, name) >= (int)sizeof(path))
        return 0;
    FILE *file = fopen(path, "re");

    if (!file)
        return 0;
    while (fgets(line, sizeof(line), file)) {
        for (const char *const *key = keys; *key; key++) {
            if (strncmp(line, *key, strlen(*key)) == 0)
                sum += strtoull(line + strlen(*key), /* end= */ NULL, 10);
        }
    }
    fclose(file);
    return sum;
}

/* Returns the number after `key`; 0 if there is none, as for the limit "max". */
static uint64_t read_number(const char *dir, const char *name, const char *key)
{
    return sum_numbers(dir, name, (const char *const[]){key, NULL});
}

struct memory_group memory_group_find_limited(const char *root, pid_t pid, uint64_t limit_bytes)
{
    struct memory_group g = memory_group_find(root, pid);
    uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE); /* the kernel rounds a limit down */

    for (char *end = g.dir ? g.dir + strlen(g.dir) : NULL; end;
         end = strrchr(g.dir + g.mount_len, '/')) {
        *end = '\0';
        if (read_number(g.dir, g.v2 ? "memory.max" : "memory.limit_in_bytes", "") / page_bytes ==
            limit_bytes / page_bytes)
            return g;
    }
    memory_group_deinit(&g);
    return g;
}

uint64_t memory_group_measure_held(const struct memory_group *g)
{
    static const char *const v1_keys[] = {"total_rss ", "total_shmem ", "total_swap ", NULL};
    static const char *const v2_keys[] = {
        "anon ", "shmem ", "kernel_stack ", "pagetables ", "sock ", "slab_unreclaimable ", NULL};
    uint64_t swapped = g->v2 ? read_number(g->dir, "memory.swap.current", "") : 0;

    return swapped + sum_numbers(g->dir, "memory.stat", g->v2 ? v2_keys : v1_keys);
}

static uint64_t count_recorded_kills(const struct memory_group *g)
{
    uint64_t count;

    return g->dir && getxattr(g->dir, KILLS_ATTRIBUTE, &count, sizeof(count)) == sizeof(count)
               ? count
               : 0;
}

uint64_t memory_group_count_kills(const struct memory_group *g)
{
    return read_number(g->dir, g->v2 ? "memory.events.local" : "memory.oom_control", "oom_kill ") +
           count_recorded_kills(g);
}

void memory_group_record_kill(const struct memory_group *g)
{
    uint64_t count = count_recorded_kills(g) + 1;

    setxattr(g->dir, KILLS_ATTRIBUTE, &count, sizeof(count), /* flags= */ 0);
}

uint64_t memory_group_count_ooms(const struct memory_group *g)
{
    return read_number(g->dir, "memory.events", "oom ");
}

void memory_group_set_kill_all(const struct memory_group *g, bool enabled)
{
    char path[PATH_MAX];

    if (!g->v2 || snprintf(path, sizeof(path), "%s/memory.oom.group", g->dir) >= (int)sizeof(path))
        return;
    FILE *file = fopen(path, "r+e");

    if (!file)
        return;
    fputs(enabled ? "1" : "0", file);
    fclose(file);
}

/* ---- the host ---- */

static int open_below(const char *root, const char *name)
{
    char path[PATH_MAX];

    snprintf(path, sizeof(path), "%s/%s", root, name);
    return open(path, O_RDONLY | O_CLOEXEC);
}

struct memory_gauge memory_gauge_open(const char *root, const struct memory_group *g)
{
    return (struct memory_gauge){.group = g,
                                 .meminfo_fd = open_below(root, "proc/meminfo"),
                                 .vmstat_fd = open_below(root, "proc/vmstat")};
}

void memory_gauge_close(struct memory_gauge *m)
{
    if (m->meminfo_fd >= 0)
        close(m->meminfo_fd);
    if (m->vmstat_fd >= 0)
        close(m->vmstat_fd);
}

/* Reads from the start until a whole line begins with `key`, or `text` is full. The kernel returns a page at a time. */
static void read_until(int fd, char *text, size_t size, const char *key)
{
    const char *found = NULL;

    text[0] = '\0';
    for (size_t len = 0; !found || !strchr(found + 1, '\n'); found = strstr(text, key)) {
        ssize_t n = pread(fd, text + len, size - 1 - len, (off_t)len);

        if (n <= 0)
            return;
        len += (size_t)n;
        text[len] = '\0';
    }
}

static uint64_t number_after(const char *text, const char *key)
{
    const char *found = strstr(text, key);

    return found ? strtoull(found + strlen(key), /* end= */ NULL, 10) : 0;
}

uint64_t memory_gauge_count_kills(const struct memory_gauge *m)
{
    char text[VMSTAT_MAX];

    read_until(m->vmstat_fd, text, sizeof(text), "\noom_kill ");
    return number_after(text, "\noom_kill ");
}

/* Returns whether the group has a limit. */
static bool apply_limit(struct memory_gauge *m, struct memory_level *level, const char *dir,
                        uint64_t host_bytes)
{
    bool v2 = m->group->v2;
    uint64_t limit = read_number(dir, v2 ? "memory.max" : "memory.limit_in_bytes", "");

    if (!limit || limit >= host_bytes)
        return false;
    uint64_t used = read_number(dir, v2 ? "memory.current" : "memory.usage_in_bytes", "");
    uint64_t cache =
        read_number(dir, "memory.stat", v2 ? "active_file " : "total_active_file ") +
        read_number(dir, "memory.stat", v2 ? "inactive_file " : "total_inactive_file ");

    used = used > cache ? used - cache : 0;
    uint64_t available = limit > used ? limit - used : 0;

    if (available < level->available_bytes) {
        *level = (struct memory_level){limit, available};
        m->source_len = strlen(dir);
    }
    return true;
}

struct memory_level memory_gauge_measure(struct memory_gauge *m, kith_time now_us)
{
    char text[MEMINFO_MAX];

    read_until(m->meminfo_fd, text, sizeof(text), "MemAvailable:");
    uint64_t host_bytes = number_after(text, "MemTotal:") << 10;
    struct memory_level level = {host_bytes, number_after(text, "MemAvailable:") << 10};
    const struct memory_group *g = m->group;

    m->source_len = 0;
    if (!g->dir || now_us < m->unlimited_until_us)
        return level;
    char *dir = mem_str(g->dir);
    bool is_limited = false;

    for (char *end = dir + strlen(dir); end; end = strrchr(dir + g->mount_len, '/')) {
        *end = '\0';
        is_limited |= apply_limit(m, &level, dir, host_bytes);
    }
    mem_free(dir);
    m->unlimited_until_us = is_limited ? 0 : now_us + MEMORY_GAUGE_LIMIT_INTERVAL;
    return level;
}

static struct memory_faults count_faults(const struct memory_gauge *m, kith_time now_us)
{
    struct memory_faults f = {.source_len = m->source_len, .time_us = now_us};
    const struct memory_group *g = m->group;
    char text[VMSTAT_MAX];

    if (!m->source_len) {
        read_until(m->vmstat_fd, text, sizeof(text), "\npgmajfault "); /* the later of the two */
        f.refaults = number_after(text, "\nworkingset_refault_file ");
        f.major_faults = number_after(text, "\npgmajfault ");
        return f;
    }
    snprintf(text, sizeof(text), "%.*s", (int)m->source_len, g->dir);
    f.refaults = read_number(text, "memory.stat",
                             g->v2 ? "workingset_refault_file " : "total_workingset_refault_file ");
    f.major_faults = read_number(text, "memory.stat", g->v2 ? "pgmajfault " : "total_pgmajfault ");
    return f;
}

static uint64_t per_second(uint64_t before, uint64_t after, kith_time elapsed_us)
{
    return after > before ? (after - before) * KITH_SEC / (uint64_t)elapsed_us : 0;
}

bool memory_gauge_detect_thrashing(struct memory_gauge *m, struct memory_level level,
                                   kith_time now_us)
{
    struct memory_faults before = m->faults;
    bool is_watched = level.available_bytes < level.total_bytes / WATCHED_DIVISOR;

    m->faults = is_watched ? count_faults(m, now_us) : (struct memory_faults){0};
    if (level.available_bytes >= level.total_bytes / THRASHING_DIVISOR || !before.time_us ||
        before.time_us >= now_us || before.source_len != m->source_len)
        return false;
    kith_time elapsed_us = now_us - before.time_us;
    uint64_t available_pages = level.available_bytes / (uint64_t)sysconf(_SC_PAGESIZE);

    return per_second(before.refaults, m->faults.refaults, elapsed_us) > available_pages &&
           per_second(before.major_faults, m->faults.major_faults, elapsed_us) >=
               THRASHING_MAJOR_FAULTS_PER_S;
}
