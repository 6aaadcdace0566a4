#ifndef KITH_CONTROL_DRILLS_H
#define KITH_CONTROL_DRILLS_H
/*
 * A drill in progress (commands/drill.h). Records when all of its services are healthy, and ends it on time, or
 * immediately when this cluster takes over or a residency rule withdraws part of it. Its services are those named
 * drill-NAME while the realm's row shows a drill.
 */
#include "core/control/catalog/realm_rows.h"
#include "core/state/turn.h"

struct context;

/* As realms_settle() of one; writes what has changed into of->row. */
kith_time drills_settle(struct context *c, struct turn *t, struct realm *of);
/* Removes the copies of its keys. */
void drills_drop_keys(struct context *c, struct turn *t, const struct realm *of);
/* What came of the last one, for people; empty: there was none. */
struct bytes drills_told(const struct realm_row *r, struct arena *mem);

#endif
