#ifndef KITH_CONTROL_WHY_NOT_H
#define KITH_CONTROL_WHY_NOT_H
/* Implements `kith debug why-not`: explains why a service is not placed on a host, by the real placement rules
 * (placement/host_select.h). */
#include "core/control/common/context.h"

struct endpoint_set;
struct scheduler;

/* For SERVICE@CLUSTER, explains instead why that cluster cannot discover the service. */
void handle_get_why_not(const struct endpoint_set *ep, struct scheduler *scheduler,
                        struct context *c, struct turn *t, const struct incoming *in);

#endif
