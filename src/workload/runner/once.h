#ifndef KITH_RUNNER_ONCE_H
#define KITH_RUNNER_ONCE_H
/*
 * `kith-run once DATA` runs a program of an image to completion, like `docker run --rm`. It is for Kith's own work with
 * a service's programs, and is not an instance. The container has this process's standard streams, and ends with it.
 *
 * PROGRAM_FD has a run_intent with a unique `instance`, and with `login` if the image needs one. The image belongs to
 * a user, so the caller must grant it nothing that the service lacks, such as the host's network.
 */
#include "core/wire/gen/run.h"

#include <sys/types.h>

#define ONCE_FAILED 125 /* the container has not started; standard error has the reason */

/* Returns the program's exit status, 128 plus the number of a fatal signal, or ONCE_FAILED. */
int once_run(const char *data);

/* For kith-run: starts `kith-run once` with these standard streams, and sets intent->instance. The child keeps the
 * descriptor `lock` open until its container is gone. Returns its pid, or 0 with errno. */
pid_t once_spawn(const char *data, struct run_intent *intent, const int streams[3], int lock);

#endif
