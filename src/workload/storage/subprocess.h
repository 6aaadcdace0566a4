#ifndef KITH_BACKUP_SUBPROCESS_H
#define KITH_BACKUP_SUBPROCESS_H
/* Runs a program to its end and keeps its output. It dies with its caller. */
#include "lib/base/arena.h"
#include "lib/os/spawn.h"

#define SUBPROCESS_ABSENT    SPAWN_ABSENT
#define SUBPROCESS_TIMED_OUT (-1)
#define SUBPROCESS_TOO_MUCH  (-2) /* it has printed more than `output_max` */

#define SUBPROCESS_PACE_BYTES ((size_t)32 << 20)

struct subprocess {
    const char *const *argv;
    char *const *env;     /* NULL: the caller's */
    const char *cwd;      /* NULL: the caller's */
    int input;            /* its standard input; 0: the caller's */
    bool passes_output;   /* its standard output is the caller's */
    bool keeps_streams;   /* the caller's standard input and output are its descriptors 3 and 4 */
    const char *writable; /* if set, the only directory that it can write to (write_limit.h) */
    kith_time timeout_us; /* 0: none */
    size_t output_max;    /* 0: 64 MiB */
    /* If set, the caller's standard input is relayed to it, and this is called after every SUBPROCESS_PACE_BYTES.
     * It gets no more input until the call returns. */
    void (*pace)(void *arg);
    void *arg;
    /* Filled in: */
    int status;          /* as returned */
    struct bytes output; /* its standard output */
    const char *errors;  /* the end of its standard error */
};

/* Returns its exit status, 128 and the signal that ended it, or one of the above. The output is in mem. */
int subprocess_run(struct subprocess *p, struct arena *mem);

/* Why it has failed: its last line, or else its status. In mem. */
const char *subprocess_reason(const struct subprocess *p, struct arena *mem);

/* A close-on-exec file in memory with mode 0600, positioned at its start. -1 with errno. */
int subprocess_file(struct bytes content);

#endif
