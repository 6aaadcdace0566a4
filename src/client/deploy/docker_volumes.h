#ifndef KITH_DEPLOY_DOCKER_VOLUMES_H
#define KITH_DEPLOY_DOCKER_VOLUMES_H
/* Finds volumes of the local Docker that a Compose project has used, so that the project's first deploy does not
 * start on empty volumes by accident, and exports them. */
#include "client/connection/connection.h"
#include "workload/image/image_work.h"

struct docker_volumes {
    const char **names;
    uint32_t count;
};

/* Finds the volumes that these services would create empty although the local Docker has a volume of that name.
 * Finds none if Docker does not respond. *ret is in `mem`. Returns an exit status, and has reported any error. */
int docker_volumes_find(struct connection *conn, const struct service_spec *specs, uint32_t count,
                        struct docker_volumes *ret, struct arena *mem);

/* Reads a volume through the engine, for a user who cannot read its directory. Returns the path of a tar archive that
 * lives as long as `w`, or NULL with the reason in w->why. */
const char *docker_volumes_export(struct image_work *w, const char *name);

#endif
