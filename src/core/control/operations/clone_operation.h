#ifndef KITH_CONTROL_CLONE_OPERATION_H
#define KITH_CONTROL_CLONE_OPERATION_H
/*
 * Creates the volumes of a stack from snapshots of those with the same short names in another stack, for
 * `kith deploy --clone-from`. After a failure it removes them again. The deploy itself is a request of its own.
 *
 * The functions change nothing. They fail the draft if the clone is impossible.
 */
#include "core/control/operations/operation.h"

extern const struct operation_procedure clone_procedure;

/* Selects the volumes, and logs what is cloned and what is not. */
void clone_operation_plan(struct operation *op, const struct start_clone *request);
/* Checks that none of the planned volumes exists. */
void clone_operation_check_names(struct operation *op);

/* The name of the volume's clone, in `mem`. Empty if the request does not select that volume of its source stack. */
struct bytes clone_operation_name_clone(const struct start_clone *request, struct bytes volume,
                                        struct arena *mem);

#endif
