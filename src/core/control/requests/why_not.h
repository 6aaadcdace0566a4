#ifndef KITH_CONTROL_WHY_NOT_H
#define KITH_CONTROL_WHY_NOT_H
/* Implements `kith why-not`: explains why a service is not placed on a host, by the real placement rules
 * (placement/choice.h). */
#include "core/control/common/context.h"

struct endpoint_set;
struct place;

/* For SERVICE@CLUSTER, explains instead why that cluster cannot discover the service. */
void why_not_answer(const struct endpoint_set *ep, struct place *place, struct context *c,
                    struct turn *t, const struct incoming *in);

#endif
