#ifndef KITH_BUS_PROGRAM_H
#define KITH_BUS_PROGRAM_H
/*
 * A program that runs for one call. It reads text on standard input, and prints its result on standard output. The last
 * line on standard error is its error message. It has its own process group, which is killed when it exits.
 */
#include "lib/base/buf.h"

#include <poll.h>
#include <stdbool.h>
#include <sys/types.h>

#define PROGRAM_OUTPUT_MAX (1u << 20)
#define PROGRAM_POLLS      4 /* what one is waited for by */

struct program {
    pid_t pid;
    int ended, in, out, err; /* descriptors; -1: closed. `ended` is readable once it has */
    struct buf input, output, said;
    size_t written;
};

/* 0, or errno: there is no such program, for example. `input` is copied. */
int program_start(struct program *p, char *const *argv, char *const *env, struct bytes input);
size_t program_polls(const struct program *p, struct pollfd *ret);
/* Gives and takes what can be now. True: it has ended, *status is as of waitpid(), all that it said is here. */
bool program_go_on(struct program *p, int *status);
void program_kill(struct program *p); /* it ends at once; program_go_on() tells */
void program_deinit(struct program *p);

/* Its last word: a line, or how it ended. */
void program_why(const struct program *p, int status, struct buf *out);

#endif
