#ifndef KITH_CONTROL_WHY_MEMORY_H
#define KITH_CONTROL_WHY_MEMORY_H
/* The lines of `kith why` that say who used the memory of a host on which an instance was killed for lack of it. */
#include "core/auth/authority.h"
#include "core/control/catalog/catalog.h"
#include "core/control/requests/text_reply.h"

/* Quotes the alerts of those hosts, if `who` is NULL or may see alerts: they name the services of all teams. `only`
 * selects one instance of the service, and may be NULL. */
void why_memory_explain(struct text_reply *l, const struct catalog *c,
                        const struct authority_subject *who, const struct service *s,
                        const struct instance *only);

#endif
