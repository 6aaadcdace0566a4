#ifndef KITH_CONTROL_MENTIONS_H
#define KITH_CONTROL_MENTIONS_H
/*
 * An index of the services that refer to a name: the service with that name, and those that need it. Services with an
 * affinity rule about it are listed separately (affinity.h).
 */
#include "core/control/catalog/catalog.h"

/* Its name, needs and rules, which are views into its rows: they are taken out before these change. */
void mentions_set(struct service *s, const struct service_spec *spec);
void mentions_put(struct catalog *c, struct service *s);
void mentions_clear(struct catalog *c, struct service *s);

/* Puts the edges to those that it needs, as far as they exist, into the graph. */
void mentions_edges(struct catalog *c, const struct service *s);

/* Those of one name, in order of service; NULL at the end. */
const struct mention *mentions_first(const struct catalog *c, struct bytes name);
const struct mention *mentions_next(const struct mention *m);

/* The same of rules; and the rules about all names, in order of those. */
const struct mention *mentions_first_rule(const struct catalog *c, struct bytes name);
const struct mention *mentions_all_rules(const struct catalog *c);
const struct mention *mentions_after(const struct mention *m);

/* It needs others, or others need it. */
bool mentions_relate(const struct catalog *c, const struct service *s);

#endif
