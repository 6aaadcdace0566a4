#ifndef KITH_CONTROL_BACKUP_REQUESTS_H
#define KITH_CONTROL_BACKUP_REQUESTS_H
/*
 * The requests of `kith backups` and `kith restore`. A backup or a restore becomes a row, which the host with the data
 * acts on (storage/backup_runs.h). Snapshots and secrets are read from the repository while the client waits.
 */
#include "core/control/common/context.h"
#include "core/control/requests/host_query.h"

#define BACKUP_READ_TIMEOUT (100 * KITH_SEC)
#define BACKUP_FILE_TIMEOUT (6 * KITH_HOUR) /* for the restore of a file or directory */

/* `kind` is that of the message, which may be inside a `forward`. */
void backup_request_receive(struct host_queries *r, struct context *c, struct turn *t,
                            const struct incoming *in, uint32_t kind);
/* Returns false if the event does not belong to a pending repository read. */
bool backup_request_complete(struct host_queries *r, struct context *c, struct turn *t,
                             const struct event_data_moved *e);

#endif
