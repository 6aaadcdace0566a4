#ifndef KITH_DEPLOY_LOCAL_PROGRAM_H
#define KITH_DEPLOY_LOCAL_PROGRAM_H
/* Runs a local program, such as tar, and reads its standard output. Its standard error is that of `kith`. */
#include "lib/base/buf.h"

#include <sys/types.h>

struct local_program {
    const char *name;
    pid_t pid;
    int fd; /* its standard output */
};

/* Each returns KITH_DONE, or KITH_FAILED, which has been reported. */
int local_program_start(struct local_program *ret, const char *const argv[]);
/* Waits for the program to exit. With `abandon`, kills it first and returns KITH_FAILED without a message. */
int local_program_wait(struct local_program *p, bool abandon);
/* Runs a program and appends its output, without the final newline. */
int local_program_capture(struct buf *ret, const char *const argv[]);

#endif
