#ifndef KITH_GATEWAY_HANDLER_H
#define KITH_GATEWAY_HANDLER_H
/*
 * Sends calls and jobs to the handlers of this host's instances. An endpoint is one handler of one instance, as the
 * version that it runs declares it. It gets at most `concurrency` requests at a time, and has its own line of waiting
 * ones, so a slow handler delays no other.
 *
 * Each request has its own connection. If a reused one broke, nobody could tell whether the request had run.
 */
#include "addons/bus/gateway/daemon/gateway_timer.h"
#include "addons/bus/gateway/gateway_error.h"
#include "addons/bus/rpc/function_payload.h"
#include "lib/base/traceparent.h"

#include <bsd/sys/queue.h>

struct invocation_result { /* borrowed during the callback */
    /* GATEWAY_OK for the status 2xx, HANDLER_FAILED for any other, INVALID_RESULT for a body that is too large, LOST,
     * DEADLINE, or NO_INSTANCE, which means that the handler has not seen the request. */
    enum gateway_error error;
    const char *why;
    unsigned status; /* 0: there is no response */
    struct bytes body;
};

struct
    invocation { /* The owner embeds it, and sets the first group. That must be valid until the callback. */
    const struct function_input *input; /* read with the endpoint's own function */
    struct bytes caller, id;            /* for the headers; may be empty */
    unsigned attempt;
    struct traceparent trace;
    kith_time deadline_us;
    /* During the call, `endpoint` is still valid, and no longer counts this request. */
    void (*on_done)(struct gateway *g, void *user, const struct invocation_result *result);
    void *user;

    struct endpoint *endpoint;
    struct http_client *client; /* NULL: it waits */
    unsigned connects;
    struct gateway_timer timer;
    TAILQ_ENTRY(invocation) link;
};

struct endpoint { /* Valid until the next directory, and as long as it has requests. */
    const struct declared_handler *handler; /* it holds a reference to the version */
    struct ulid instance;
    uint32_t pid;
    char *url;
    bool is_ready; /* Once false, it gets no more requests. */
    unsigned concurrency, running_n, waiting_n;
    size_t waiting_bytes;
    TAILQ_HEAD(invocation_queue, invocation) waiting;
    struct endpoint *next;
};

/* The first of all endpoints, including those that are not ready. */
struct endpoint *gateway_endpoints(const struct gateway *g);

/* For a ready endpoint. Returns GATEWAY_OK if on_done will be called, or GATEWAY_OVERLOADED if its line is full. */
enum gateway_error gateway_handler_invoke(struct gateway *g, struct endpoint *e,
                                          struct invocation *v);

/* ---- for the loop ---- */

bool gateway_handlers_start(struct gateway *g); /* false: libcurl cannot be loaded */
void gateway_handlers_on_directory(struct gateway *g);
void gateway_handlers_on_ready(struct gateway *g, int fd, uint32_t events);
void gateway_handlers_run(struct gateway *g);
kith_time gateway_handlers_deadline(const struct gateway *g);

#endif
