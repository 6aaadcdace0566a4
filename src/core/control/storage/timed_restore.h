#ifndef KITH_CONTROL_TIMED_RESTORE_H
#define KITH_CONTROL_TIMED_RESTORE_H
/*
 * What backups and restores do differently for a PostgreSQL with `data.sync`, which can be restored to any time of a
 * window. kith-backup decides what the repository covers (workload/storage/wal_chain.h), and the slot's status repeats
 * that. While the volume has all WAL since the last backup (wal_watch.h), the window ends now.
 */
#include "core/control/common/context.h"
#include "core/control/placement/backup_scope.h"

/* Returns the part of an order for this service, in `mem`, or NULL if it lacks the key. No backup expires within
 * `keep.hourly` hours, or within the period that `keep.last` scheduled ones span. */
struct postgres_backup *timed_restore_describe(const struct catalog *c, const struct service *s,
                                               const struct backup_status_row *status,
                                               struct arena *mem);
/* Completes the order that fetches for this request. Returns as backup_order_set_source(). */
const char *timed_restore_complete_fetch(struct backup_order *order, const struct context *c,
                                         const struct turn *t, const struct service *s,
                                         const struct backup_request_row *request,
                                         struct arena *mem);

/* Whether the source of a clone has commits up to `at_ms` that only a new backup would bring into its repository. */
bool timed_restore_needs_backup(const struct catalog *c, const struct service *source,
                                int64_t at_ms, struct arena *mem);
/* Whether the request's `awaited` backup may still succeed, and is still needed. */
bool timed_restore_must_wait(const struct catalog *c, const struct turn *t,
                             const struct backup_request_row *request, struct arena *mem);

/* Sets the windows of `info`, whose `state` is set. */
void timed_restore_list_windows(struct backup_info *info, const struct catalog *c,
                                const struct service *s, const struct backup_status_row *status,
                                int64_t now_ms, struct arena *mem);
/* Returns why the window does not end now, or NULL. */
const char *timed_restore_explain(const struct service_spec *spec,
                                  const struct backup_status_row *status);
/* Describes the result of any fetch. */
void timed_restore_print_result(struct buf *out, const struct backup_result *result);

#endif
