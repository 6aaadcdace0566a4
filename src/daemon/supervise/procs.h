#ifndef KITH_SHELL_PROCS_H
#define KITH_SHELL_PROCS_H
/*
 * The actor for the processes of this host's instances. It starts kith-run for each, watches it by a pidfd, forwards
 * signals, removes expired output, tests ports, and adopts running instances after a restart of kithd.
 *
 * An instance is identified by boot id, pid, start time and instance ULID, and its directory is locked while its
 * kith-run lives. So a process id that has been reused is never adopted and never signalled. rundir.h describes the
 * files.
 *
 * Takes jobs (actor_message.h): EFFECT_START, _SIGNAL, _CLEAN, _CLAIM, _LOG_SOURCE, _READ_ZONE, _EXEC. Sends reports:
 * EVENT_STARTED, _EXITED, _CLAIMED, _ZONE_READ, _EXEC_SAID.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"
#include "lib/base/arena.h"
#include <czmq.h>

/* Time that kith-run gets to carry out a SIGKILL, before it is killed itself. */
#define PROCS_KILL_WAIT_US (5 * KITH_SEC)
#define PROCS_ADOPT_MS     5000 /* how long adoption waits for a starting kith-run */
/* Minimum time between passes of daemon/logs/log_retention.h. */
#define PROCS_SWEEP_US (5 * KITH_SEC)

struct procs_config {
    const char *data;         /* the data directory (DATA), in which run/ and data/ are created */
    const char *kith_run;     /* path of the program */
    const char *default_user; /* for services without a user; NULL or empty: the daemon's */
    uint64_t open_files;      /* the services' open-file limit; 0: the daemon's own */
    uint64_t image_bytes;     /* size limit of a fetched image; 0: unlimited */
};

struct procs;

struct procs *procs_new(const struct procs_config *c); /* copies the config */

/*
 * procs_adopt_all() scans DATA/run for instances, for EVENT_START, and adopts the running ones. The result is allocated
 * in `mem`. It waits up to PROCS_ADOPT_MS for instances that are still starting, and kills the processes that a dead
 * kith-run has left behind.
 */
struct procs_found {
    struct found_instance *items;
    uint32_t count;
};
struct procs_found procs_adopt_all(struct procs *p, struct arena *mem);

/* Starts the actor, which takes ownership of `p`. zactor_destroy() stops it and leaves the instances running. */
zactor_t *procs_start(struct procs *p);

void procs_free(struct procs *p); /* only if procs_start() was never called */

#endif
