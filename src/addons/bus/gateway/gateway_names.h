#ifndef KITH_GATEWAY_NAMES_H
#define KITH_GATEWAY_NAMES_H
/*
 * Decides what a name means to a caller, and whether it may use it. The gateway has full access to the bus, so this is
 * the only check.
 *
 * - NAME is a handler of the caller's stack, if that declares one.
 * - STACK:NAME is a handler of that stack. All its current declarations must export it to the caller. An export to all
 *   stacks excludes isolated callers, and copies: stacks whose service of the same name declares the same handler.
 * - Any other name is a cluster-wide subject, which the caller's `messages: {publish: [...]}` must allow.
 */
#include "addons/bus/gateway/gateway_directory.h"
#include "addons/bus/gateway/gateway_error.h"

#define GATEWAY_NAME_MAX 255 /* with a range */

struct resolved_name {
    struct bytes target; /* the name on the bus, and any @RANGE */
    const struct declared_handler
        *handler; /* its first declaration; NULL: the name is cluster-wide */
};

/* Only a function's name may have @RANGE. *ret borrows from the directory and `mem`. Fails with GATEWAY_BAD_REQUEST,
 * GATEWAY_FORBIDDEN or GATEWAY_NOT_FOUND, and the reason in *why. */
enum gateway_error gateway_names_resolve(struct resolved_name *ret, const struct directory *d,
                                         const struct gateway_instance *caller,
                                         enum handler_kind kind, struct bytes text,
                                         struct arena *mem, struct buf *why);

#endif
