#ifndef KITH_MESH_STEERING_H
#define KITH_MESH_STEERING_H
/*
 * The weights and limits that HAProxy is to give to endpoints, by how they did lately: by the rules of src/balance, as
 * libkith chooses.
 *
 *   adaptive       HAProxy takes who has least in hand for its weight, and the weight is one over the pace: the peak
 *                  EWMA. One that is idle would get requests however slow it is, so one that takes three times as long
 *                  as usual has weight 0, until its pace has faded (pace.h); not more than a third of them
 *   response-time  in turn, with these weights
 *   others         the registry's weight, or all the same
 *
 * Whatever the way, an endpoint that is out (standing.h) has weight 0: after errors in a row, or when it has many more
 * of them than the others. A third of them at most, one at least, never the last: when more are out all count again,
 * which is `panic`. Single errors make an endpoint no faster, and take from its weight by their share.
 *
 * Limits: an endpoint that has much in hand, and whose quickest answers take twice as long as with little, is
 * overloaded. It gets so many requests at once as it can do (Netflix's gradient limits), and those that find no place
 * within 100 ms are refused. This needs `shed_load: true`, because an endpoint that serves only its slow pages looks
 * the same. A limit is removed when completed requests have used less than half of it for STEERING_UNUSED_MS.
 *
 * Retries have a budget (balance/budget.h), so that a service that fails is not buried under them: when it is used up
 * only connections that fail are tried again for STEERING_BARE_MS.
 *
 * Times are milliseconds of any clock, of 32 bits, as in src/balance.
 */
#include "mesh/requests.h"

#define STEERING_EVERY_MS  50    /* at most so often, */
#define STEERING_IDLE_MS   60000 /* until nothing has been asked for so long */
#define STEERING_BARE_MS   10000
#define STEERING_FULL_MS   5000 /* after the last refusal limits may go */
#define STEERING_UNUSED_MS 2000
#define STEERING_LIMIT     20 /* the first one, at most */
#define STEERING_LIMIT_MIN 4
#define STEERING_LIMIT_MAX 200

/* A request has ended. */
void steering_note(struct mesh *m, const struct request *r, uint32_t now_ms);
/* So many requests failed at an endpoint, and were sent to another one, which HAProxy tells by counters only. */
void steering_failed(struct mesh_service *s, const struct ulid *server, uint64_t times,
                     uint32_t now_ms);

/* `elapsed_ms` since the last time. True: some service goes on being active, so this is to be called again. */
bool steering_settle(struct mesh *m, uint32_t now_ms, uint32_t elapsed_ms);

#endif
