#ifndef KITH_CONTROL_DRILL_RESULTS_H
#define KITH_CONTROL_DRILL_RESULTS_H
/*
 * Decides whether the last restore drill of a service's backups has failed. That is the drill of its stack
 * (drill_schedule.h) or that of the service alone, whichever has ended later. The latter counts while its operation is
 * stored, and only if it has tested the service's newest backup and reached a verdict.
 */
#include "core/control/catalog/service_status.h"
#include "core/wire/gen/operation.h"

struct drill_results {
    const struct operation_row *items; /* the drills of single services that count */
    size_t count;
};

/* Allocates in `mem`. */
struct drill_results drill_results_read(const struct state *state, struct arena *mem);
/* Returns a message in `mem`, or NULL. It quotes no output of the drill. */
const char *drill_results_find_failure(struct drill_results all, const struct catalog *c,
                                       const struct service_spec *spec, struct arena *mem);

#endif
