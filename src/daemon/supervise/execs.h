#ifndef KITH_SHELL_EXECS_H
#define KITH_SHELL_EXECS_H
/*
 * Programs that users run next to an instance (`kith exec`, `kith profile`). Each is a session: the client polls with
 * its input and receives the new output (message exec). A lost response can be repeated, because output is kept until
 * the next request acknowledges it. Lost input can be repeated too, because its offset counts from the start.
 *
 * Part of the process actor: single-threaded and non-blocking.
 */
#include "core/wire/effect.h"
#include "daemon/pollset.h"

#include <czmq.h>

#define EXECS_MAX 16
#define EXECS_KEPT                                                                                 \
    (256u << 10) /* bytes of output that nobody has fetched; then the program waits */
#define EXECS_WAIT_US   (5 * KITH_SEC)  /* an answer waits so long at most */
#define EXECS_SILENT_US (30 * KITH_SEC) /* one that nobody asks about is ended */

struct execs;

struct execs_config { /* borrowed until execs_free() */
    struct pollset *set;
    zsock_t *pipe; /* where EVENT_EXEC_SAID goes */
    const char *data, *kith_run;
    uint64_t open_files; /* limit that programs get; 0: the daemon's own */
};

struct execs *execs_new(const struct execs_config *c);
void execs_free(struct execs *s); /* ends all that run; fine with NULL */

void execs_ask(struct execs *s, const struct effect_exec *e);

/* Kills the programs that `kith exec` runs in this instance, whose process has exited. Its data may move next. */
void execs_instance_exited(struct execs *s, const struct ulid *instance);

/* After each wait of the set. */
void execs_time(struct execs *s, kith_time now_us);
kith_time execs_deadline(const struct execs *s);

#endif
