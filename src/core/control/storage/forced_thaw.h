#ifndef KITH_CONTROL_FORCED_THAW_H
#define KITH_CONTROL_FORCED_THAW_H
/*
 * Lets the home of a copy set write without a majority of the voters, after an operator has asserted that the missing
 * hosts are off. The permission is in the home's copy row, so it survives a reboot. The daemon renews the writers'
 * leases locally, so they still freeze without it.
 *
 * The permission is suspended whenever a majority is in sight, and ends with the next real lease. If a standby has
 * taken over instead, the writes open an incident (catalog/incidents.h).
 */
#include "core/control/storage/volume_ctx.h"
#include "core/wire/gen/inventory.h"

/* Whether this host could thaw a volume of the stack. It may be the only host left then, so it keeps the files and
 * images of the whole stack. */
bool forced_thaw_covers_stack(const struct context *c, struct bytes stack);
/* Call on the volume's home. Returns why the request is refused, in `mem`, or NULL. */
const char *forced_thaw_begin(struct context *c, struct turn *t, const struct volume *v,
                              const struct manage_data *request, struct arena *mem);
/* Updates context.pool_access. */
void forced_thaw_reconcile(struct volume_ctx *w);

#endif
