#ifndef KITH_CONTROL_MENTIONS_H
#define KITH_CONTROL_MENTIONS_H
/*
 * A reverse index from a service name to the services that refer to it: the service with that name, and the services
 * that depend on it. References from affinity rules have a separate index (affinity.h). Each service owns its entries
 * (struct name_ref).
 */
#include "core/control/catalog/catalog.h"

/* name_refs_build() builds a service's references, name_refs_index() adds them to the index, and name_refs_clear()
 * removes them. They borrow from the service's rows, so clear them before the rows change. */
void mentions_build(struct service *s, const struct service_spec *spec);
void mentions_index(struct catalog *c, struct service *s);
void mentions_clear(struct catalog *c, struct service *s);

/* Updates the graph edges from the service to its existing dependencies. */
void mentions_update_edges(struct catalog *c, const struct service *s);

/* Iterate over the references to one name, by service id. Return NULL at the end. */
const struct mention *mentions_first(const struct catalog *c, struct bytes name);
const struct mention *mentions_next(const struct mention *m);

/* mentions_first_rule() does the same for affinity rules. mentions_first_any_rule() and mentions_next_any() iterate
 * over the rules for all names, by name. */
const struct mention *mentions_first_rule(const struct catalog *c, struct bytes name);
const struct mention *mentions_first_any_rule(const struct catalog *c);
const struct mention *mentions_next_any(const struct mention *m);

/* Returns whether the service has dependencies, or may be a dependency of another service. */
bool mentions_has_relations(const struct catalog *c, const struct service *s);

#endif
