#ifndef KITH_CONTROL_REHEARSAL_DATA_H
#define KITH_CONTROL_REHEARSAL_DATA_H
/*
 * Decides which data a rehearsal (rehearsal.h) gets. Every existing volume is cloned, even one that is only read, and
 * needs snapshots for that. Only data that are new or disposable start empty, and the log names them.
 *
 * The clones are outside the pool, so their growth cannot fill the file system of production's volumes.
 */
#include "core/control/operations/operation.h"

/* Points the mounts of `copy` to volumes of the scratch stack, and adds those to op->row.clone. `from` is the service
 * as production would run it. Fails the operation if data cannot be cloned. */
void rehearsal_data_plan(struct operation *op, struct service_spec *copy,
                         const struct service_spec *from, bool is_migration);

#endif
