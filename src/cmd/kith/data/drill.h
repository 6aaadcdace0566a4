#ifndef KITH_CMD_KITH_DRILL_H
#define KITH_CMD_KITH_DRILL_H
/* `kith restore --drill`: tests a backup by restoring it into a scratch container. */
#include "cmd/kith/kith.h"
#include "core/wire/gen/backup.h"

/* `request` is the restore to test. Its strings must not be in k->mem. Returns an exit status. */
int drill_run(struct kith *k, struct restore_backup request);

#endif
