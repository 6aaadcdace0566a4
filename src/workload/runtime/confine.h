#ifndef KITH_SHELL_CONFINE_H
#define KITH_SHELL_CONFINE_H
/*
 * Enforces an instance's limits with its own control group, in whichever cgroup version has the controller. With v1 the
 * group is below this process's group. With v2 it is below a scope that systemd delegates (kith-instances.scope, which
 * outlives kithd's unit and ends with its last process), or below /kith-instances without systemd.
 *
 * An instance that exceeds its memory limit and its swap is killed. Unless it has OOM_KILL_PROCESS, all its processes
 * are killed together where the kernel supports that (v2). Formats: cgroup-v2.rst, cgroup-v1/memory.rst,
 * cgroup-v1/pids.rst and scheduler/sched-bwc.rst of the kernel's documentation.
 */
#include "core/wire/wire.h"

#include <limits.h>

enum { CONFINE_CPU, CONFINE_MEMORY, CONFINE_PROCESSES, CONFINE_KINDS };

struct confined {
    /* The cgroup for each kind of limit; empty if there is no such limit. */
    char dirs[CONFINE_KINDS][PATH_MAX];
    char unified[PATH_MAX]; /* set by confine_make_unified(), otherwise empty */
    bool v2;
};

bool confine_has_limits(const struct usage_limits *l);

/* Whether the host has the controllers for these limits. It changes nothing, and returns as confine_make(). */
int confine_check(const char *root, const struct usage_limits *l, char *why, size_t why_size);

/* Creates the cgroup `name`, and sets its limits. `root` is a prefix for all paths; "" for the real host. Returns 0,
 * or 1 with the reason in `why`. */
int confine_make(struct confined *ret, const char *root, const struct usage_limits *l,
                 const char *name, char *why, size_t why_size);

/* Adds a cgroup2 group for BPF programs, with or without limits. Returns 0, or 1 with errno. */
int confine_make_unified(struct confined *c, const char *name);
/* Moves the calling process into an instance's cgroup2 group, if that exists. Returns 0, or 1 with errno. */
int confine_join_unified(const char *name);

/* Computes runc's cgroupsPath for the group. runc creates it in all hierarchies, or reuses the groups of
 * confine_make(). Returns 0, or 1 with errno. */
int confine_runc_path(char ret[PATH_MAX], const char *root, const char *name);

/* Moves the calling process into the groups; its children inherit them. Returns 0, or 1 with errno. */
int confine_enter(const struct confined *c);

/* Sets or clears cpu.idle on an instance's CPU cgroup `dir`. The kernel divides CPU time among siblings, level by
 * level, so against services without limits only the parent of all instance groups matters. That parent is idle
 * while all its populated groups are, and a new group resets it. */
void confine_set_idle(const char *dir, bool idle);

/* Freezes or thaws the cgroup2 group `name`. Frozen processes do not notice it, and can still be killed. Returns false
 * if the group is missing or empty, or the kernel has no such freezer (before Linux 5.2). */
bool confine_freeze(const char *name, bool frozen);
bool confine_is_frozen(const char *name);
/* True if the OOM killer has killed a process in the group. */
bool confine_was_oom_killed(const struct confined *c);

/* cgroup v1 kills only the largest process, which may be a worker. Returns an eventfd that signals an OOM in the
 * group or an ancestor. Returns -1 on failure, without a memory limit, or with v2, which kills the whole group. */
int confine_watch_oom(const struct confined *c);
/* The same for the ancestors alone. */
int confine_watch_outer_oom(const struct confined *c);
/* Call when watch_fd is readable. Returns true if a process in this group was killed. */
bool confine_handle_oom(const struct confined *c, int watch_fd);

/* Kills the remaining processes, and removes the groups. */
void confine_remove(const struct confined *c);

/* Like confine_remove(), for the groups that a killed kith-run left behind. */
void confine_sweep(const char *root, const char *name);
/* Sends SIGKILL to every process of the cgroup in `dir`. */
void confine_kill_group(const char *dir);

#endif
