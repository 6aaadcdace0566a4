#ifndef KITH_CONTROL_RETAINED_REQUESTS_H
#define KITH_CONTROL_RETAINED_REQUESTS_H
/*
 * Handles get_retained and manage_data. The latter is a host query for the host that has the data
 * (storage/inventory.h), and needs no majority. A restore includes the volumes that `data.together` ties to its target.
 */
#include "core/control/requests/host_query.h"
#include "core/control/storage/inventory.h"

void retained_requests_list(const struct context *c, struct turn *t, const struct incoming *in);

void retained_requests_manage(struct inventory_tasks *tasks, struct host_queries *queries,
                              struct context *c, struct turn *t, const struct incoming *in,
                              bool forwarded);

/* Returns false if the event is not the result of a task of the inventory. Call before inventory_on_result(), which
 * releases the lock that lists the restored volumes. */
bool retained_requests_on_result(struct host_queries *queries, const struct context *c,
                                 struct turn *t, const struct event_data_moved *e);

/* Sets only `name`, `stack` and `owner`, and those only if they are known. */
struct retained_info retained_requests_describe(const struct catalog *c, const struct ulid *id,
                                                struct arena *mem);

/* Call with the result of a task that has TASK_FLAG(EXPORT_STEP). */
void retained_requests_on_export_step(struct inventory_tasks *tasks, struct host_queries *queries,
                                      struct local_instances *locals, struct context *c,
                                      struct turn *t, const struct event_data_moved *e);
/* Like retained_requests_describe(), for the present data of a volume or of SERVICE/SLOT. */
struct retained_info retained_requests_describe_volume(const struct catalog *c, struct bytes name,
                                                       struct arena *mem);

#endif
