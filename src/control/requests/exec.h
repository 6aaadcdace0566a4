#ifndef KITH_CONTROL_EXEC_H
#define KITH_CONTROL_EXEC_H
/* Programs that people run where an instance runs: its host runs them (src/daemon/supervise/execs.h), other peers hand
 * on. The profiler is one of these, and the only one that can also be about a daemon. */
#include "control/requests/reads.h"

void exec_ask(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
              bool forwarded);
void exec_said(struct reads *r, struct turn *t, const struct event_exec_said *e);

#endif
