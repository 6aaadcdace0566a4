#ifndef KITH_GATEWAY_CALL_H
#define KITH_GATEWAY_CALL_H
/*
 * Calls a function over the bus on behalf of a service. The name is resolved and authorized by gateway_names.h, routed
 * by rpc/call_route.h, and retried as rpc/async_call.h decides: a call that was not run for up to 10 s, and one that
 * may have run only if its function is pure or idempotent.
 */
#include "addons/bus/gateway/daemon/gateway.h"
#include "addons/bus/gateway/gateway_error.h"
#include "lib/base/traceparent.h"

/* Headers of a message to a handler, and of the HTTP request to it. */
#define GATEWAY_CALLER  "Kith-Caller"
#define GATEWAY_ID      "Kith-Id"
#define GATEWAY_ATTEMPT "Kith-Attempt"

struct call_outcome { /* borrowed during the callback */
    enum gateway_error error;
    const char *why;           /* with an error */
    struct bytes result, type; /* the type is empty for JSON */
    struct bytes version;      /* that has responded; empty unless the call has a range */
};

struct call_request { /* All is copied, but for `caller`, which must be valid until the callback. */
    const struct gateway_instance *caller;
    struct bytes name; /* as the caller wrote it, with any @RANGE */
    struct bytes type, payload;
    struct traceparent trace;
    struct ulid id; /* zero: a new one */
    kith_time deadline_us;
    void (*on_done)(struct gateway *g, void *user, const struct call_outcome *outcome);
    void *user;
};

/* Returns GATEWAY_OK if on_done will be called, and otherwise the refusal, with its reason in *why. */
enum gateway_error gateway_call_start(struct gateway *g, const struct call_request *request,
                                      struct buf *why);
/* Refuses as gateway_call_start() would, but starts nothing. *ret_function is valid as long as g->directory, and is
 * NULL if no service declares the function. */
enum gateway_error gateway_call_check(struct gateway *g, const struct call_request *request,
                                      const struct known_function **ret_function, struct buf *why);

#endif
