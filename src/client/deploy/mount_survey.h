#ifndef KITH_DEPLOY_MOUNT_SURVEY_H
#define KITH_DEPLOY_MOUNT_SURVEY_H
/*
 * Before a deploy, finds the data that the cluster has for the mounts of a project.
 *
 * If a service has modified a shipped file (workload/runtime/writable_files.h), a local change of that file needs
 * --sync, unless the service has `x-kith: {data: cache}`. The daemon places services by their host paths
 * (core/control/requests/path_survey.h).
 *
 * Both functions return an exit status, and have reported any error on stderr.
 */
#include "client/deploy/upload.h"
#include "formats/compose/translate.h"

/* Fills *ret, in `mem`, for the final translation. `stack` is NULL if there is none yet. */
int mount_survey_read_deployed(struct connection *conn, const struct stack_info *stack,
                               const struct translated *services, struct deployed_mounts *ret,
                               struct arena *mem);

/* Asks the hosts, and adjusts the placement of `services`. Their local files must be in `uploads`. */
int mount_survey_run(struct connection *conn, const struct deployed_mounts *deployed,
                     const struct upload_set *uploads, struct translated *services,
                     struct arena *mem);

#endif
