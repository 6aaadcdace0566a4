#ifndef KITH_CONTROL_ROLLING_UPDATE_H
#define KITH_CONTROL_ROLLING_UPDATE_H
/*
 * Rolling restarts across hosts, without a leader. An instance is outdated when its service has a specification that
 * changes the process, a newer restart stamp, or different endpoint values than it was started with, or when its host's
 * address has changed (rebind.h). Every host derives the order from the rows (progress.h):
 *
 *   an unhealthy instance     restarts immediately: nothing relies on it
 *   the lowest healthy slot   restarts when as many slots are healthy as before, not counting those that have had no
 *                             host for ROLLING_TIMEOUT
 *   any other                 waits
 *
 * So a change is tried on one instance, and the others stay unchanged for as long as that one does not become healthy.
 * Unhealthy instances are waited for, at most ROLLING_TIMEOUT: if one becomes healthy with the change, no healthy
 * instance was put at risk.
 *
 * With `parallelism` the following slots do not wait, as long as no more than that are being replaced or unhealthy. The
 * last one of several that is healthy never stops for a version that no instance is healthy with.
 *
 * An instance keeps running while its replacement starts, and stops when that is healthy, unless the two cannot run
 * side by side (docs/reference/service-file.md lists the cases).
 *
 * A slot whose host is lost in the meantime starts elsewhere with the previous version, as long as the new one is being
 * tried and no instance is healthy with it: a bad version affects only one instance. Slots with data that the new
 * version adds start with the new version.
 *
 * A change to the check alone restarts nothing, but rolls out in the same order: each instance must pass the new check
 * before the next one uses it.
 *
 * A service whose needed endpoint is briefly absent keeps its old values until there are new ones. No healthy instance
 * stops for a specification whose dependencies are missing.
 */
#include "core/control/common/context.h"

struct local_instance;

#define ROLLING_TIMEOUT (30 * KITH_SEC)
/* If no replacement is placed in this time, the instance restarts in place. */
#define ROLLING_PLACE_TIMEOUT (5 * KITH_SEC)

enum rolling_action {
    ROLLING_UP_TO_DATE, /* nothing to do */
    ROLLING_WAITS,      /* outdated, but not its turn yet */
    ROLLING_RESTART,
    ROLLING_REPLACE, /* start a replacement in the same slot first */
    ROLLING_SIGNAL,  /* only values changed, and the service wants a SIGHUP for that */
};

/* Decides for an instance whose process is up. *ret_why is static text. Lowers *at_us to when to call again. */
enum rolling_action rolling_update_decide(struct context *c, struct turn *t,
                                          struct local_instance *i, const char **ret_why,
                                          kith_time *at_us);
/* Loads the startable version. Returns false if its specification is not available. */
bool rolling_load_startable_version(struct context *c, struct turn *t, struct local_instance *i);
/* Whether the instance has that version, or the desired one. */
bool rolling_has_startable_version(const struct context *c, const struct turn *t,
                                   const struct service *s, const struct local_instance *i);
/* Before an instance's first start: returns true, with the previous version in *ret, while the current version is
 * still being tried on another instance. */
bool rolling_fallback_version(const struct context *c, const struct turn *t,
                              const struct local_instance *i, struct ulid *ret);
/* Whether there is a new specification or a restart request since the instance's last start. */
bool rolling_update_is_pending(const struct context *c, const struct turn *t,
                               const struct service *s, const struct local_instance *i);
/* For a plan: whether an update in the default order is expected to run both versions at the same time. */
bool rolling_update_mixes_versions(const struct service_spec *current,
                                   const struct service_spec *next);
/* Whether the instance is up to date, and needs no replacement. */
bool rolling_is_current(struct context *c, struct turn *t, struct local_instance *i);
/* For an instance that is about to restart: returns a reason to cancel the restart, or NULL. */
const char *rolling_cancel_reason(struct context *c, struct turn *t, struct local_instance *i);

#endif
