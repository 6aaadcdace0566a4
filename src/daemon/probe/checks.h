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

#define CHECKS_MAX     64   /* at a time; others wait their turn, and their time-out does not run */
#define CHECKS_WAITING 1024 /* in turn; beyond that a check fails as "too many checks" */
#define CHECKS_END_US                                                                              \
    (2 * KITH_SEC) /* a kith-run that was told to end its program is killed then */

struct checks_config {
    const char *data;     /* DATA: the instance's user, folder and environment are in DATA/run */
    const char *kith_run; /* path of the program */
    uint64_t open_files;  /* limit that programs get; 0: the daemon's own */
    const char *user;     /* of scripts of registrations; NULL: the daemon's own */
};

zactor_t *checks_new(const struct checks_config *c); /* copies */

#endif
