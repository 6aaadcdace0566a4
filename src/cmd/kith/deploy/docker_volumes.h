#ifndef KITH_CMD_KITH_DOCKER_VOLUMES_H
#define KITH_CMD_KITH_DOCKER_VOLUMES_H
/* A project that ran on the local Docker has its data there. Its first deploy must not start on empty volumes by
 * accident. */
#include "cmd/kith/kith.h"

/* For the volumes of these services that the local Docker has and the cluster lacks: with --import-volumes it copies
 * them, with --empty it does nothing, and otherwise it fails. With --dry-run it only names them. Returns an exit
 * status. */
int docker_volumes_settle(struct kith *k, const struct service_spec *specs, uint32_t count);

#endif
