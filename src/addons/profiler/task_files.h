#ifndef KITH_PROFILER_TASK_FILES_H
#define KITH_PROFILER_TASK_FILES_H
/* Reads a process and its threads from /proc (source: proc(5)). Unreadable values are 0, or empty. */
#include "lib/base/buf.h"

#include <sys/types.h>

enum task_count { /* since the start of the process */
                  TASK_USER_MS,
                  TASK_SYSTEM_MS,
                  TASK_MAJOR_FAULTS,
                  TASK_DISK_READ,
                  TASK_DISK_WRITTEN,
                  TASK_READ, /* bytes by read() and its like, whatever from */
                  TASK_WRITTEN,
                  TASK_IO_CALLS,
                  TASK_COUNTS
};

struct task_usage {
    uint64_t counts[TASK_COUNTS];
    uint64_t resident_bytes;
};

struct task_times {
    uint64_t ran_us, queued_us; /* on a processor, and waiting for one */
    uint64_t turns;             /* how often it got one */
};

struct task_state {
    char
        letter; /* R: it runs or could; S: it sleeps; D: it cannot be interrupted; 0: it has ended */
    char name[16]; /* of the thread */
};

struct task_wait {
    const char *what; /* static: one of those in profile_names.h */
    uint64_t sp, pc;
};

/* A file of the thread, in place of what `ret` held. False: it is empty or not there. */
bool task_file(pid_t pid, pid_t tid, const char *name, struct buf *ret);

/* False: it has ended. */
bool task_usage(pid_t pid, struct task_usage *ret);
struct task_times task_times(pid_t pid, pid_t tid);
struct task_state task_state(pid_t pid, pid_t tid);
/* Of a thread in the state of this letter, which is not R. */
struct task_wait task_wait(pid_t pid, pid_t tid, char letter);
/* What the thread calls itself: another number in a container. */
pid_t task_own_id(pid_t pid, pid_t tid);

/* These append pid_t's. */
void task_threads(pid_t pid, struct buf *ret);
void task_children(pid_t pid, pid_t tid, struct buf *ret);

/* Reads the process's memory, as far as it is there. Returns how many bytes. */
size_t task_peek(pid_t pid, uint64_t address, void *ret, size_t size);

#endif
