#ifndef KITH_CONTROL_BACKUP_LIST_H
#define KITH_CONTROL_BACKUP_LIST_H
/* Reports the status of backups, for `kith backups` and for metrics. The status rows are replicated, so any host can
 * respond. */
#include "core/control/common/context.h"
#include "core/wire/gen/metrics.h"

/* Handles the request get_backups. */
void backup_list_respond(const struct context *c, struct turn *t, const struct incoming *in);

/* The time of the service's last backup if it includes this volume, otherwise 0. */
int64_t backup_list_last_backup_ms(const struct turn *t, const struct service *s,
                                   const struct volume *v);

/* The service must have backups configured. */
struct backup_metrics backup_list_metrics(const struct context *c, const struct turn *t,
                                          const struct service *s);

#endif
