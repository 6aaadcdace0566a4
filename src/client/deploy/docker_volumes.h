#ifndef KITH_DEPLOY_DOCKER_VOLUMES_H
#define KITH_DEPLOY_DOCKER_VOLUMES_H
/* A project that ran on the local Docker has its data there. Its first deploy must not start on empty volumes by
 * accident. */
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
