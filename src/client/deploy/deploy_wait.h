#ifndef KITH_DEPLOY_DEPLOY_WAIT_H
#define KITH_DEPLOY_DEPLOY_WAIT_H
/*
 * Follows the deploy of a stack, and prints its progress on stderr. The cluster decides the outcome of its release,
 * so an update that is reported as failed does not go live, unless the wait has timed out. The exception is a release
 * that reverts nothing, such as a stack's first one. The output then says that its services may still come up.
 *
 * A release covers only the services that it changes. If another one has failed or stays blocked, a deploy that has
 * updated nothing fails, and one that has gets a warning.
 */
#include "client/connection/connection.h"
#include "core/wire/gen/stack.h"

struct awaited_service {
    struct bytes name; /* the full name */
    bool has_dependencies;
};

struct deploy_watch {
    struct bytes stack;
    struct ulid command;
    const struct awaited_service *services; /* those to wait for */
    uint32_t count;
    /* Prints the last output of an instance that has failed, on stderr. It must not reset conn->mem. */
    void (*show_output)(void *user, const struct ulid *instance, struct bytes label,
                        int64_t since_ms);
    void *user;
    /* Optional. Called every few seconds; an error that it reports and returns ends the wait. */
    int (*check)(void *arg);
    void *check_arg;
};

/* Returns the stack, in conn->mem, once the release is live and all the services have settled. Returns NULL after
 * reporting a failure or timeout. Resets conn->mem. */
const struct stack_info *deploy_wait(struct connection *conn, const struct deploy_watch *watch);

#endif
