#ifndef KITH_DEPLOY_DEPLOY_WAIT_H
#define KITH_DEPLOY_DEPLOY_WAIT_H
/*
 * Follows the deploy of a stack, and prints its progress on stderr. The deploy has failed when the host reports that,
 * when a service keeps exiting, or when no host accepts one for 10 s. The cluster may give its release more time.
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
};

/* Returns the stack, in conn->mem, once the release is live and all the services have settled. Returns NULL after
 * reporting a failure or timeout. Resets conn->mem. */
const struct stack_info *deploy_wait(struct connection *conn, const struct deploy_watch *watch);

#endif
