#ifndef KITH_CONTROL_DEPLOY_H
#define KITH_CONTROL_DEPLOY_H
/*
 * What an apply does about stacks. A deploy is an apply with a deployment, so it is one command that takes effect
 * entirely or not at all. Service files with `stack:` take the same path without a deployment.
 *
 * deploy_prepare() checks ownership and completes the specifications, without writing anything. The plan of
 * `kith deploy` stops there.
 */
#include "core/control/commands/draft.h"
#include "core/control/commands/validate.h"
#include "core/control/stacks/bundles.h"
#include "core/control/stacks/stack_rows.h"

struct deploy {
    struct apply request;     /* with the stacks' ids, data names and sealed bundles filled in */
    struct stack_row *stacks; /* as they are to be written; that of the deployment first */
    uint32_t stacks_n;
    struct stack_key key;       /* for the bundles of the deployment; without a name: not needed */
    struct stack_names orphans; /* full names */
};

/* `ids` as for validate_apply(), which this calls. The result lies in mem. False: *err says why it is refused. */
bool deploy_prepare(struct deploy *ret, const struct context *c, struct turn *t,
                    const struct authority_subject *who, const struct apply *request,
                    const struct ulid *ids, struct arena *mem, struct validate_error *err);
void deploy_deinit(struct deploy *d);

/* Before the services are written: the stacks, their keys and what they own. False: nothing was written. */
bool deploy_write_stacks(struct draft *r, struct deploy *d, struct validate_error *err);
/* Afterwards: binds new slots to data that remain, starts what is stopped or has exited, and removes orphans. */
void deploy_finish(struct draft *r, const struct deploy *d);

/* Whether a deploy starts this unchanged service again. */
bool deploy_revives(const struct service *s);

/* Message remove_stack. */
void deploy_remove(struct control *c, struct turn *t, const struct incoming *in);

#endif
