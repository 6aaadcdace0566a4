#ifndef KITH_CONTROL_IMPACT_H
#define KITH_CONTROL_IMPACT_H
/*
 * The impact of losing services on the others, along their edges and by the rules of host/host_needs.h: what stops, and
 * what degrades. `kith impact`, `kith what-if` and `kith exposure` all use it.
 *
 * A service that needs a service that is down reacts as its edge specifies. One that only wants it, or uses a degraded
 * service, degrades. The most severe of several effects applies. Ignored edges and stopped services are skipped. Costs
 * O(n log n) in the edges, once, and then O(services + edges) for each loss.
 */
#include "core/control/placement/what_if.h"
#include "core/wire/gen/graph.h"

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
