#ifndef KITH_CMD_KITH_DEPLOY_CLONE_H
#define KITH_CMD_KITH_DEPLOY_CLONE_H
/* `kith deploy --clone-from`. */
#include "cmd/kith/kith.h"

/* Creates the volumes that these services mount as copies of those with the same short names in the other stack, and
 * waits for that. After a failure it removes them again. With --dry-run it only names them. Returns an exit status. */
int deploy_clone(struct kith *k, const char *stack, const struct service_spec *specs,
                 uint32_t count);

#endif
