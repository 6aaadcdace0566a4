#ifndef KITH_CONTROL_SLOT_RESTORE_H
#define KITH_CONTROL_SLOT_RESTORE_H
/*
 * Has the host of one slot in an operation's row.slots restore it (storage/backup_runs.h), at most once.
 *
 * The request is repeated only while that host's status proves that it has not replaced the data: the status still
 * names the request before this one, or says that this one was interrupted.
 */
#include "core/control/operations/operation.h"
#include "core/wire/gen/backup.h"

/* Returns an entry of row.slots for writing. */
struct slot_restore *slot_restore_edit(struct operation *op, uint32_t index);
/* Appends an entry. Returns false, and fails the operation, if the row is full. */
bool slot_restore_add(struct operation *op, struct slot_restore slot);

/* Advances an entry that is waiting or requested. Returns NULL while it still is, and then the result or the error. */
const char *slot_restore_advance(struct operation *op, uint32_t index);

#endif
