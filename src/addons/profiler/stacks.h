#ifndef KITH_PROFILER_STACKS_H
#define KITH_PROFILER_STACKS_H
/*
 * The stacks of one process, in the format of a profile (profile_names.h). In a thread that runs Python, the Python
 * functions replace the interpreter's own frames. C functions in other files that they call are kept.
 */
#include "addons/profiler/python_frames.h"
#include "lib/base/buf.h"
#include "lib/base/time.h"

#include <jansson.h>

#define STACKS_MAX 20000u /* distinct stacks per kind; further stacks share one entry */

struct stacks { /* set `pid`, and zero the rest */
    pid_t pid;
    struct unwinder *unwinder;
    struct python python;
    kith_time checked_us; /* when the mappings were last checked */
};

void stacks_deinit(struct stacks *s);

/* Loads the process's code mappings, and periodically reloads them if they have changed. */
void stacks_refresh(struct stacks *s, kith_time now_us);

/* Replaces the contents of `ret` with the thread's stack in folded format. `snapshot` may be NULL. */
void stacks_fold(struct stacks *s, const char *thread, pid_t ns_tid,
                 const struct snapshot *snapshot, struct buf *ret);

/* Adds to the weight of a stack in one of a profile's objects. */
void stacks_add_weight(json_t *stacks, const char *stack, uint64_t weight);

#endif
