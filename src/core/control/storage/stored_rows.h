#ifndef KITH_CONTROL_STORED_ROWS_H
#define KITH_CONTROL_STORED_ROWS_H
/* Table `stored` lists the blobs and volumes on each host's disk. `object_id` is a blob's digest or a volume's id. */
#include "core/control/common/context.h"

/* Returns false if the host does not have the object. */
bool stored_rows_read(const struct turn *t, const struct ulid *node, struct bytes object_id,
                      struct stored_row *ret);
/* Writes this host's row, or deletes it if `row` is NULL. */
void stored_rows_write(struct context *c, struct turn *t, struct bytes object_id,
                       const struct stored_row *row);
/* Clears the mark that volume_home.h has set on an emptied volume of this host. */
void stored_rows_accept_emptied(struct context *c, struct turn *t, struct bytes object_id);

/* Requests a data pass (such as a copy, creation or deletion) over a directory of `service` from the daemon. The
 * pass starts once all current rows are on disk, so a crash never reverts this host to a state older than its own
 * actions. Returns the number that identifies the result event. */
uint64_t stored_rows_transfer(struct context *c, struct turn *t, const char *service,
                              struct effect_move_data pass);

#endif
