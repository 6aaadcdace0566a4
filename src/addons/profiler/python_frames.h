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
    uint64_t runtime;                   /* address of _PyRuntime; 0 if the process is not Python */
    const struct python_layout *layout; /* NULL if this Python is unsupported */
    uint64_t code_type;
    uint64_t file_base; /* unwinder_file_base() for the interpreter's code */
    uint64_t interpreters_offset, threads_offset;
};

struct python python_find(struct unwinder *u, pid_t pid);

/* Fills `ret` with "FUNCTION (FILE)" strings in `mem`, innermost first, and returns their count. `ns_tid` comes from
 * task_ns_tid(). */
unsigned python_read_frames(const struct python *p, pid_t ns_tid, const char *ret[UNWINDER_DEPTH],
                            struct arena *mem);

#endif
