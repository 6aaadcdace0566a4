#ifndef KITH_CONTROL_RELEASE_WATCH_H
#define KITH_CONTROL_RELEASE_WATCH_H
/*
 * Takes the newest release of each stack to its end, on the coordinator of the release's id. Everything follows from
 * rows, so another host can take over at any time.
 *
 *   live     its migrations have completed and reached the standbys, and the services that it changes have converged
 *   failed   one of its versions is marked bad or keeps crashing, also shortly after it was live; or a service that it
 *            waits for has failed or stays blocked (placement/assessment.h); or nothing has made progress for
 *            RELEASE_PROGRESS_DEADLINE
 *
 * A service that keeps crashing shortly after an earlier release was live is rolled back alone.
 *
 * A migration or an upgrade of data has no deadline, and is not interrupted when another service fails. The smaller
 * side of a partition never fails a release. After a partition, rows that an older release has left are set to the
 * newest release. A command on a single service stands, and shows as drift.
 */
#include "core/state/turn.h"
#include "core/wire/gen/release.h"

#define RELEASE_PROGRESS_DEADLINE (15 * KITH_MIN)

struct control;
struct release_stall;

struct release_watch {          /* zero-initialize before use */
    uint64_t placement_version; /* of the catalog at the last pass */
    kith_time not_before_us, deadline_us;
    bool has_open;
    kith_time
        monitor_at_us; /* the earliest next pass for releases that are newly live; 0: none is */
    struct release_stall *stalls; /* of the rolling releases that this host coordinates */
    uint32_t stalls_n;
};

void release_watch_deinit(struct release_watch *w);
/* Returns the next deadline. */
kith_time release_watch_reconcile(struct control *c, struct turn *t);
/* Stores the outcome of `r`, if this host can see it. Changes no service. */
void release_watch_decide(struct control *c, struct turn *t, struct release_row *r);

#endif
