#ifndef KITH_CONTROL_LOGS_H
#define KITH_CONTROL_LOGS_H
/*
 * Handles requests for an instance's log. The request is routed to the instance's host (host_query.h), which emits
 * EFFECT_READ_LOG and responds when EVENT_LOG_READ delivers the data.
 */
#include "core/control/requests/host_query.h"

struct catalog;

#define LOGS_DEFAULT_TAIL 16384u
#define LOGS_READ_MAX     262144u

/* Handles an authorized get_logs. `forwarded` is set if it arrived inside a `forward` message. */
void logs_get(struct host_queries *r, struct context *c, struct turn *t, const struct incoming *in,
              bool forwarded);
void logs_on_read(struct host_queries *r, struct context *c, struct turn *t,
                  const struct event_log_read *e);

/* Returns the current name of a service, or `name` itself if the service no longer exists, since logs outlive it. */
struct bytes logs_service_name(const struct catalog *c, struct bytes name);
/* Returns the name of the service whose permissions govern a log on this host, following renames. Empty if unknown. */
struct bytes logs_owner(const struct context *c, const struct ulid *instance,
                        const struct ulid *service_id, struct bytes stored_name);

/* Whether output of the stack `stored` belongs to a request for `service`, and for the stack `requested` unless that
 * is empty. The name shop-a-db may pass from the stack shop to shop-a, but its logs do not. */
bool logs_match_stack(const struct catalog *c, struct bytes stored, struct bytes service,
                      struct bytes requested);

#endif
