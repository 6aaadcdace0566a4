#ifndef KITH_CONTROL_ANSWER_H
#define KITH_CONTROL_ANSWER_H
/*
 * Handles read-only requests from this host's memory: services, instances, endpoints and events. Lists are ordered by
 * name, slot or time, so that two responses can be compared. If a response would not fit into a frame, the request is
 * refused with a hint on how to narrow it.
 */
#include "core/control/common/context.h"

struct endpoint_set;
struct mesh_report;
struct place;

void answer_services(struct endpoint_set *ep, struct place *place, const struct mesh_report *mesh,
                     struct context *c, struct turn *t, const struct incoming *in);
void answer_instances(struct context *c, struct turn *t, const struct incoming *in);
void answer_endpoints(struct endpoint_set *ep, struct context *c, struct turn *t,
                      const struct incoming *in);
void answer_events(struct turn *t, const struct incoming *in);

#endif
