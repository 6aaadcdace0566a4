#ifndef KITH_CONTROL_RELEASE_CHANGES_H
#define KITH_CONTROL_RELEASE_CHANGES_H
/*
 * Lists what a release changes in each service, compared with what a failure would return to. The list is stored in the
 * release, because the versions are deleted long before it. Only images and counts appear with their values.
 */
#include "core/control/stacks/release_rows.h"

/* Sets r->changes, in `mem`, and r->omitted_changes. Call it after the versions are written. */
void release_changes_record(struct release_row *r, const struct context *c,
                            const struct state *state, struct arena *mem);

#endif
