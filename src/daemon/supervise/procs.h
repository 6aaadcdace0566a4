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

#define PROCS_KILL_WAIT_US (5 * KITH_SEC) /* after "kill all", kith-run itself is killed */
#define PROCS_ADOPT_MS     5000           /* a kith-run that was just starting gets so long */
#define PROCS_SWEEP_US     (5 * KITH_SEC) /* between two passes of daemon/logs/log_retention.h */

struct procs_config {
    const char *data;         /* DATA: run/ and data/ are made in it */
    const char *kith_run;     /* path of the program */
    const char *default_user; /* for services that name none; NULL or empty: the daemon's own */
    uint64_t open_files;      /* limit that services get; 0: the daemon's own */
    uint64_t image_bytes;     /* of an image that is fetched, at most; 0: any */
};

struct procs;

struct procs *procs_new(const struct procs_config *c); /* copies */

/*
 * Looks for instances in DATA/run, for EVENT_START; from now on those that run are watched. What the
 * result points to lies in mem. Waits up to PROCS_ADOPT_MS for one that is just starting. Processes
 * that a killed kith-run left are killed.
 */
struct procs_found {
    struct found_instance *items;
    uint32_t count;
};
struct procs_found procs_find(struct procs *p, struct arena *mem);

/* The actor, which takes p over. zactor_destroy() ends it and leaves everything running. */
zactor_t *procs_start(struct procs *p);

void procs_free(struct procs *p); /* only of one that was never started */

#endif
