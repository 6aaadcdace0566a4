#ifndef KITH_CONTROL_RELEASE_STALLS_H
#define KITH_CONTROL_RELEASE_STALLS_H
/*
 * Measures how long each service of a rolling release has been blocked. The times add up, because a refused slot is
 * placed again every few seconds. They are kept in memory, so a new coordinator starts them again.
 */
#include "core/control/commands/release_watch.h"
#include "core/control/placement/assessment.h"

#define RELEASE_STALLS_POLL (1 * KITH_SEC)

/* Returns the blocked time since the service last made progress. Call it in each pass, and while a->timeout_us is
 * finite at least every RELEASE_STALLS_POLL. */
kith_time release_stalls_measure(struct release_watch *w, const struct ulid *release,
                                 const struct ulid *service, const struct assessment *a,
                                 kith_time now_us);
/* Forgets the services that the pass at `now_us` has not measured. */
void release_stalls_prune(struct release_watch *w, kith_time now_us);

#endif
