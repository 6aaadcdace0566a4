#ifndef KITH_SHELL_EXECS_H
#define KITH_SHELL_EXECS_H
/*
 * Programs that users run next to an instance (`kith exec`, `kith debug profile`). Each is a session: the client polls
 * with its input and receives the new output (message exec). A lost response can be repeated, because output is kept
 * until the next request acknowledges it. Lost input can be repeated too, because its offset counts from the start.
 *
 * A session of `kith dashboard` has no program, but a connection to EXECS_HTTP_SOCKET. Every token may open those, so
 * they have a limit of their own.
 *
 * Part of the process actor: single-threaded and non-blocking.
 */
#include "core/wire/effect.h"
#include "daemon/pollset.h"

#include <czmq.h>

#define EXECS_MAX        16
#define EXECS_BUFFER_MAX (256u << 10)   /* bytes of unacknowledged output at which reading pauses */
#define EXECS_WAIT_US    (5 * KITH_SEC) /* the longest that a poll is held open */
#define EXECS_IDLE_US    (30 * KITH_SEC) /* a session without a poll for this long is closed */

#define EXECS_HTTP_SOCKET   "http.sock" /* in the data directory */
#define EXECS_DASHBOARD_MAX 64

struct execs;

struct execs_config { /* borrowed until execs_free() */
    struct pollset *set;
    zsock_t *pipe; /* receives the responses, as EVENT_EXEC_RESPONSE */
    const char *data, *kith_run;
    uint64_t open_files; /* the programs' open-file limit; 0: the daemon's own */
};

struct execs *execs_new(const struct execs_config *c);
void execs_free(struct execs *ex); /* kills the running programs; accepts NULL */

void execs_handle_request(struct execs *ex, const struct effect_exec *e);

/* Call when an instance's process has exited. Kills the programs that `kith exec` runs in it, because its data may
 * be moved to another host next. */
void execs_on_instance_exit(struct execs *ex, const struct ulid *instance);

/* Reaps programs, answers due polls and expires sessions. Call it after each pollset_wait(). */
void execs_tick(struct execs *ex, kith_time now_us);
kith_time execs_deadline(const struct execs *ex);

#endif
