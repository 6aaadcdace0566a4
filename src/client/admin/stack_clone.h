#ifndef KITH_ADMIN_STACK_CLONE_H
#define KITH_ADMIN_STACK_CLONE_H
/* Starts a stack with copies of another stack's volumes, for `kith deploy --clone-from`. */
#include "client/connection/connection.h"

/* Creates the volumes that these services of `stack` mount, from snapshots of the volumes with the same short names in
 * the stack `from`, and waits for that. After a failure it removes them again. A dry run only names them. Returns an
 * exit status, and has reported any error on stderr. */
int stack_clone(struct connection *conn, const char *stack, const char *from, bool dry_run,
                const struct service_spec *specs, uint32_t count);

#endif
