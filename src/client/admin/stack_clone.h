#ifndef KITH_ADMIN_STACK_CLONE_H
#define KITH_ADMIN_STACK_CLONE_H
/* Starts the clone of `kith deploy --clone-from` (core/control/operations/clone_operation.h), and follows it. */
#include "client/admin/operation_client.h"

/* A dry run only prints the plan. Returns an exit status, and has reported any error on stderr. */
int stack_clone(struct connection *conn, const struct start_clone *request, bool dry_run);

#endif
