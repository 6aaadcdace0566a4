#ifndef KITH_CONTROL_RELEASE_DRIFT_H
#define KITH_CONTROL_RELEASE_DRIFT_H
/* How the services of a stack differ from a release, so that repeating the release would undo somebody's decision. */
#include "core/control/stacks/sources.h"
#include "core/control/stacks/stack_variables.h"

/* Describes the first service that is removed, stopped, on another version than in `r`, or on another image than in
 * its `source`. Returns NULL if there is none. Counts, and added backups and copies, are no drift here, because a
 * redeploy keeps them. */
const char *release_drift_describe(const struct catalog *c, const struct state *state,
                                   const struct release_row *r, const struct stack_row *source,
                                   struct arena *mem);

/* Sets `reverted_release` in the variables of the source's stack. */
void release_drift_mark_variables(struct stack_variables stored, const struct state *state,
                                  const struct stack_row *source, struct arena *mem);
/* Describes the first stored variable whose value a failure or a rollback has taken back, or returns NULL. Such a
 * value may be the tag of the bad image. */
const char *release_drift_describe_variables(const struct state *state,
                                             const struct stack_row *source, struct arena *mem);

/* A redeploy carries over a service's current backups and copies. Where those are still from a failed release, whose
 * retention could delete backups, this gives `spec` the settings of the live one. */
void release_drift_undo_protection(const struct catalog *c, struct service_spec *spec,
                                   struct arena *mem);

#endif
