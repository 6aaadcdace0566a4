#ifndef KITH_CONTROL_ADOPT_H
#define KITH_CONTROL_ADOPT_H
/*
 * Adopts, at start, what the previous daemon of this host left. Its instance rows show the last known state, the local
 * rows host/INSTANCE the intended starts, and kith-run's directories the actual state.
 *
 *   running, and its row is here      continues with its pid, and its checks start again. If it was signalled to stop,
 *                                     it is reported as stopping
 *   exited, and its row is here       its exit status is handled as usual
 *   a row with a process, not found   the host was rebooted: it is restarted, which does not count as a failure
 *   found without a row or intent     orphaned: killed, and cleaned up
 */
#include "core/control/common/context.h"

struct locals;

void adopt_instances(struct locals *locals, struct context *c, struct turn *t,
                     const struct event_start *start);
/* Call when a row of table instance has changed. Deletes a row of this host that has no local instance: the host
 * dropped the row when the cluster forgot the host, and other hosts have sent it back. */
void adopt_delete_stale_row(const struct locals *locals, struct context *c, struct turn *t,
                            const struct row *row);

#endif
