#ifndef KITH_CONTROL_CHECK_NOW_H
#define KITH_CONTROL_CHECK_NOW_H
/*
 * Health checks on demand (`check_now`), of one instance or of all placed instances of a service, before their interval
 * has passed. The check of a local instance runs immediately, or the request joins one that is in progress. Its result
 * counts like any other (health.h), so the row is written and replicated as usual. For each remote instance, one
 * request goes to its host by `forward`.
 *
 * The response is sent when every check has finished and their changes are on this host's disk. A local check finishes
 * when it has run, is lost (HEALTH_RESULT_GRACE), or its process is gone. A remote check finishes when its host has
 * responded, is no longer alive, or is silent for longer than a local check can take plus CHECK_NOW_ROUND_TRIP. So no
 * request waits forever. At most CHECK_REQUESTS_MAX requests wait at a time.
 */
#include "core/state/turn.h"

#define CHECK_REQUESTS_MAX 64u /* requests in flight */
/* Checks per request; the limit of check_results in proto/client.toml. */
#define CHECK_TARGETS_MAX    256u
#define CHECK_NOW_ROUND_TRIP (2 * KITH_SEC)
/* Base of the correlation ids of forwarded checks. kv_forward.h uses higher ids, and host_query.h lower ones. */
#define CHECK_NOW_ID_BASE (UINT64_C(1) << 61)

struct context;
struct control;
struct local_instances;
struct check_request;

struct check_requests {          /* zero-initialize for an empty set */
    struct check_request *items; /* owned */
    uint32_t count;
    uint64_t last_id;
};

void check_requests_deinit(struct check_requests *req);

/* Handles an authorized check_now. `forwarded` is set if it arrived inside a `forward` message. */
void check_now_on_request(struct control *c, struct turn *t, const struct incoming *in,
                          bool forwarded);
/* Call when a local check has finished, after its result has been applied to the instance. */
void check_now_on_result(struct local_instances *locals, struct check_requests *requests,
                         struct turn *t, const struct event_checked *e);
/* Handles a `forwarded` response. Returns false if the correlation id is below this module's range. */
bool check_now_on_response(struct check_requests *requests, struct turn *t,
                           const struct incoming *in);
/* Fails the checks that can no longer finish. Returns the next deadline. */
kith_time check_now_reconcile(struct local_instances *locals, struct check_requests *requests,
                              struct context *c, struct turn *t);

#endif
