#ifndef KITH_SHELL_CONFINE_H
#define KITH_SHELL_CONFINE_H
/*
 * Enforces an instance's limits with its own control group, in whichever cgroup version has the controller. With v1 the
 * group is below this process's group. With v2 it is below a scope that systemd delegates (kith-instances.scope, which
 * outlives kithd's unit and ends with its last process), or below /kith-instances without systemd.
 *
 * An instance that exceeds its memory limit is killed. None of its memory is swapped out first, and all its processes
 * are killed together where the kernel supports that (v2). Formats: cgroup-v2.rst, cgroup-v1/memory.rst,
 * cgroup-v1/pids.rst and scheduler/sched-bwc.rst of the kernel's documentation.
 */
#include "core/wire/wire.h"

#include <limits.h>

enum { CONFINE_CPU, CONFINE_MEMORY, CONFINE_PROCESSES, CONFINE_KINDS };

struct confined {
    char dirs[CONFINE_KINDS]
             [PATH_MAX];    /* its group for each limit; empty: it has none of that kind */
    char unified[PATH_MAX]; /* its group in cgroup2, by confine_make_unified(); else empty */
    bool v2;
};

bool confine_wanted(const struct usage_limits *l);

/* Makes the group `name`. `root` stands before every path: "" for this host's. 0, or 1 and *why says what this host
 * cannot do. */
int confine_make(struct confined *ret, const char *root, const struct usage_limits *l,
                 const char *name, char *why, size_t why_size);

/* Adds a group in cgroup2 for BPF programs, whether or not it has limits. 0, or 1 with errno. */
int confine_make_unified(struct confined *c, const char *name);
/* The calling process enters that group of an instance, if there is one. 0, or 1 with errno. */
int confine_join_unified(const char *name);

/* The same group by the name that runc has for it (cgroupsPath), which makes it, in all that this host has, or takes
 * what confine_make() made. 0, or 1 with errno. */
int confine_place(char ret[PATH_MAX], const char *root, const char *name);

/* The calling process goes into it, and what it starts will be there, too. 0, or 1 with errno. */
int confine_enter(const struct confined *c);

/* Has the instance whose group for the processor is `dir` run only when nothing else wants to (cpu.idle), or as usual
 * again. The kernel shares between neighbours, level by level, so towards services without limits it is the group
 * above all instances' that counts. That one is idle for as long as all that run in it are; a new group ends that. */
void confine_set_idle(const char *dir, bool idle);

/* Something in it was killed because it needed more memory than its limit. */
bool confine_ran_out(const struct confined *c);

/* v1 kills only the largest process, which may be a worker. This descriptor gets readable when memory has run out in
 * the group or above it; -1: there is none, or the kernel kills all by itself. */
int confine_watch(const struct confined *c);
/* It is readable. True: something in this group was killed. */
bool confine_heard(const struct confined *c, int watch_fd);

/* Removes the group, with all that still runs in it. */
void confine_remove(const struct confined *c);

/* The same for the group of a kith-run that ended without. */
void confine_sweep(const char *root, const char *name);

#endif
