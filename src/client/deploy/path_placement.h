#ifndef KITH_DEPLOY_PATH_PLACEMENT_H
#define KITH_DEPLOY_PATH_PLACEMENT_H
/*
 * Chooses hosts for the new services of a stack that mount host paths. A Compose file assumes a single host, so a
 * service belongs where its path exists, and services belong together if one writes to a path that the other sees. The
 * choice becomes a constraint, which later deploys keep (translate_keep_host()).
 *
 * Deployed services are never moved. A path that is the same on all hosts, as with NFS, has no effect.
 */
#include "formats/compose/translate.h"

struct path_user {
    struct service_spec *spec;
    /* For each host, its report or NULL. NULL as a whole if the hosts were not asked about this service. */
    const struct mount_report **reports;
};

/* Whether the service mounts a host path with data, and is not meant to run on several hosts. */
bool path_placement_applies(const struct service_spec *spec);

/* Returns false if the service with this full name runs, and only on other hosts. */
bool path_placement_may_run_on(const struct deployed_mounts *deployed, struct bytes service,
                               struct bytes host);

/* Adds the constraints, in `mem`, and prints them. Returns an exit status: it is an error if several hosts have data
 * that a new service would write to, or if only a host without a report may have them. */
int path_placement_run(const struct path_user *users, uint32_t count,
                       const struct member_list *hosts, const struct deployed_mounts *deployed,
                       struct arena *mem);

#endif
