#ifndef KITH_CONTROL_IMPACT_H
#define KITH_CONTROL_IMPACT_H
/*
 * What the loss of services does to the others, along their edges and by the rules of host/host_needs.h: what stops,
 * and what degrades. `kith impact`, `kith what-if` and `kith exposure` all answer by this.
 *
 * Whoever needs a service that serves nobody does what its edge says; whoever only wants it, or uses one that degrades,
 * degrades. Of several effects the gravest holds. Edges that are held out, and services that are not to run, are left
 * out. Costs O(n log n) in the edges, once, and then O(services + edges) for each loss.
 */
#include "control/placement/what_if.h"
#include "wire/gen/graph.h"

struct impact; /* in an arena; valid while the catalog stays as it is */

struct impact *impact_new(const struct catalog *c, struct arena *mem);

/* Each of these answers a question of its own, with the gravest effects first, in `mem`. */
struct impact_list impact_of_service(struct impact *all, const struct service *lost,
                                     struct arena *mem);
/* Of what is down for good by `loss`. With `meanwhile` instead what is graver until all that moves has started
 * elsewhere. */
struct impact_list impact_of_hosts(struct impact *all, const struct what_if *loss, bool meanwhile,
                                   struct arena *mem);

#endif
