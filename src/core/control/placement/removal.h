#ifndef KITH_CONTROL_REMOVAL_H
#define KITH_CONTROL_REMOVAL_H
/*
 * Completes the removal of a service: its coordinator deletes all its rows once none of its instances runs.
 *
 * The other side of a network partition may have kept using the service in the meantime. Its writes are resolved as
 * follows:
 * - A placement with a higher epoch is deleted, and the instance that it started stops (host.h).
 * - After a change of count or state, or a restart, the service stays removed, since its specification is gone. The
 *   instances that the change started stop first.
 * - A new specification shows that a user wants the service. So it continues to exist and gets its name back, unless
 *   another service has taken the name.
 */
#include "core/control/common/context.h"

struct scheduler;

/* Called by the coordinator, even for a service known only from references in other rows. Returns true if the
 * service is unknown, removed or being removed; `s` may then have been freed. */
bool removal_reconcile(struct scheduler *scheduler, struct context *c, struct turn *t,
                       struct service *s);

/* Deletes all rows and names of a service, even if instances still run. `id` and `name` must not point into the
 * catalog. */
void removal_delete_service(struct context *c, struct turn *t, const struct ulid *id,
                            struct bytes name);

#endif
