#ifndef KITH_CONTROL_WHY_CONFLICTS_H
#define KITH_CONTROL_WHY_CONFLICTS_H
/* The lines of `kith why` about an ingress name or published port that a service cannot use, because another service
 * claimed it first. */
#include "core/auth/authority.h"
#include "core/control/catalog/catalog.h"
#include "core/control/requests/text_reply.h"

/* Names the winning service only if `who` has permission to see it. `who` may be NULL. */
void why_conflicts_explain(struct text_reply *l, const struct catalog *c,
                           const struct authority_subject *who, const struct service *s);

#endif
