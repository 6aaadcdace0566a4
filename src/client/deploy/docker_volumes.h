#ifndef KITH_DEPLOY_DOCKER_VOLUMES_H
#define KITH_DEPLOY_DOCKER_VOLUMES_H
/* Finds volumes of the local Docker that a Compose project has used, so that the project's first deploy does not
 * start on empty volumes by accident. */
#include "client/connection/connection.h"

struct docker_volumes {
    const char **names;
    uint32_t count;
};

/* Finds the volumes that these services would create empty although the local Docker has a volume of that name.
 * Finds none if Docker does not respond. *ret is in `mem`. Returns an exit status, and has reported any error. */
int docker_volumes_find(struct connection *conn, const struct service_spec *specs, uint32_t count,
                        struct docker_volumes *ret, struct arena *mem);

#endif
