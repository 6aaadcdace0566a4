#ifndef KITH_CONTROL_IMPACT_H
#define KITH_CONTROL_IMPACT_H
/*
 * Predicts which services stop or degrade when others are lost, by following dependency edges under the rules of
 * host/instance_deps.h. `kith debug impact`, `kith debug what-if` and `kith debug exposure` all use it.
 *
 * If a `needs` dependency is down, the dependent reacts as the edge specifies. If another dependency is down, or one in
 * `needs` or `wants` is degraded, the dependent degrades. The most severe effect applies. Ignored edges and stopped
 * services are skipped. Costs O(n log n) in the edges once, and then O(services + edges) per query.
 */
#include "core/control/placement/what_if.h"
#include "core/wire/gen/graph.h"

struct impact; /* allocated in an arena; valid until the catalog changes */

struct impact *impact_new(const struct catalog *c, struct arena *mem);

/* The impact of losing one service. Queries are independent of each other. Results are allocated in `mem`, most
 * severe first. */
struct impact_list impact_of_service(struct impact *graph, const struct service *lost,
                                     struct arena *mem);
/* The permanent impact of `loss`. With `transient`, lists instead the services that are affected more severely until
 * the moved slots have started elsewhere. */
struct impact_list impact_of_hosts(struct impact *graph, const struct what_if *loss, bool transient,
                                   struct arena *mem);

#endif
