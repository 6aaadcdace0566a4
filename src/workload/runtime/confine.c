#include "workload/runtime/confine.h"
#include "core/wire/container_rules.h"
#include "lib/os/spawn.h"
#include "workload/runtime/cgroup.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#define PARENT_GROUP   "kith-instances"
#define SCOPE          "/system.slice/" PARENT_GROUP ".scope"
#define RUNNER_GROUP   "hold"
#define PERIOD_US      100000u /* the kernel's default CFS period */
#define WEIGHT_DEFAULT 100u    /* of cpu.weight */
#define WEIGHT_MAX     10000u

#define SCOPE_POLL_NS      (20L * 1000 * 1000)
#define SCOPE_POLLS_MAX    1500 /* 30 s, for systemd or another kith-run on a busy host */
#define SCOPE_REFUSALS_MAX 50

static const char *const names[CONFINE_KINDS] = {"CPU", "memory", "processes"};

bool confine_has_limits(const struct usage_limits *l)
{
    return l->cpu_millis > 0 || l->cpu_shares > 0 || l->memory_bytes > 0 || l->processes > 0;
}

/* ---- files ---- */

/* Returns 0, or 1 with errno. */
static int write_control(const char *dir, const char *file, const char *text)
{
    char path[PATH_MAX + 64];
    snprintf(path, sizeof path, "%s/%s", dir, file);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd < 0)
        return 1;
    ssize_t wrote = write(fd, text, strlen(text));
    int error = errno;
    close(fd);
    errno = error;
    return wrote < 0;
}

static int write_number(const char *dir, const char *file, uint64_t value)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, value);
    return write_control(dir, file, text);
}

/* Reads a small file. The result is empty on failure. */
static void read_control(char *ret, size_t size, const char *dir, const char *file)
{
    char path[PATH_MAX + 512];
    snprintf(path, sizeof path, "%s/%s", dir, file);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd >= 0 ? read(fd, ret, size - 1) : 0;
    ret[got > 0 ? got : 0] = '\0';
    if (fd >= 0)
        close(fd);
}

/* ---- the parent of all instance groups ---- */

/* With v1 the parent is below kithd's own cgroup, so that kithd's limits also apply to its instances. */
static void find_parent_v1(char ret[PATH_MAX], const char *root, const struct cgroup_mount *m)
{
    char own[PATH_MAX];
    cgroup_find_own(root, m, own);
    if (snprintf(ret, PATH_MAX, "%s%s%s/" PARENT_GROUP, root, m->point, own) >= PATH_MAX)
        ret[0] = '\0';
}

static bool has_systemd(const char *root)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/run/systemd/system", root);
    return access(path, F_OK) == 0;
}

static void find_parent_v2(char ret[PATH_MAX], const char *root, const struct cgroup_mount *m)
{
    const char *below = has_systemd(root) ? SCOPE : "/" PARENT_GROUP;
    if (snprintf(ret, PATH_MAX, "%s%s%s", root, m->point, below) >= PATH_MAX)
        ret[0] = '\0';
}

/* Requests a delegated transient scope with this process in it. Returns whether systemd has queued the job. It
 * refuses if the scope exists. */
static bool request_scope(void)
{
    char pid[16];
    const char *argv[] = {
        "busctl",
        "--quiet",
        "call",
        "org.freedesktop.systemd1",
        "/org/freedesktop/systemd1",
        "org.freedesktop.systemd1.Manager",
        "StartTransientUnit",
        "ssa(sv)a(sa(sv))",
        PARENT_GROUP ".scope",
        "fail",
        /* seven properties */ "7",
        "PIDs",
        "au",
        "1",
        pid,
        "Delegate",
        "b",
        "true",
        "CollectMode",
        "s",
        "inactive-or-failed",
        "TimeoutStopUSec",
        "t",
        "10000000",
        "Before", /* units stop in reverse order, so kithd first stops its instances gracefully */
        "as",
        "1",
        "kithd.service",
        "After",
        "as",
        "1",
        "network.target",
        "TasksMax", /* the default would limit all instances together */
        "t",
        "18446744073709551615",
        /* no auxiliary units */ "0",
        NULL};
    snprintf(pid, sizeof pid, "%d", (int)getpid());
    return spawn_run(&(struct spawn_plan){.argv = argv}).status == 0;
}

static bool has_processes(const char *dir)
{
    char pids[4];
    read_control(pids, sizeof pids, dir, "cgroup.procs");
    return pids[0] != '\0';
}

/* cgroup v2 allows processes only in leaves, so kith-run moves into a sibling of the instance's group. That also
 * keeps the scope alive. systemd first creates the scope's group, and then moves the requester into it. The leaf must
 * not exist in between, or systemd would pull the requester out of it again. Returns 0, or 1 with errno. */
static int enter_scope(const char *parent)
{
    char leaf[PATH_MAX + 8];
    snprintf(leaf, sizeof leaf, "%s/" RUNNER_GROUP, parent);
    bool requested = false;
    for (int polls = 0, refusals = 0;; polls++) {
        if ((!has_processes(parent) || mkdir(leaf, 0755) == 0 || errno == EEXIST) &&
            write_control(leaf, "cgroup.procs", "0") == 0)
            return 0;
        if (polls == SCOPE_POLLS_MAX || refusals == SCOPE_REFUSALS_MAX)
            return 1;
        /* A refused request is repeated, because the previous scope may be shutting down. */
        requested = requested || request_scope();
        refusals += !requested;
        nanosleep(&(struct timespec){.tv_nsec = SCOPE_POLL_NS}, NULL);
    }
}

/* A write enables all controllers or none. If one is missing, enable them singly, so that only the limits that need
 * it fail. EBUSY means that another kith-run has just created the scope, and is still in its top group. */
static int enable_controllers(const char *dir)
{
    static const char *const controllers[] = {"+cpu", "+memory", "+pids"};
    for (int tries = 0; write_control(dir, "cgroup.subtree_control", "+cpu +memory +pids") != 0;
         tries++) {
        if (errno == ENOENT && access(dir, F_OK) == 0) {
            for (size_t i = 0; i < sizeof controllers / sizeof *controllers; i++)
                (void)write_control(dir, "cgroup.subtree_control", controllers[i]);
            break;
        }
        if (errno != EBUSY || tries == SCOPE_POLLS_MAX)
            return 1;
        nanosleep(&(struct timespec){.tv_nsec = SCOPE_POLL_NS}, NULL);
    }
    return 0;
}

static int prepare_v2(const char *parent, const char *root, const struct cgroup_mount *m)
{
    char top[PATH_MAX];
    if (has_systemd(root))
        return enter_scope(parent) != 0 || enable_controllers(parent) != 0;
    snprintf(top, sizeof top, "%s%s", root, m->point);
    return enable_controllers(top) != 0 || (mkdir(parent, 0755) != 0 && errno != EEXIST) ||
           enable_controllers(parent) != 0;
}

/* ---- cpu.idle ---- */

static bool is_idle(const char *dir)
{
    char text[4];
    read_control(text, sizeof text, dir, "cpu.idle");
    return text[0] == '1';
}

static void set_idle(const char *dir, bool idle)
{
    if (is_idle(dir) != idle)
        (void)write_control(dir, "cpu.idle", idle ? "1" : "0"); /* since Linux 5.15 */
}

static bool all_are_idle(const char *parent)
{
    DIR *groups = opendir(parent);
    bool all = groups != NULL;
    for (const struct dirent *e; all && (e = readdir(groups)) != NULL;) {
        char dir[PATH_MAX + 264];
        if (e->d_type != DT_DIR || e->d_name[0] == '.' || strcmp(e->d_name, RUNNER_GROUP) == 0)
            continue;
        snprintf(dir, sizeof dir, "%s/%s", parent, e->d_name);
        all = !has_processes(dir) || is_idle(dir);
    }
    if (groups != NULL)
        closedir(groups);
    return all;
}

void confine_set_idle(const char *dir, bool idle)
{
    char parent[PATH_MAX];
    const char *name = strrchr(dir, '/');
    if (name == NULL)
        return;
    set_idle(dir, idle);
    snprintf(parent, sizeof parent, "%.*s", (int)(name - dir), dir);
    set_idle(parent, idle && all_are_idle(parent));
}

static void clear_parent_idle(const char *root)
{
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    unsigned n = cgroup_find_mounts(root, mounts);
    for (unsigned i = 0; i < n; i++) {
        char parent[PATH_MAX];
        (mounts[i].v2 ? find_parent_v2 : find_parent_v1)(parent, root, &mounts[i]);
        set_idle(parent, false);
    }
}

/* ---- an instance's groups ---- */

static bool has_limit(const struct usage_limits *l, int kind)
{
    const uint64_t values[CONFINE_KINDS] = {l->cpu_millis, l->memory_bytes, l->processes};
    return values[kind] > 0 || (kind == CONFINE_CPU && l->cpu_shares > 0);
}

/* Finds the hierarchy that has the controller. In hybrid mode, v2 may be mounted without any. */
static const struct cgroup_mount *find_mount(const char *root, const struct cgroup_mount *mounts,
                                             unsigned n, int kind)
{
    static const char *const controllers[CONFINE_KINDS] = {"cpu", "memory", "pids"};
    for (unsigned i = 0; i < n; i++) {
        const struct cgroup_mount *m = &mounts[i];
        char top[PATH_MAX], list[512];
        if (!(kind == CONFINE_CPU ? m->cpu : kind == CONFINE_MEMORY ? m->memory : m->pids))
            continue;
        if (!m->v2)
            return m;
        snprintf(top, sizeof top, "%s%s", root, m->point);
        read_control(list, sizeof list, top, "cgroup.controllers");
        for (char *rest = list, *name; (name = strsep(&rest, " \n")) != NULL;)
            if (strcmp(name, controllers[kind]) == 0)
                return m;
    }
    return NULL;
}

static int limit_quota(const char *dir, bool v2, uint64_t cpu_millis)
{
    char quota[48];
    uint64_t quota_us = cpu_millis * PERIOD_US / 1000;
    snprintf(quota, sizeof quota, "%" PRIu64 " %u", quota_us, PERIOD_US);
    if (v2)
        return write_control(dir, "cpu.max", quota);
    /* EINVAL means that an ancestor has a lower quota, which then applies. */
    return write_number(dir, "cpu.cfs_period_us", PERIOD_US) != 0 ||
           (write_number(dir, "cpu.cfs_quota_us", quota_us) != 0 && errno != EINVAL);
}

/* The weight is proportional to the shares, so that both cgroup versions divide the CPUs alike. */
static int set_shares(const char *dir, bool v2, uint32_t shares)
{
    uint32_t weight = (shares * WEIGHT_DEFAULT + CPU_SHARES_DEFAULT - 1) / CPU_SHARES_DEFAULT;
    return v2 ? write_number(dir, "cpu.weight", weight < WEIGHT_MAX ? weight : WEIGHT_MAX)
              : write_number(dir, "cpu.shares", shares);
}

static int limit_memory(const char *dir, bool v2, const struct usage_limits *l)
{
    if (write_number(dir, v2 ? "memory.max" : "memory.limit_in_bytes", l->memory_bytes) != 0)
        return 1;
    /* Without swap accounting the files for swap are missing. v1 can then still avoid swapping. */
    if (v2) {
        (void)write_number(dir, "memory.swap.max", l->swap_bytes);
        (void)write_number(dir, "memory.oom.group", l->oom_kill != OOM_KILL_PROCESS);
    } else if (write_number(dir, "memory.memsw.limit_in_bytes", l->memory_bytes + l->swap_bytes) !=
                   0 &&
               l->swap_bytes == 0) {
        (void)write_control(dir, "memory.swappiness", "0");
    }
    return 0;
}

/* Returns 0, or 1 with errno. */
static int apply_limit(const char *dir, bool v2, const struct usage_limits *l, int kind)
{
    switch (kind) {
    case CONFINE_CPU:
        return (l->cpu_millis > 0 && limit_quota(dir, v2, l->cpu_millis) != 0) ||
               (l->cpu_shares > 0 && set_shares(dir, v2, l->cpu_shares) != 0);
    case CONFINE_MEMORY:
        return limit_memory(dir, v2, l);
    default:
        return write_number(dir, "pids.max", l->processes);
    }
}

static int report_missing_controller(int kind, char *why, size_t why_size)
{
    snprintf(why, why_size, "this host cannot limit %s: the cgroup controller is not available",
             names[kind]);
    return 1;
}

int confine_check(const char *root, const struct usage_limits *l, char *why, size_t why_size)
{
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    unsigned n = cgroup_find_mounts(root, mounts);
    for (int kind = 0; kind < CONFINE_KINDS; kind++) {
        if (has_limit(l, kind) && find_mount(root, mounts, n, kind) == NULL)
            return report_missing_controller(kind, why, why_size);
    }
    return 0;
}

int confine_make(struct confined *ret, const char *root, const struct usage_limits *l,
                 const char *name, char *why, size_t why_size)
{
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    unsigned n = cgroup_find_mounts(root, mounts);
    bool prepared = false;
    *ret = (struct confined){0};
    for (int kind = 0; kind < CONFINE_KINDS; kind++) {
        char parent[PATH_MAX], *dir = ret->dirs[kind];
        if (!has_limit(l, kind))
            continue;
        const struct cgroup_mount *m = find_mount(root, mounts, n, kind);
        if (m == NULL) {
            confine_remove(ret);
            return report_missing_controller(kind, why, why_size);
        }
        (m->v2 ? find_parent_v2 : find_parent_v1)(parent, root, m);
        if (m->v2) {
            prepared = prepared || prepare_v2(parent, root, m) == 0;
            ret->v2 = true;
        } else {
            mkdir(parent, 0755);
        }
        if (snprintf(dir, PATH_MAX, "%s/%s", parent, name) >= PATH_MAX ||
            (mkdir(dir, 0755) != 0 && errno != EEXIST) || apply_limit(dir, m->v2, l, kind) != 0) {
            snprintf(why, why_size, "this host cannot limit %s: %s: %s", names[kind], dir,
                     strerror(errno));
            confine_remove(ret);
            return 1;
        }
        set_idle(parent, false);
    }
    return 0;
}

/* Returns false if cgroup2 is not mounted. */
static bool find_unified(char ret[PATH_MAX], const char *name, bool create_parent)
{
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    unsigned n = cgroup_find_mounts("", mounts), i = 0;
    char parent[PATH_MAX];
    while (i < n && !mounts[i].v2)
        i++;
    errno = ENOENT;
    if (i == n)
        return false;
    find_parent_v2(parent, "", &mounts[i]);
    if (create_parent && has_systemd(""))
        (void)enter_scope(parent);
    else if (create_parent)
        mkdir(parent, 0755);
    return snprintf(ret, PATH_MAX, "%s/%s", parent, name) < PATH_MAX;
}

int confine_make_unified(struct confined *c, const char *name)
{
    if (find_unified(c->unified, name, /* create_parent= */ true) &&
        (mkdir(c->unified, 0755) == 0 || errno == EEXIST))
        return 0;
    c->unified[0] = '\0';
    return 1;
}

int confine_join_unified(const char *name)
{
    char dir[PATH_MAX];
    return find_unified(dir, name, /* create_parent= */ false) && access(dir, F_OK) == 0 &&
           write_control(dir, "cgroup.procs", "0") != 0;
}

int confine_runc_path(char ret[PATH_MAX], const char *root, const char *name)
{
    char path[PATH_MAX], parent[PATH_MAX];
    struct cgroup_mount top = {.point = "/sys/fs/cgroup", .v2 = true};
    struct statfs s;
    snprintf(path, sizeof path, "%s%s", root, top.point);
    if (statfs(path, &s) != 0)
        return 1;
    clear_parent_idle(root);
    if (s.f_type != CGROUP2_SUPER_MAGIC) { /* v1 or hybrid: relative to this process's cgroup */
        snprintf(ret, PATH_MAX, PARENT_GROUP "/%s", name);
        return 0;
    }
    find_parent_v2(parent, root, &top);
    snprintf(ret, PATH_MAX, "%s/%s", has_systemd(root) ? SCOPE : "/" PARENT_GROUP, name);
    return has_systemd(root) && prepare_v2(parent, root, &top) != 0;
}

int confine_enter(const struct confined *c)
{
    for (int kind = 0; kind < CONFINE_KINDS; kind++)
        if (c->dirs[kind][0] != '\0' && write_control(c->dirs[kind], "cgroup.procs", "0") != 0)
            return 1;
    return c->unified[0] != '\0' && write_control(c->unified, "cgroup.procs", "0") != 0;
}

enum freezer_action { FREEZE, THAW, CHECK_FROZEN };

/* Returns whether that has reached a process, or whether all processes are frozen. */
static bool apply_freezer(const char *parent, const char *name, enum freezer_action action)
{
    char dir[PATH_MAX + 32], events[64];

    snprintf(dir, sizeof dir, "%s/%s", parent, name);
    read_control(events, sizeof events, dir, "cgroup.events");
    bool is_populated = strstr(events, "populated 1") != NULL;

    if (action == CHECK_FROZEN)
        return is_populated && strstr(events, "frozen 1") != NULL;
    return events[0] != '\0' &&
           write_control(dir, "cgroup.freeze", action == FREEZE ? "1" : "0") == 0 && is_populated;
}

static bool apply_freezers(const char *name, enum freezer_action action)
{
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    unsigned n = cgroup_find_mounts("", mounts);
    bool done = false;

    for (unsigned i = 0; i < n; i++) {
        char parent[PATH_MAX];

        if (!mounts[i].v2)
            continue;
        find_parent_v2(parent, "", &mounts[i]);
        done |= apply_freezer(parent, name, action);
        find_parent_v1(parent, "", &mounts[i]); /* where runc puts it in hybrid mode */
        done |= apply_freezer(parent, name, action);
    }
    return done;
}

bool confine_freeze(const char *name, bool frozen)
{
    return apply_freezers(name, frozen ? FREEZE : THAW);
}

bool confine_is_frozen(const char *name)
{
    return apply_freezers(name, CHECK_FROZEN);
}

bool confine_was_oom_killed(const struct confined *c)
{
    static const char counter[] = "oom_kill ";
    char text[512];
    if (c->dirs[CONFINE_MEMORY][0] == '\0')
        return false;
    read_control(text, sizeof text, c->dirs[CONFINE_MEMORY],
                 c->v2 ? "memory.events" : "memory.oom_control");
    for (const char *line = text; line != NULL && *line != '\0'; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, counter, strlen(counter)) == 0)
            return strtoull(line + strlen(counter), NULL, 10) > 0;
    }
    return false;
}

static int watch_group(const struct confined *c, const char *relative)
{
    char dir[PATH_MAX + 8], path[PATH_MAX + 32], both[32];
    if (c->v2 || c->dirs[CONFINE_MEMORY][0] == '\0')
        return -1;
    snprintf(dir, sizeof dir, "%s/%s", c->dirs[CONFINE_MEMORY], relative);
    snprintf(path, sizeof path, "%s/memory.oom_control", dir);
    int control = open(path, O_RDONLY | O_CLOEXEC);
    int fd = control >= 0 ? eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) : -1;
    snprintf(both, sizeof both, "%d %d", fd, control);
    if (fd >= 0 && write_control(dir, "cgroup.event_control", both) != 0) {
        close(fd);
        fd = -1;
    }
    if (control >= 0)
        close(control);
    return fd;
}

int confine_watch_oom(const struct confined *c)
{
    return watch_group(c, ".");
}

int confine_watch_outer_oom(const struct confined *c)
{
    return watch_group(c, "..");
}

bool confine_handle_oom(const struct confined *c, int watch_fd)
{
    eventfd_t times;
    (void)eventfd_read(watch_fd, &times);
    for (int tries = 0; tries < 50 && !confine_was_oom_killed(c);
         tries++) /* the notification precedes the kill */
        nanosleep(&(struct timespec){.tv_nsec = 10 * 1000 * 1000}, NULL);
    return confine_was_oom_killed(c);
}

/* ---- removal ---- */

void confine_kill_group(const char *dir)
{
    char path[PATH_MAX + 16];
    int pid;
    if (write_control(dir, "cgroup.kill", "1") == 0) /* v2 */
        return;
    snprintf(path, sizeof path, "%s/cgroup.procs", dir);
    FILE *file = fopen(path, "re");
    while (file != NULL && fscanf(file, "%d", &pid) == 1)
        if (pid > 1)
            kill(pid, SIGKILL);
    if (file != NULL)
        fclose(file);
}

static void remove_group(const char *dir)
{
    for (int tries = 0; tries < 50 && rmdir(dir) != 0 && errno == EBUSY; tries++) {
        confine_kill_group(dir);
        nanosleep(&(struct timespec){.tv_nsec = 2 * 1000 * 1000}, NULL);
    }
}

void confine_remove(const struct confined *c)
{
    for (int kind = 0; kind < CONFINE_KINDS; kind++)
        if (c->dirs[kind][0] != '\0')
            remove_group(c->dirs[kind]);
    if (c->unified[0] != '\0')
        remove_group(c->unified);
}

void confine_sweep(const char *root, const char *name)
{
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    unsigned n = cgroup_find_mounts(root, mounts);
    for (unsigned i = 0; i < n; i++) {
        char parent[PATH_MAX], dir[PATH_MAX + 64];
        (mounts[i].v2 ? find_parent_v2 : find_parent_v1)(parent, root, &mounts[i]);
        snprintf(dir, sizeof dir, "%s/%s", parent, name);
        remove_group(dir);
    }
}
