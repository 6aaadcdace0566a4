#ifndef KITH_CONTROL_EXEC_H
#define KITH_CONTROL_EXEC_H
/*
 * Routes the requests of `kith exec`, which runs a program in an instance's environment. The instance's host runs the
 * program (src/daemon/supervise/execs.h), and other hosts forward the request. The profiler is such a program, and the
 * only one that can also target a daemon.
 *
 * The instance's name is resolved for a session's first request only. Later requests name the session's host, so that
 * scaling, an update or a move does not end a session whose instance still runs.
 */
#include "core/control/requests/host_query.h"

void exec_on_request(struct host_queries *r, struct context *c, struct turn *t,
                     const struct incoming *in, bool forwarded);
/* Whether a host of release 0.3.0 has forwarded an `exec_command`, whose permissions it cannot check. */
bool exec_is_unchecked(const struct forward *forward, struct arena *mem);
void exec_refuse_unchecked(struct host_queries *r, struct turn *t, const struct incoming *in);
/* Relays a session's output, or its error, to the waiting client. */
void exec_relay_output(struct host_queries *r, struct turn *t, const struct event_exec_response *e);

#endif
