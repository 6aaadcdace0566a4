#ifndef KITH_SHELL_CGROUP_H
#define KITH_SHELL_CGROUP_H
/*
 * Reads the limits of this process's control groups: those of a container, or of a systemd unit. It supports both
 * cgroup versions, which may be mounted side by side. The lowest limit on the path to the mount's root applies.
 * Formats: cgroup-v1/memory.rst, scheduler/sched-bwc.rst and cgroup-v2.rst of the kernel's documentation, proc(5) for
 * /proc/self/cgroup and mountinfo.
 */
#include <limits.h>
#include <stdint.h>

struct cgroup_limits { /* UINT64_MAX: none */
    uint64_t memory_bytes, cpu_millis;
};

#define CGROUP_MOUNTS_MAX 4

/* One mounted hierarchy, with all or some controllers. */
struct cgroup_mount {
    char root[PATH_MAX]; /* the cgroup that appears at the mount point */
    char point[PATH_MAX];
    bool v2, memory, cpu, pids; /* for v2 all controllers are set, even if they are unavailable */
};

/* `root` is a prefix for all paths; "" for the real host. */
struct cgroup_limits cgroup_limits(const char *root);

/* Finds the hierarchies that may have the memory, cpu or pids controller. Returns their count. */
unsigned cgroup_find_mounts(const char *root, struct cgroup_mount ret[CGROUP_MOUNTS_MAX]);
/* The process's own group in that hierarchy, as a path below the mount point: "" or "/...". */
void cgroup_find_own(const char *root, const struct cgroup_mount *m, char ret[PATH_MAX]);
/* The same for the process with this name in /proc. */
void cgroup_find_of(const char *root, const char *process, const struct cgroup_mount *m,
                    char ret[PATH_MAX]);

#endif
