#ifndef KITH_CONTROL_STORED_ROWS_H
#define KITH_CONTROL_STORED_ROWS_H
/* Table stored: the blobs and volumes that each host has on its disk. `what` is a blob's digest or a volume's id. */
#include "core/control/common/context.h"

/* False: the host does not have it. */
bool stored_rows_read(const struct turn *t, const struct ulid *node, struct bytes what,
                      struct stored_row *ret);
/* This host's row. NULL deletes it. */
void stored_rows_write(struct context *c, struct turn *t, struct bytes what,
                       const struct stored_row *row);

/* Asks the shell for a pass over a directory of `service`, once all rows known now are on disk: after a crash this host
 * never returns to a state from before its own actions. Returns the number that the answer has. */
uint64_t stored_rows_transfer(struct context *c, struct turn *t, const char *service,
                              struct effect_move_data pass);

#endif
