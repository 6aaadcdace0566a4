#ifndef KITH_CMD_KITH_DEPLOY_WAIT_H
#define KITH_CMD_KITH_DEPLOY_WAIT_H
/* The wait at the end of `kith deploy`. */
#include "cmd/kith/kith.h"

/* Reports the progress of these services of a stack until all have settled, and then prints the stack's services.
 * KITH_FAILED: one has failed or --timeout has passed; the reason and its last output were printed. It resets
 * k->mem. */
int deploy_wait(struct kith *k, struct bytes stack, const struct service_spec *specs,
                uint32_t count);

#endif
