#ifndef KITH_CONNECTION_WAIT_H
#define KITH_CONNECTION_WAIT_H
/*
 * Waits until a change is in effect, by polling the connected host. Progress and errors go to stderr.
 *
 * Deadlines are by clock_now_us(). Functions that return an int return KITH_DONE or KITH_FAILED. They may reset
 * conn->mem, so their arguments must not be stored there.
 */
#include "client/connection/connection.h"

/* Default timeouts. */
#define WAIT_TIMEOUT_MS      60000
#define WAIT_MOVE_TIMEOUT_MS 600000 /* for a change that moves data */

struct wait {
    const struct bytes *names;
    uint32_t names_n;
    bool fail_on_rollback; /* a new version was applied: fail if it is rolled back */
    bool fail_early;       /* fail once the daemon does not expect waiting to help */
    bool until_removed;    /* wait until the services no longer exist */
    bool any_version;      /* healthy instances suffice, although an update has yet to begin */
};

/* Waits until the services are in their desired state. Prints the progress whenever it changes. */
int wait_for_services(struct connection *conn, const struct wait *w, kith_time deadline_us);

/* Waits until a command of any kind has completed. */
int wait_for_command(struct connection *conn, const struct ulid *id, kith_time deadline_us);

/* Waits until a batch has completed. Prints each change of a step's state. */
int wait_for_batch(struct connection *conn, const struct ulid *id, kith_time deadline_us);

/* Waits until the first step of a batch has been carried out. *ret is its result, in conn->mem. */
int wait_for_first_step(struct connection *conn, const struct ulid *id, kith_time deadline_us,
                        struct changed *ret);

/* Prints the instances that still run on a host, which is given by name or id. Omits those with `count: every`. */
void wait_print_instances(struct connection *conn, struct bytes host);

#endif
