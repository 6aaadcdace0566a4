#ifndef KITH_CONTROL_NAME_REFS_H
#define KITH_CONTROL_NAME_REFS_H
/*
 * A reverse index from a service name to the services that refer to it: the service with that name, and the services
 * that depend on it. References from affinity rules have a separate index (affinity.h). Each service owns its entries
 * (struct name_ref).
 */
#include "core/control/catalog/catalog.h"

/* name_refs_build() builds a service's references, name_refs_index() adds them to the index, and name_refs_clear()
 * removes them. They borrow from the service's rows, so clear them before the rows change. */
void name_refs_build(struct service *s, const struct service_spec *spec);
void name_refs_index(struct catalog *c, struct service *s);
void name_refs_clear(struct catalog *c, struct service *s);

/* Updates the graph edges from the service to its existing dependencies. */
void name_refs_update_edges(struct catalog *c, const struct service *s);

/* Iterate over the references to one name, by service id. Return NULL at the end. */
const struct name_ref *name_refs_first(const struct catalog *c, struct bytes name);
const struct name_ref *name_refs_next(const struct name_ref *m);

/* name_refs_first_affinity() does the same for affinity rules. name_refs_first_any_affinity() and
 * name_refs_next_any() iterate over the rules for all names, by name. */
const struct name_ref *name_refs_first_affinity(const struct catalog *c, struct bytes name);
const struct name_ref *name_refs_first_any_affinity(const struct catalog *c);
const struct name_ref *name_refs_next_any(const struct name_ref *m);
/* The same for the references to migrations. */
const struct name_ref *name_refs_first_any_migration(const struct catalog *c);

/* Returns whether the service has dependencies, or may be a dependency of another service. */
bool name_refs_has_dep_edges(const struct catalog *c, const struct service *s);

/* Whether `s` (may be NULL) is a migration: a service, not a job, whose completion another one awaits in depends_on. */
bool name_refs_is_migration(const struct catalog *c, const struct service *s);

#endif
