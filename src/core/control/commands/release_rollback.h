#ifndef KITH_CONTROL_RELEASE_ROLLBACK_H
#define KITH_CONTROL_RELEASE_ROLLBACK_H
/*
 * `kith release rollback` and `kith release cancel`. A rollback is a deploy of the versions that an earlier release
 * had, so it is authorized, validated and recorded as one. release_revert.h has the rules for what rolls back.
 */
#include "core/control/stacks/release_rows.h"

struct release_rollback {
    struct apply request; /* its deployment has no bundles yet */
    struct deployment *deployment;
    struct bytes target;    /* the name of the release */
    struct bytes notes;     /* for the response: what does not go back */
    struct ulid *snapshots; /* as in struct command_meta */
};

/* Returns NULL, or why the rollback is refused. Everything is allocated in `mem`. */
const char *release_rollback_prepare(struct release_rollback *ret, const struct context *c,
                                     const struct turn *t, const struct roll_back_release *request,
                                     struct arena *mem);

#endif
