#ifndef KITH_CONTROL_RELEASE_RECORD_H
#define KITH_CONTROL_RELEASE_RECORD_H
/*
 * Records a deploy, rollback or undo as a release (stacks/release_rows.h), by comparing the stack's services before
 * and after the command's writes. Nothing is recorded below FEATURE_RELEASES, or if the live release stays as it is.
 *
 * A release that supersedes an unfinished one takes over what that one would have returned to.
 */
#include "core/control/commands/cmd_txn.h"
#include "core/control/stacks/release_rows.h"

struct release_draft {
    struct cmd_txn *cmd;
    const struct apply *request;                  /* NULL for an undo */
    struct release_row row;                       /* its number is 0 if nothing will be recorded */
    struct release_service *services;             /* those of `row` */
    const struct release_row *predecessor, *live; /* may be NULL */
    const struct stack_row *source;               /* stored with the release; may be NULL */
};

/* Call after validation, before the services are written. The draft is allocated in cmd->mem. `stack` is empty for a
 * command outside stacks. */
struct release_draft release_draft_begin(struct cmd_txn *cmd, struct bytes stack,
                                         const struct apply *request);
/* Removes an orphan, after the services are written. It goes on serving during the migrations, unless it is in the
 * way of a service that starts before them. A stateless server stays until the new services are healthy. */
void release_draft_remove_orphan(struct release_draft *d, const struct service *s);
void release_draft_commit(struct release_draft *d);

#endif
