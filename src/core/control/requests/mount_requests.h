#ifndef KITH_CONTROL_MOUNT_REQUESTS_H
#define KITH_CONTROL_MOUNT_REQUESTS_H
/* Serves the request inspect_mounts, with which a deploy finds host paths and modified files. */
#include "core/control/requests/host_query.h"

void mount_requests_inspect(struct host_queries *queries, struct context *c, struct turn *t,
                            const struct incoming *in, bool forwarded);

/* Responds to the client. Returns false if the event belongs to another module. */
bool mount_requests_on_result(struct host_queries *queries, struct turn *t,
                              const struct event_data_moved *e);

#endif
