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

/* Before the catalog takes the row in: what it said until now is still there. */
void service_events_row(struct context *c, struct turn *t, const struct row *row);
/* Rows of instances, which are many, are reported when the catalog has taken them in. */
void service_events_taken(struct context *c, struct turn *t);

#endif
