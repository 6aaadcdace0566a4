#ifndef KITH_CMD_KITH_DRILL_H
#define KITH_CMD_KITH_DRILL_H
/* `kith restore --drill`. */
#include "cmd/kith/kith.h"
#include "core/wire/gen/backup.h"

/* `request` is the restore to test; its strings are not in k->mem. Returns an exit status. */
int drill_run(struct kith *k, struct restore_backup request);

#endif
