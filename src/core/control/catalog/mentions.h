#ifndef KITH_CONTROL_MENTIONS_H
#define KITH_CONTROL_MENTIONS_H
/*
 * An index of the services that refer to a name: the service with that name, and those that need it. Services with an
 * affinity rule about it are listed separately (affinity.h).
 */
#include "core/control/catalog/catalog.h"

/* mentions_set() builds a service's mentions, mentions_put() indexes them, and mentions_clear() removes them. They
 * borrow from the service's rows, so clear them before those change. */
void mentions_set(struct service *s, const struct service_spec *spec);
void mentions_put(struct catalog *c, struct service *s);
void mentions_clear(struct catalog *c, struct service *s);

/* Updates the graph edges from the service to its existing dependencies. */
void mentions_update_edges(struct catalog *c, const struct service *s);

/* Iterate over the mentions of one name, by service id. Return NULL at the end. */
const struct mention *mentions_first(const struct catalog *c, struct bytes name);
const struct mention *mentions_next(const struct mention *m);

/* mentions_first_rule() does the same for affinity rules. mentions_all_rules() and mentions_after() iterate over the
 * rules for all names, by name. */
const struct mention *mentions_first_rule(const struct catalog *c, struct bytes name);
const struct mention *mentions_all_rules(const struct catalog *c);
const struct mention *mentions_after(const struct mention *m);

/* Returns whether the service has dependencies, or may be a dependency of another service. */
bool mentions_has_relations(const struct catalog *c, const struct service *s);

#endif
