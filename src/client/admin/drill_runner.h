#ifndef KITH_ADMIN_DRILL_RUNNER_H
#define KITH_ADMIN_DRILL_RUNNER_H
/*
 * Tests a backup: it creates a scratch service (core/control/catalog/restore_drill.h), restores the backup into it,
 * waits until it is healthy, and removes it again.
 *
 * The functions return an exit status. Progress and errors go to stderr. Each step may take 5 minutes, or the timeout
 * of the connection. The restore itself has no limit.
 */
#include "client/connection/connection.h"
#include "core/wire/gen/backup.h"

#include <signal.h>

struct drill_runner {
    /* The caller sets these, zeroes the rest, and deinits `mem` at the end. */
    struct connection *conn;
    /* The request to test. Its strings must not be in conn->mem, which is reset. */
    struct restore_backup restore;
    const volatile sig_atomic_t *interrupted; /* a nonzero value aborts any wait */

    struct service_spec scratch;
    struct bytes origin;     /* the service that is tested */
    kith_time requested_us;  /* when the restore was requested */
    const char *restored;    /* describes the restored snapshot */
    const char *wait_reason; /* what the scratch service waits for, in conn->mem */
    struct arena mem;
};

/* Checks that the service can be tested, and removes the leftovers of earlier drills. Creates nothing. */
int drill_runner_prepare(struct drill_runner *d);
/* On success, *ret_summary is a sentence in d->mem. */
int drill_runner_run(struct drill_runner *d, const char **ret_summary);
/* Must follow drill_runner_run(), whatever its result. */
int drill_runner_clean_up(struct drill_runner *d);

#endif
