#ifndef KITH_CONTROL_SERVICE_EVENTS_H
#define KITH_CONTROL_SERVICE_EVENTS_H
/*
 * The service events of `kith events`. They are derived from row changes, so every host reports the same events for the
 * whole cluster.
 *
 * A previously unknown row that arrives together with SERVICE_EVENTS_BURST others is part of a snapshot. It produces no
 * event: it is not a recent change, and would only push recent ones out of the journal.
 */
#include "core/control/common/context.h"

#define SERVICE_EVENTS_BURST 100u

/* Call before the catalog applies the row, while it still has the previous value. */
void service_events_before_row(struct context *c, struct turn *t, const struct row *row);
/* Call after the catalog has applied a row. Reports changes of instances, the most numerous rows. */
void service_events_after_row(struct context *c, struct turn *t);

#endif
