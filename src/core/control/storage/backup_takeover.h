#ifndef KITH_CONTROL_BACKUP_TAKEOVER_H
#define KITH_CONTROL_BACKUP_TAKEOVER_H
/* How the backups of a service continue those of the other cluster of its realm, after a takeover. */
#include "core/control/common/context.h"
#include "core/control/placement/backup_scope.h"

/* Sets the order's `partner` and `takeover_ms`, if the service is in a realm. */
void backup_takeover_set_realm(struct backup_order *order, const struct catalog *c,
                               const struct service *s, struct arena *mem);
/* Whether the other cluster has restored all these data, and this one has not backed them up yet. */
bool backup_takeover_was_restored(const struct catalog *c, const struct service *s,
                                  const struct backup_scope *scope,
                                  const struct backup_status_row *status, struct arena *mem);
/* The first backup after a takeover is urgent, because it closes the repository to the other cluster. */
bool backup_takeover_is_due(const struct catalog *c, const struct service *s,
                            const struct backup_status_row *status, int64_t now_ms);

#endif
