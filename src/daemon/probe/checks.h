#ifndef KITH_SHELL_CHECKS_H
#define KITH_SHELL_CHECKS_H
/*
 * Health checks: an actor that runs many checks concurrently, each with its own timeout.
 *
 *     http   GET; 200 to 399 passes. Uses libcurl, which is loaded for the first such check.
 *     tcp    passes if a connection is accepted
 *     exec   passes if a program exits with 0. `kith-run check` runs it with the instance's user, directory and
 *            environment, and kills it at the timeout. Its descendants never outlive it
 *
 * Takes jobs (actor_message.h): EFFECT_CHECK. Sends reports: one EVENT_CHECKED for each.
 */
#include "lib/base/time.h"
#include <czmq.h>

/* Concurrent checks. Further checks are queued, and their timeout starts only when they run. */
#define CHECKS_MAX 64
/* Queue length. Further checks fail with "too many concurrent checks". */
#define CHECKS_QUEUE_MAX 1024
/* grace period between asking kith-run to stop its program and SIGKILL */
#define CHECKS_STOP_GRACE_US (2 * KITH_SEC)

struct checks_config {
    /* The data directory. Its run/ records each instance's user, directory and environment. */
    const char *data;
    const char *kith_run; /* path of the program */
    uint64_t open_files;  /* the programs' open-file limit; 0: the daemon's own */
    const char *user;     /* runs the check scripts of registrations; NULL: the daemon's user */
};

zactor_t *checks_new(const struct checks_config *c); /* copies the config */

#endif
