#ifndef KITH_SHELL_STREAMS_PROGRAM_H
#define KITH_SHELL_STREAMS_PROGRAM_H
/*
 * A local program whose standard input and output are connected to a stream, or that runs alongside one. Its exit
 * status and the end of its standard error are reported separately.
 *
 * It runs as a given user, with only PATH and LANG in its environment. It has its own process group, which is killed
 * when it is stopped.
 *
 * Each program belongs to one thread.
 */
#include "daemon/pollset.h"
#include "lib/base/buf.h"
#include "lib/os/procfs.h"

#define PROGRAM_ARGS_MAX 32
#define PROGRAM_SAID_MAX 1024
#define PROGRAM_FD       3 /* where it finds `hand_fd` */

struct program;

/* It has ended. `status`: its exit status, or minus the signal; when that is not 0 `why` is what it said, or the status
 * in words. It may be started again from in here. */
typedef void program_ended(void *arg, int status, const char *why);

struct program { /* stays where it is while it runs */
    struct process process;
    struct pollset *set;
    struct pollset_item end_item, said_item;
    int said_fd;
    char said[PROGRAM_SAID_MAX]; /* the begin of its standard error */
    size_t said_len;
    char name[32];
    program_ended *ended;
    void *arg;
    bool runs;
};

struct program_plan {
    uid_t uid; /* who it is; heeded when the daemon is root */
    gid_t gid;
    const char *argv
        [PROGRAM_ARGS_MAX]; /* the first by its name alone, or from / on; NULL is behind the last */
    int hand_fd;            /* it inherits this one, as PROGRAM_FD; 0: none. Borrowed */
    int from_fd,
        to_fd;   /* with `joined` set by program_start(): its output, its input. The caller's */
    bool joined; /* else both lead nowhere */
    program_ended *ended;
    void *arg;
};

/* 0, or 1 with the reason in *why. */
int program_start(struct program *p, struct pollset *set, struct program_plan *plan,
                  struct buf *why);

/* What ended() was given as `why`, without the name of the program. */
const char *program_words(const struct program *p, const char *why);

/* Kills it, if it runs, and all that it has started; ended() is not called. */
void program_stop(struct program *p);

#endif
