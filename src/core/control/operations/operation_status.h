#ifndef KITH_CONTROL_OPERATION_STATUS_H
#define KITH_CONTROL_OPERATION_STATUS_H
/*
 * Decides whether an operation needs the user's attention. An open one does if it cannot advance. One that has ended
 * does while its work is half done, until a later one succeeds or the user dismisses it.
 */
#include "core/control/catalog/catalog.h"
#include "core/control/operations/operation_rows.h"

/* `all` has every operation. The result borrows from `row` and `mem`. */
struct operation_info operation_status_describe(const struct catalog *c, struct operation_rows all,
                                                const struct operation_row *row, struct arena *mem);

/* Whether a clone has made all its volumes, and no deploy has used them yet. */
bool operation_status_awaits_deploy(const struct catalog *c, const struct operation_row *row,
                                    struct arena *mem);

#endif
