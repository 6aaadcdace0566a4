#ifndef KITH_SHELL_ADOPT_H
#define KITH_SHELL_ADOPT_H
/* Finds the instances that a previous kithd of this host left, running or exited. Each has a run directory with its
 * intent (kithd's description of what to run) and its state (written by kith-run). See procs.h. */
#include "lib/base/arena.h"
#include "lib/os/procfs.h"
#include "workload/runtime/rundir.h"

/* An instance found in a run directory. Its pointers lead into the arena passed to shell_adopt(). */
struct adopted {
    const char *dir;
    struct run_intent intent;
    struct run_state state; /* zero if the instance never ran */
    bool running;
    struct process runner; /* its kith-run, while running; the caller closes it */
};

/*
 * Inspects DATA/run/NAME, and returns false if it holds no instance.
 *
 * Waits for a starting kith-run to write its state or exit. At `until_us` it is killed and counts as exited. If
 * kith-run is gone, the instance's remaining processes are killed. An instance that was still fetching its image is
 * killed and cleaned up, and the result is false.
 */
bool shell_adopt(struct adopted *ret, const char *data, const char *name, struct arena *mem,
                 kith_time until_us);

#endif
