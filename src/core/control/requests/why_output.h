#ifndef KITH_CONTROL_WHY_OUTPUT_H
#define KITH_CONTROL_WHY_OUTPUT_H
/*
 * Appends the output of failed exec checks to `kith why`, for clients that may read the service. Only an instance's
 * host has that output (host/check_log.h), so other hosts request it from there. If a host does not respond within
 * WHY_OUTPUT_TIMEOUT, the response reports that instead.
 */
#include "core/state/turn.h"

#define WHY_OUTPUT_INSTANCES_MAX 8  /* per request */
#define WHY_OUTPUT_REQUESTS_MAX  32 /* requests in flight */
#define WHY_OUTPUT_TIMEOUT       (2 * KITH_SEC)

struct control;
struct instance;
struct text_reply;
struct service;

struct why_requests { /* zero-initialize for an empty set */
    struct why_request *first;
    uint32_t count;
};

void why_output_deinit(struct why_requests *requests);

/* Responds with `lines` and the check output, now or later. The request is about `s`, or about `instance` if `s` is
 * NULL. */
void why_output_respond(struct control *c, struct turn *t, const struct incoming *in,
                        const struct text_reply *lines, const struct service *s,
                        const struct instance *instance);
/* Handles a `forwarded` response. Returns false if it belongs to another module. */
bool why_output_on_response(struct why_requests *requests, struct turn *t,
                            const struct incoming *in);
/* Responds to the requests that are complete or have timed out. Returns the next deadline. */
kith_time why_output_reconcile(struct why_requests *requests, struct turn *t);

#endif
