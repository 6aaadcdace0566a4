#ifndef KITH_RUNNER_GUARD_H
#define KITH_RUNNER_GUARD_H
/*
 * Kills what is left of an instance when its kith-run is killed, without waiting for kithd.
 *
 * The parent-death signal reaches only the first process, and the kernel clears it when that process changes its user.
 * An instance with a lease must not survive the process that enforces the lease, so it gets a second process,
 * kith-guard, which sleeps until kith-run has exited.
 */
#include "lib/base/ulid.h"

#include <stdbool.h>

/* Call it before kith-run becomes a subreaper, so that the guard is not its child. False, with errno, on failure. */
bool guard_start(const char *dir, const struct ulid *instance);

#endif
