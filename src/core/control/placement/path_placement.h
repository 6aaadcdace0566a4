#ifndef KITH_CONTROL_PATH_PLACEMENT_H
#define KITH_CONTROL_PATH_PLACEMENT_H
/*
 * Chooses hosts for the new services of a stack that mount host paths. A Compose file assumes a single host, so a
 * service belongs where its path exists, and services belong together if one writes to a path that the other sees. The
 * choice becomes a constraint, which later deploys keep (translate_keep_host()).
 *
 * Deployed services are never moved. A path that is the same on all hosts, as with NFS, has no effect.
 * requests/path_survey.h collects the hosts' reports.
 */
#include "core/wire/gen/client.h"
#include "core/wire/gen/stack.h"
#include "core/wire/gen/volume.h"
#include "lib/base/arena.h"

struct path_user {
    const struct service_spec *spec;
    /* For each host, its report or NULL. NULL as a whole if the hosts were not asked about this service. */
    const struct mount_report **reports;
};

/* Whether the service mounts a host path with data, and is not meant to run on several hosts. */
bool path_placement_applies(const struct service_spec *spec);
/* The same for any of them. */
bool path_placement_is_needed(const struct service_spec *specs, uint32_t count);
/* Whether the hosts have to be asked about the service. */
bool path_placement_needs_reports(const struct service_spec *spec, const struct member_list *hosts);

/* Returns false if the service with this full name runs, and only on other hosts. */
bool path_placement_may_run_on(const struct stack_info *deployed, struct bytes service,
                               struct bytes host);

/* The result is in `mem`. It has a refusal if several hosts have data that a new service would write to, or if only a
 * host without a report may have them. */
struct path_hosts path_placement_run(const struct path_user *users, uint32_t count,
                                     const struct member_list *hosts,
                                     const struct stack_info *deployed, struct arena *mem);

#endif
