#ifndef KITH_CONTROL_LOGS_H
#define KITH_CONTROL_LOGS_H
/*
 * The output of instances: EFFECT_READ_LOG at an instance's host, answered by EVENT_LOG_READ. See reads.h.
 */
#include "core/control/requests/reads.h"

struct catalog;

#define LOGS_TAIL     16384u
#define LOGS_READ_MAX 262144u

/* get_logs of somebody who may. `forwarded`: as a part of forward. */
void logs_get(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
              bool forwarded);
void logs_read(struct reads *r, struct context *c, struct turn *t, const struct event_log_read *e);

/* The present name of a service; `name` itself if there is none, because output outlives its service. */
struct bytes logs_service_name(const struct catalog *c, struct bytes name);
/* The service whose readers may read an output that this host stores. A renamed service takes its output along. Empty:
 * it is unknown. */
struct bytes logs_owner(const struct context *c, const struct ulid *instance,
                        const struct ulid *service_id, struct bytes stored_name);

#endif
