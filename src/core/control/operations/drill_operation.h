#ifndef KITH_CONTROL_DRILL_OPERATION_H
#define KITH_CONTROL_DRILL_OPERATION_H
/*
 * Tests a backup: it creates a scratch service (catalog/restore_drill.h), restores the backup into it, waits until it
 * is healthy, and removes it again. Each wait has the operation's timeout, but the restore itself has none.
 */
#include "core/control/operations/operation.h"

extern const struct operation_procedure drill_procedure;

/* Fills in the draft, or fails it if the service cannot be tested. `original` must have the service's current name.
 * `has_majority`: volumes can be created. */
void drill_operation_plan(struct operation *op, const struct start_drill *request,
                          const struct service_spec *original, bool has_majority);

#endif
