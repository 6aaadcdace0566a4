#ifndef KITH_CONTROL_PREFLIGHT_H
#define KITH_CONTROL_PREFLIGHT_H
/*
 * Checks whether this host could start a service, which also fetches its image (workload/runner/probe.h). The check
 * runs whenever a healthy instance must stop before its successor can start: in a move with data, and in an update that
 * cannot run both versions side by side. A version that does not fit the instance's data is rolled back at once.
 */
#include "core/control/host/local_instance.h"

#define PREFLIGHT_RETRY (10 * KITH_SEC)
/* A backup that has begun by then is completed during the upgrade. */
#define PREFLIGHT_BACKUP_TIMEOUT (2 * KITH_MIN)

struct backup_status_row;
struct context;

/* Starts a check. Returns the number that its EVENT_DATA_MOVED will carry. With a NULL `spec` nothing is checked,
 * and the event only confirms that all current rows are on disk. */
uint64_t preflight_start(struct context *c, struct turn *t, const struct service_spec *spec);

/* Returns `probe` of the backup_order that fetches data for `spec`, a version of `s`. The caller wipes it. */
struct bytes preflight_encode_restore_probe(struct context *c, struct turn *t,
                                            const struct service *s,
                                            const struct service_spec *spec, struct arena *mem);

/* Whether the running instance may be stopped for the service's current version. Starts the check if needed. After a
 * failure, lowers *at_us to the time of the retry. */
bool preflight_allows(struct context *c, struct turn *t, struct local_instance *i,
                      const struct service *s, kith_time *at_us);
/* Whether the instance is a database whose major upgrade, or return from one, waits for a backup. */
bool preflight_wants_backup(const struct local_instance *i, const struct backup_status_row *status);
/* Whether an instance of the service keeps running because the check of the current version has not passed. */
bool preflight_is_pending(const struct local_instances *locals, const struct service *s);
void preflight_on_result(struct local_instances *locals, struct context *c, struct turn *t,
                         const struct event_data_moved *e);

#endif
