#include "workload/runtime/cgroup.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool has_word(const char *list, const char *word)
{
    size_t len = strlen(word);
    for (const char *at = list; *at != '\0'; at += strcspn(at, ",\n"), at += *at != '\0')
        if (strncmp(at, word, len) == 0 && strchr(",\n", at[len]) != NULL)
            return true;
    return false;
}

/* Decodes the octal escapes of mountinfo, such as "\040" for a space. */
static void unescape_path(char *path)
{
    char *to = path;
    for (const char *from = path; *from != '\0'; to++) {
        unsigned code;
        if (*from == '\\' && sscanf(from + 1, "%3o", &code) == 1) {
            *to = (char)code;
            from += 4;
        } else {
            *to = *from++;
        }
    }
    *to = '\0';
}

/* Parses a line of mountinfo. Returns false unless it is a cgroup mount with a relevant controller. */
static bool read_mount(struct cgroup_mount *m, const char *line)
{
    char type[32], options[1024];
    const char *rest = strstr(line, " - ");
    if (rest == NULL || sscanf(line, "%*d %*d %*s %4095s %4095s", m->root, m->point) != 2 ||
        sscanf(rest, " - %31s %*s %1023s", type, options) != 2)
        return false;
    unescape_path(m->root);
    unescape_path(m->point);
    m->v2 = strcmp(type, "cgroup2") == 0;
    m->memory = m->v2 || (strcmp(type, "cgroup") == 0 && has_word(options, "memory"));
    m->cpu = m->v2 || (strcmp(type, "cgroup") == 0 && has_word(options, "cpu"));
    m->pids = m->v2 || (strcmp(type, "cgroup") == 0 && has_word(options, "pids"));
    return m->memory || m->cpu || m->pids;
}

void cgroup_find_of(const char *root, const char *process, const struct cgroup_mount *m,
                    char group[PATH_MAX])
{
    char path[PATH_MAX], line[PATH_MAX + 256];
    const char *controller = m->memory ? "memory" : m->cpu ? "cpu" : "pids";
    group[0] = '\0';
    snprintf(path, sizeof path, "%s/proc/%s/cgroup", root, process);
    FILE *file = fopen(path, "re");
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        char *list = strchr(line, ':');
        char *own = list != NULL ? strchr(list + 1, ':') : NULL;
        if (own == NULL)
            continue;
        *own++ = '\0';
        own[strcspn(own, "\n")] = '\0';
        if (m->v2 ? list[1] != '\0' : !has_word(list + 1, controller))
            continue;
        /* In a container, the mount's root may be the container's cgroup, which is then a prefix of this path. */
        size_t prefix_len = strcmp(m->root, "/") == 0 ? 0 : strlen(m->root);
        if (strncmp(own, m->root, prefix_len) == 0 && own[prefix_len] == '/' &&
            own[prefix_len + 1] != '\0')
            snprintf(group, PATH_MAX, "%s", own + prefix_len);
    }
    if (file != NULL)
        fclose(file);
}

void cgroup_find_own(const char *root, const struct cgroup_mount *m, char group[PATH_MAX])
{
    cgroup_find_of(root, "self", m, group);
}

/* Reads one number, or two if `second` is not NULL. A missing file or "max" leaves the outputs unchanged. */
static void read_numbers(const char *root, const struct cgroup_mount *m, const char *group,
                         const char *name, int64_t *first, int64_t *second)
{
    char path[3 * PATH_MAX];
    snprintf(path, sizeof path, "%s%s%s/%s", root, m->point, group, name);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return;
    if (fscanf(file, "%" SCNd64, first) == 1 && second != NULL &&
        fscanf(file, "%" SCNd64, second) != 1)
        *first = -1;
    fclose(file);
}

static uint64_t min_positive(uint64_t a, int64_t b)
{
    return b > 0 && (uint64_t)b < a ? (uint64_t)b : a;
}

/* Lowers *l to the limits of one cgroup. */
static void apply_group_limits(struct cgroup_limits *l, const char *root,
                               const struct cgroup_mount *m, const char *group)
{
    int64_t bytes = -1, quota_us = -1, period_us = 0;
    if (m->memory)
        read_numbers(root, m, group, m->v2 ? "memory.max" : "memory.limit_in_bytes", &bytes, NULL);
    if (m->cpu && m->v2)
        read_numbers(root, m, group, "cpu.max", &quota_us, &period_us);
    if (m->cpu && !m->v2) {
        read_numbers(root, m, group, "cpu.cfs_quota_us", &quota_us, NULL);
        read_numbers(root, m, group, "cpu.cfs_period_us", &period_us, NULL);
    }
    l->memory_bytes = min_positive(l->memory_bytes, bytes);
    if (quota_us > 0 && period_us > 0)
        l->cpu_millis = min_positive(l->cpu_millis, quota_us * 1000 / period_us);
}

unsigned cgroup_find_mounts(const char *root, struct cgroup_mount ret[CGROUP_MOUNTS_MAX])
{
    char path[PATH_MAX], *line = NULL;
    size_t size = 0;
    unsigned n = 0;
    snprintf(path, sizeof path, "%s/proc/self/mountinfo", root);
    FILE *file = fopen(path, "re");
    while (file != NULL && n < CGROUP_MOUNTS_MAX && getline(&line, &size, file) > 0)
        n += read_mount(&ret[n], line);
    free(line);
    if (file != NULL)
        fclose(file);
    return n;
}

struct cgroup_limits cgroup_limits(const char *root)
{
    struct cgroup_limits l = {.memory_bytes = UINT64_MAX, .cpu_millis = UINT64_MAX};
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    unsigned n = cgroup_find_mounts(root, mounts);
    for (unsigned i = 0; i < n; i++) {
        char group[PATH_MAX];
        cgroup_find_own(root, &mounts[i], group);
        apply_group_limits(&l, root, &mounts[i], group);
        for (char *slash; (slash = strrchr(group, '/')) != NULL;) {
            *slash = '\0';
            apply_group_limits(&l, root, &mounts[i], group);
        }
    }
    return l;
}
