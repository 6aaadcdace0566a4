#ifndef KITH_CONTROL_BEREFT_H
#define KITH_CONTROL_BEREFT_H
/*
 * Registrations whose peer is dead. That its daemon was killed says nothing about what was registered with it: so each
 * peer connects to the ports itself, and what answers is still looked up. Only at the address of that peer's own host:
 * nobody is to make all peers connect to wherever a registration says. A port is given up when it has not answered for
 * BEREFT_PATIENCE since the loss.
 */
#include "control/catalog/lost.h"
#include "control/common/context.h"
#include "control/endpoints/endpoint_set.h"

#define BEREFT_PATIENCE KITH_MIN
#define BEREFT_EVERY    (1 * KITH_SEC) /* so often in a small cluster; */
#define BEREFT_EVERY_MAX                                                                           \
    (5 * KITH_SEC) /* in a large one more seldom, since all peers ask the same ports */

/* Asks those that are due. `at_us` is lowered to when to come again. */
void bereft_settle(struct endpoint_set *ep, const struct context *c, struct lost *lost,
                   struct turn *t, kith_time *at_us);
/* Its peer is dead, and it answers. `unsure`: or that is being found out. */
bool bereft_answers(const struct context *c, const struct registration *r, bool unsure);

#endif
