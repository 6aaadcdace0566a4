#ifndef KITH_CONTROL_DRILLS_H
#define KITH_CONTROL_DRILLS_H
/*
 * Tracks a drill: a failover test in which a standby cluster starts copies of a realm's (replicated group's) services,
 * named drill-NAME (commands/drill.h). Records when all of them are healthy. Ends the drill on time, or immediately
 * when this cluster takes over or a residency rule withholds part of the realm (`restricted` in its row).
 */
#include "core/control/catalog/realm_rows.h"
#include "core/state/turn.h"

struct context;

/* Advances the realm's drill. Updates realm->row, which the caller stores. Returns when to call again. */
kith_time drills_reconcile(struct context *c, struct turn *t, struct realm *realm);
/* Deletes the copies of the realm's keys that were made for the drill. */
void drills_drop_keys(struct context *c, struct turn *t, const struct realm *realm);
/* Describes the result of the last drill for users; empty if there was none. */
struct bytes drills_describe(const struct realm_row *r, struct arena *mem);

#endif
