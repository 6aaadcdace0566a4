#ifndef KITH_BACKUP_SUBPROCESS_H
#define KITH_BACKUP_SUBPROCESS_H
/* Runs a program to completion and captures its output. The program is killed if its caller exits. */
#include "lib/base/arena.h"
#include "lib/os/spawn.h"

#define SUBPROCESS_ABSENT    SPAWN_EXEC_FAILED
#define SUBPROCESS_TIMED_OUT (-1)
#define SUBPROCESS_OVERFLOW  (-2) /* it has printed more than `output_max` */

#define SUBPROCESS_PACE_BYTES ((size_t)32 << 20)

struct subprocess {
    const char *const *argv;
    char *const *env;   /* NULL: the caller's */
    const char *cwd;    /* NULL: the caller's */
    int input;          /* its standard input; 0: the caller's */
    bool passes_output; /* its standard output is the caller's */
    bool keeps_streams; /* the caller's standard input and output are its descriptors 3 and 4 */
    bool is_expendable; /* it may need much memory, so the OOM killer takes it before a database */
    const char *writable; /* if set, the only directory that it can write to (path_limit.h) */
    int pid_socket;       /* if set, it gets the program's pid before that starts */
    kith_time timeout_us; /* 0: none */
    size_t output_max;    /* 0: 64 MiB */
    /* If set, the caller's standard input is relayed to the program, and this is called after every
     * SUBPROCESS_PACE_BYTES. The program gets no more input until the call returns, and none after false. */
    bool (*pace)(void *arg);
    void *arg;
    /* Results: */
    int status;          /* the return value of subprocess_run() */
    struct bytes output; /* its standard output */
    const char *errors;  /* the end of its standard error */
};

/* Returns the exit status, 128 plus the number of a fatal signal, or a SUBPROCESS_* code. The output is allocated in
 * `mem`. */
int subprocess_run(struct subprocess *p, struct arena *mem);

/* Describes a failure, by the last line of standard error or else by the status. Allocated in `mem`. */
const char *subprocess_reason(const struct subprocess *p, struct arena *mem);

#endif
