#ifndef KITH_CMD_KITH_DRILL_H
#define KITH_CMD_KITH_DRILL_H
/* `kith restore --drill`: the requests that create, fill, check and remove a scratch service
 * (control/catalog/restore_drill.h). */
#include "cmd/kith/kith.h"
#include "wire/gen/backup.h"

/* `request` is the restore that is rehearsed; its texts do not lie in k->mem. Returns an exit status. */
int drill_run(struct kith *k, struct restore_backup request);

#endif
