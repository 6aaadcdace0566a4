#include "workload/runtime/memory_group.h"

#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "workload/runtime/cgroup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

/* Returns the number after `key` at the start of a line; 0 if there is none, as for the limit "max". */
static uint64_t read_number(const char *dir, const char *name, const char *key)
{
    char path[PATH_MAX], line[128];
    uint64_t number = 0;

    if (!dir || snprintf(path, sizeof(path), "%s/%s", dir, name) >= (int)sizeof(path))
        return 0;
    FILE *file = fopen(path, "re");

    if (!file)
        return 0;
    while (fgets(line, sizeof(line), file)) {
        if (strncmp(line, key, strlen(key)) == 0) {
            number = strtoull(line + strlen(key), /* end= */ NULL, 10);
            break;
        }
    }
    fclose(file);
    return number;
}

uint64_t memory_group_count_kills(const struct memory_group *g)
{
    return read_number(g->dir, g->v2 ? "memory.events.local" : "memory.oom_control", "oom_kill ");
}

uint64_t memory_group_count_all_kills(const char *root)
{
    return read_number(root, "proc/vmstat", "oom_kill ");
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

static void apply_limit(struct memory_level *level, const char *dir, bool v2, uint64_t host_bytes)
{
    uint64_t limit = read_number(dir, v2 ? "memory.max" : "memory.limit_in_bytes", "");

    if (!limit || limit >= host_bytes)
        return;
    uint64_t used = read_number(dir, v2 ? "memory.current" : "memory.usage_in_bytes", "");
    uint64_t cache =
        read_number(dir, "memory.stat", v2 ? "active_file " : "total_active_file ") +
        read_number(dir, "memory.stat", v2 ? "inactive_file " : "total_inactive_file ");

    used = used > cache ? used - cache : 0;
    uint64_t available = limit > used ? limit - used : 0;

    if (available < level->available_bytes)
        *level = (struct memory_level){limit, available};
}

struct memory_level memory_group_measure(const char *root, const struct memory_group *g)
{
    uint64_t host_bytes = read_number(root, "proc/meminfo", "MemTotal:") << 10;
    struct memory_level level = {host_bytes, read_number(root, "proc/meminfo", "MemAvailable:")
                                                 << 10};

    if (!g->dir)
        return level;
    char *dir = mem_str(g->dir);

    for (char *end = dir + strlen(dir); end; end = strrchr(dir + g->mount_len, '/')) {
        *end = '\0';
        apply_limit(&level, dir, g->v2, host_bytes);
    }
    mem_free(dir);
    return level;
}
