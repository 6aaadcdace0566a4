#ifndef KITH_CONTROL_BACKUP_ORDERS_H
#define KITH_CONTROL_BACKUP_ORDERS_H
/* Orders for kith-backup. Besides host/unsealing.h, this is where the secrets of a service are opened. */
#include "core/control/common/context.h"

/* Fills in the repository and its keys. Returns NULL, or why a secret cannot be opened. All in mem. */
const char *backup_order_open(struct backup_order *order, const struct context *c,
                              const struct turn *t, const struct backup_source *source,
                              struct arena *mem);
/* The same for the secrets that the service names. */
const char *backup_order_add_secrets(struct backup_order *order, const struct context *c,
                                     const struct turn *t, const struct service_spec *spec,
                                     struct arena *mem);

/* It starts once all rows are on disk, and replaces a task with the same workspace. EVENT_DATA_MOVED answers with
 * `number`. */
void backup_order_send(struct turn *t, const struct backup_order *order, uint64_t number);
/* Ends the task of this workspace, without an answer. */
void backup_order_cancel(struct turn *t, struct bytes workspace);

/* Overwrites the secrets that were opened. */
void backup_order_wipe(const struct backup_order *order);

#endif
