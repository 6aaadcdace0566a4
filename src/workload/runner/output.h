#ifndef KITH_RUNNER_OUTPUT_H
#define KITH_RUNNER_OUTPUT_H
/*
 * Copies what an instance's processes print from their pipes into its log (workload/runtime/outlog.h).
 *
 * Pipes are read in the order in which they became readable, which keeps standard output and standard error in order as
 * far as two pipes allow. An unfinished line is held back, so that the other stream does not cut it in two. After
 * OUTPUT_HOLD_US it is written all the same, unless it is the end of a program's full output buffer.
 */
#include "lib/base/time.h"
#include "workload/runtime/outlog.h"

#define OUTPUT_PIPES   8
#define OUTPUT_HOLD_US (200 * KITH_MS)

/* Non-blocking read ends of a process's standard output and error; -1: none. */
struct output_pipes {
    int out, err;
};

struct output_pipe {
    bool open;
    int fd;
    enum log_stream stream;
    struct buf partial;
    kith_time flush_at_us;
};

struct output {
    const char *dir;
    struct outlog *log;
    int epoll_fd;
    struct output_pipe pipes[OUTPUT_PIPES];
    kith_time burst_us; /* start of the window that `small_reads` counts */
    uint32_t small_reads;
    kith_time paused_until_us;
};

/* `dir` is the run directory, and is borrowed. Returns false with errno if the log cannot be opened. */
bool output_open(struct output *o, const char *dir);
/* Accepts a zeroed struct. */
void output_close(struct output *o);

/* Takes the descriptors over, and sets them to -1. */
void output_add(struct output *o, struct output_pipes *pipes);

/* Call output_process() when this descriptor is readable, and at the deadline. -1: only at the deadline. */
int output_fd(const struct output *o);
kith_time output_deadline(const struct output *o);
void output_process(struct output *o);

/* Writes all that the pipes have now, including unfinished lines. */
void output_drain(struct output *o);

/* Adds a message of kith-run. */
void output_write_note(struct output *o, const char *what, const char *why);

/* Reads the retention from the run directory again. */
void output_reload_retention(struct output *o);

#endif
