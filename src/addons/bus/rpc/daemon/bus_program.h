#ifndef KITH_BUS_PROGRAM_H
#define KITH_BUS_PROGRAM_H
/*
 * A program that runs for one call. It reads text on standard input, and prints its result on standard output. The last
 * line on standard error is its error message. It has its own process group, which is killed when it exits.
 */
#include "lib/base/buf.h"

#include <poll.h>
#include <sys/types.h>

#define PROGRAM_OUTPUT_MAX (1u << 20)
#define PROGRAM_POLLS      4 /* Poll entries per program. */

struct program {
    pid_t pid;
    int pidfd, in, out, err; /* -1 if closed. */
    struct buf input, output, errors;
    size_t written;
};

/* Returns 0 or an errno value. `input` is copied. */
int program_start(struct program *p, char *const *argv, char *const *env, struct bytes input);
size_t program_fill_pollfds(const struct program *p, struct pollfd *ret);
/* Transfers input and output without blocking. Returns true once the program has exited; *status is then as from
 * waitpid(), and all output has been read. */
bool program_advance(struct program *p, int *status);
void program_kill(struct program *p); /* Sends SIGKILL; program_advance() reports the exit. */
void program_deinit(struct program *p);

/* Appends why the program failed: an oversized result, its last line on stderr, or how it exited. */
void program_describe_failure(const struct program *p, int status, struct buf *out);

#endif
