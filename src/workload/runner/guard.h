#ifndef KITH_RUNNER_GUARD_H
#define KITH_RUNNER_GUARD_H
/*
 * Kills what is left of an instance when its kith-run is killed, without waiting for kithd.
 *
 * The parent-death signal reaches only the first process, and the kernel clears it when that process changes its user.
 * An instance with a lease must not survive the process that enforces the lease, so it gets a second process,
 * kith-guard, which sleeps until kith-run has exited.
 *
 * The guard also freezes an instance whose write lease has expired. It touches no disk for that, whereas a hung disk
 * blocks kith-run in its next write of output.
 */
#include "lib/base/time.h"
#include "lib/base/ulid.h"

/* Call it before kith-run becomes a subreaper, so that the guard is not its child. Returns a descriptor that must stay
 * open, or -1 with errno. */
int guard_start(const char *dir, const struct ulid *instance);
/* The instance is frozen from `until_us` on the boot clock, and thawed by a later time or KITH_NEVER. One that cannot
 * be frozen is killed. Returns false if the guard is gone. */
bool guard_set_expiry(int guard, kith_time until_us);

#endif
