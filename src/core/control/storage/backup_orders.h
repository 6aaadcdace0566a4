#ifndef KITH_CONTROL_BACKUP_ORDERS_H
#define KITH_CONTROL_BACKUP_ORDERS_H
/*
 * Builds and sends orders, the task descriptions that the helper program kith-backup executes. Orders contain
 * decrypted secrets, so callers must wipe them. Only this module and host/local_secrets.h decrypt a service's secrets.
 *
 * A workspace is the name of a task's working directory.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/run.h"

/* Fills in the repository, its password and its credentials, in `mem`. Returns an error message if a secret cannot
 * be decrypted, otherwise NULL. */
const char *backup_order_set_source(struct backup_order *order, const struct context *c,
                                    const struct turn *t, const struct backup_source *source,
                                    struct arena *mem);
/* Like backup_order_set_source(), for the secrets that the service uses. */
const char *backup_order_add_secrets(struct backup_order *order, const struct context *c,
                                     const struct turn *t, const struct service_spec *spec,
                                     struct arena *mem);
/* Likewise. Adds the registry login to the intent, and encodes that for the order's `postgres.replay`. */
const char *backup_order_encode_intent(struct bytes *ret, const struct context *c,
                                       const struct turn *t, struct run_intent *intent,
                                       struct arena *mem);

/* For `password_checksum`. Returns 0 if the secret cannot be decrypted. */
uint32_t backup_password_checksum(const struct context *c, const struct turn *t,
                                  struct bytes secret, struct arena *mem);

/* Starts the task once all rows are on disk, replacing any task with the same workspace. The result arrives as
 * EVENT_DATA_MOVED with `number`. */
void backup_order_send(struct turn *t, const struct backup_order *order, uint64_t number);
/* Cancels the task of this workspace. No result event follows. */
void backup_order_cancel(struct turn *t, struct bytes workspace);

/* Overwrites the decrypted secrets. */
void backup_order_wipe(const struct backup_order *order);

#endif
