#ifndef KITH_PROFILER_PYTHON_FRAMES_H
#define KITH_PROFILER_PYTHON_FRAMES_H
/*
 * A thread's Python stack, read from the memory of CPython 3.11 to 3.13 on a 64-bit host. The program keeps running
 * meanwhile, so a stack is occasionally truncated. Nothing that is read is trusted.
 */
#include "addons/profiler/unwinder.h"
#include "lib/base/arena.h"

struct python_layout;

struct python {
    pid_t pid;
    uint64_t runtime;                   /* 0: it is no Python */
    const struct python_layout *layout; /* NULL: none that can be read */
    uint64_t code_type;
    uint64_t file; /* the interpreter's: unwinder_file_of() */
    uint64_t interpreters_at, threads_at;
};

struct python python_find(struct unwinder *u, pid_t pid);

/* "FUNCTION (FILE)" in mem, the innermost first. `own_id`: task_own_id(). Returns how many. */
unsigned python_frames(const struct python *p, pid_t own_id, const char *ret[UNWINDER_DEPTH],
                       struct arena *mem);

#endif
