#ifndef KITH_CONTROL_ANSWER_H
#define KITH_CONTROL_ANSWER_H
/*
 * Requests that only read, answered from this peer's memory: services, instances, endpoints, the graph,
 * events. Lists are in order of name, slot or time, so that two answers can be compared.
 * An answer that would not fit into a frame is refused with the way to a smaller one.
 */
#include "control/common/context.h"

struct endpoint_set;
struct mesh_told;
struct place;

void answer_services(struct endpoint_set *ep, struct place *place, const struct mesh_told *mesh,
                     struct context *c, struct turn *t, const struct incoming *in);
void answer_instances(struct context *c, struct turn *t, const struct incoming *in);
void answer_endpoints(struct endpoint_set *ep, struct context *c, struct turn *t,
                      const struct incoming *in);
void answer_events(struct turn *t, const struct incoming *in);

#endif
