#ifndef KITH_CONTROL_DEPLOY_H
#define KITH_CONTROL_DEPLOY_H
/*
 * `kith deploy` and `kith down`. A stack is a named group of services that are deployed together, like a Compose
 * project. A deploy is an apply request whose `deployment` field describes the stack, so it is one command that takes
 * effect entirely or not at all. Every other apply takes the same path without that field.
 *
 * deploy_prepare() checks ownership and completes the specifications, without writing anything. The plan of `kith
 * deploy` stops there.
 */
#include "core/control/commands/cmd_txn.h"
#include "core/control/commands/release_record.h"
#include "core/control/commands/validate.h"
#include "core/control/stacks/bundles.h"
#include "core/control/stacks/stack_rows.h"

/* A prepared apply. A bundle holds a service's environment, arguments and secrets, and is sealed (encrypted) with
 * the stack's key. */
struct deploy {
    struct apply request;     /* with the stacks' ids, data names and sealed bundles filled in */
    struct stack_row *stacks; /* The rows to write; the deployment's stack is first. */
    uint32_t stacks_n;
    /* Seals the deployment's bundles. Its name is empty if no key is needed. */
    struct stack_key key;
    struct stack_row source;    /* For sources_put(). Its name is empty if there is none. */
    struct stack_names orphans; /* Full names of the stack's services that the deployment omits. */
};

/* Calls validate_apply(), with the same `ids`. The result is allocated in mem. Returns false, with the reason in
 * *err, if the request is refused. */
bool deploy_prepare(struct deploy *ret, const struct context *c, struct turn *t,
                    const struct authority_subject *who, const struct apply *request,
                    const struct ulid *ids, struct arena *mem, struct validate_error *err);
/* The same for a request as its sender `in` has made it, and that is not going to be written. */
bool deploy_preview(struct deploy *ret, const struct context *c, struct turn *t,
                    const struct incoming *in, const struct apply *request, struct arena *mem,
                    struct validate_error *err);
void deploy_deinit(struct deploy *d);

/* Writes the stacks, their keys and their ownership rows. Call it before writing the services. Returns false if
 * nothing was written. */
bool deploy_write_stacks(struct cmd_txn *cmd, struct deploy *d, struct validate_error *err);
/* Call after writing the services. Binds new slots to retained data, starts stopped or exited services, and removes
 * orphans. */
void deploy_finish(struct cmd_txn *cmd, const struct deploy *d, struct release_draft *release);

/* For a service that an undo has created again: restores its stack's rows. */
void deploy_rejoin_stack(struct cmd_txn *cmd, const struct ulid *id,
                         const struct service_spec *spec);

/* Returns the stack's services that are not being removed, except those that `request` (may be NULL) lists. A deploy
 * also spares the container of a `kith run` in progress. */
struct stack_names deploy_list_services(const struct context *c, const struct turn *t,
                                        struct bytes stack, const struct apply *request,
                                        struct arena *mem);

/* Whether a deploy starts this unchanged service again. */
bool deploy_should_restart(const struct catalog *c, const struct service *s);

/* Deletes the data directories, keys and rows of a scratch stack whose services and volumes are gone. */
void deploy_purge_stack(struct cmd_txn *cmd, struct bytes stack);

/* Handles a remove_stack request. */
void deploy_remove(struct control *c, struct turn *t, const struct incoming *in);

#endif
