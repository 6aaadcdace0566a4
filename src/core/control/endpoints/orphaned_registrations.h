#ifndef KITH_CONTROL_BEREFT_H
#define KITH_CONTROL_BEREFT_H
/*
 * Registrations whose daemon is dead. A killed daemon says nothing about the endpoints that were registered with it. So
 * each host connects to their ports itself, and those that respond stay in lookups. It connects only to the address of
 * the dead daemon's own host, so that a registration cannot make all hosts connect to an arbitrary address. A port is
 * given up when it has not responded for BEREFT_TIMEOUT since the loss.
 */
#include "core/control/catalog/lost.h"
#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"

#define BEREFT_TIMEOUT KITH_MIN
#define BEREFT_EVERY   (1 * KITH_SEC) /* so often in a small cluster; */
#define BEREFT_EVERY_MAX                                                                           \
    (5 * KITH_SEC) /* in a large one more seldom, since all peers ask the same ports */

/* Asks those that are due. `at_us` is lowered to when to come again. */
void bereft_settle(struct endpoint_set *ep, const struct context *c, struct lost *lost,
                   struct turn *t, kith_time *at_us);
/* Its peer is dead, and it answers. `unsure`: or that is being found out. */
bool bereft_answers(const struct context *c, const struct registration *r, bool unsure);

#endif
