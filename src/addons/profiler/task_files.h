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
                  TASK_READ, /* bytes from read() and similar calls, from any source */
                  TASK_WRITTEN,
                  TASK_IO_CALLS,
                  TASK_COUNTS
};

struct task_usage {
    uint64_t counts[TASK_COUNTS];
    uint64_t resident_bytes;
};

struct task_times {
    uint64_t ran_us, queued_us; /* time on a CPU, and on the run queue */
    uint64_t timeslices;        /* how often the thread was scheduled */
};

/* `letter` is R if runnable, S if sleeping, D in uninterruptible sleep, and 0 after exit. */
struct task_state {
    char letter;
    char name[16]; /* of the thread */
};

struct task_wait {
    const char *reason; /* a WAITS_* constant of profile_names.h */
    uint64_t sp, pc;
};

/* Reads a thread's /proc file into `ret`, replacing its contents. Returns false if the file is empty or missing. */
bool task_read_file(pid_t pid, pid_t tid, const char *name, struct buf *ret);

/* Returns false if the process has exited. */
bool task_read_usage(pid_t pid, struct task_usage *ret);
struct task_times task_read_times(pid_t pid, pid_t tid);
struct task_state task_read_state(pid_t pid, pid_t tid);
/* Finds what a thread waits for. `letter` is its state, and must not be R. */
struct task_wait task_read_wait(pid_t pid, pid_t tid, char letter);
/* Returns the thread's id in its own PID namespace, which differs from `tid` in a container. */
pid_t task_ns_tid(pid_t pid, pid_t tid);

/* These append pid_t's. */
void task_list_threads(pid_t pid, struct buf *ret);
void task_list_children(pid_t pid, pid_t tid, struct buf *ret);

/* Reads the process's memory, as far as it is mapped. Returns the number of bytes read. */
size_t task_peek(pid_t pid, uint64_t address, void *ret, size_t size);

#endif
