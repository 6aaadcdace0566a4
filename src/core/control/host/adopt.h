#ifndef KITH_CONTROL_ADOPT_H
#define KITH_CONTROL_ADOPT_H
/*
 * After a daemon restart, takes over the instances that the previous daemon ran on this host. Three sources are
 * compared: the instance rows (last known state), the start intents (local rows host/INSTANCE, written before each
 * start), and the directories of the process supervisor kith-run (actual state).
 *
 * - Still running: the process is kept and its checks resume. If it was signalled to stop, it is reported as stopping.
 * - Exited: the exit status is handled as usual.
 * - Missing although its row shows a process, as after a reboot: a restart does not count as a failure.
 * - Found without a row or an intent: the orphan is killed and cleaned up.
 */
#include "core/control/common/context.h"

struct local_instances;

void adopt_instances(struct local_instances *locals, struct context *c, struct turn *t,
                     const struct event_start *start);
/* Call when any row has changed. A host that has returned to an older disk receives the rows of its lost runs, before
 * or after it raises its incarnation. This replaces them with the present state of its instances. */
void adopt_correct_rows(const struct local_instances *locals, struct context *c, struct turn *t,
                        const struct row *row);
/* Call when a row of table instance has changed. Deletes a row of this host that has no local instance: the host
 * dropped the row when the cluster forgot the host, and other hosts have sent it back. */
void adopt_delete_stale_row(const struct local_instances *locals, struct context *c, struct turn *t,
                            const struct row *row);

#endif
