#ifndef KITH_CONTROL_ROLLBACK_DATA_H
#define KITH_CONTROL_ROLLBACK_DATA_H
/* `kith service rollback --with-data`: which snapshot has the data of a previous version (catalog/snapshot_rows.h). */
#include "core/control/commands/cmd_txn.h"

/* Sets cmd->snapshot to the one that was taken when the version `previous` ended. Without that, sets cmd->upgrade if an
 * upgrade has retained the data (catalog/data_upgrade.h). `next` is that version as it would be applied again. Returns
 * false, with the reason in cmd->text, if neither can be restored now. */
bool rollback_data_find(struct cmd_txn *cmd, const struct service *s, const struct ulid *previous,
                        const struct service_spec *next);

/* Says, in `mem`, what else the restore affects, and where the replaced data go. `spec` uses a volume of the
 * snapshot. */
const char *rollback_data_describe(const struct catalog *c, const struct service_spec *spec,
                                   const struct ulid *snapshot, struct arena *mem);

/* Declares the new version good. An automatic rollback would start the other version on the restored data. */
void rollback_data_mark_good(struct cmd_txn *cmd, const struct ulid *service,
                             const struct ulid *version);

#endif
