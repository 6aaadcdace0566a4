#ifndef KITH_CONTROL_DATA_UPGRADE_H
#define KITH_CONTROL_DATA_UPGRADE_H
/*
 * `kith deploy --upgrade-data`: which version of a service may convert a database to the major version of its image,
 * and which may take the retained one back.
 *
 * The permission is stored with the version. Only the host of the data sees whether they need it, and it does the work
 * while the instance starts (workload/runner/postgres_upgrade.h). So a failed upgrade is a failed start, and the
 * automatic rollback follows as usual.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"
#include "core/wire/gen/run.h"

#define FEATURE_DATA_UPGRADE 6

enum data_upgrade data_upgrade_of(const struct state *state, const struct ulid *service,
                                  const struct ulid *version);
/* Whether an earlier image may have written the data, and the image of `next` neither runs on them nor is about to
 * convert them. */
bool data_upgrade_is_possible(const struct state *state, const struct service *s,
                              const struct service_spec *next);
/* Whether a later version, which has not failed, was allowed to replace the data of this one. */
bool data_upgrade_has_retained(const struct state *state, const struct ulid *service,
                               const struct ulid *version);

/* The instructions for an instance of `version`, whose specification is `spec`. They borrow from that and `mem`.
 * `has_worked`: the instance has been healthy with it, of which there may be no verdict. */
struct upgrade_options data_upgrade_make_options(const struct state *state,
                                                 const struct ulid *service,
                                                 const struct ulid *version,
                                                 const struct service_spec *spec, bool has_worked,
                                                 struct arena *mem);

/* Whether the start of the target version may be converting its data, which takes as long as it needs. */
bool data_upgrade_is_running(const struct catalog *c, const struct service *s);
/* When that was last true, on the turn's monotonic clock; 0: never. */
kith_time data_upgrade_last_active_us(const struct catalog *c, const struct turn *t,
                                      const struct service *s);

#endif
