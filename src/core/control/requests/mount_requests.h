#ifndef KITH_CONTROL_MOUNT_REQUESTS_H
#define KITH_CONTROL_MOUNT_REQUESTS_H
/* Serves the request inspect_mounts, with which a deploy finds host paths and modified files. */
#include "core/control/requests/host_query.h"
#include "core/wire/gen/volume.h"

void mount_requests_inspect(struct host_queries *queries, struct context *c, struct turn *t,
                            const struct incoming *in, bool forwarded);

/* Responds to the client. Returns false if the event belongs to another module. */
bool mount_requests_on_result(struct host_queries *queries, struct turn *t,
                              const struct event_data_moved *e);

/* Inspects this host for another module. `id` must come from host_queries.last_id. */
void mount_requests_start(const struct context *c, struct turn *t, uint64_t id,
                          const struct service_spec *spec);
/* Returns that id, or 0 if the event is not the result of an inspection. */
uint64_t mount_requests_result_id(const struct event_data_moved *e);
/* Returns the report in `mem`, or NULL if the inspection has failed. */
const struct mount_report *mount_requests_read_result(const struct event_data_moved *e,
                                                      struct arena *mem);

#endif
