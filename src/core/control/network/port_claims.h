#ifndef KITH_CONTROL_NETWORK_PORT_CLAIMS_H
#define KITH_CONTROL_NETWORK_PORT_CLAIMS_H
/*
 * The ports of the hosts that a service claims: those that it publishes, and its fixed ports on the host's network. Two
 * services can publish one port only if they were applied without knowing of each other. The older claim then gets it.
 */
#include "core/control/catalog/catalog.h"

struct port_claims {
    const struct published_port *items;
    uint32_t count;
};

/* The first port that both claim; 0: none. */
unsigned port_overlap(const struct published_port *a, const struct published_port *b);

/* The results borrow from mem and the specification. A service may be NULL, and a removed one claims nothing. */

struct port_claims port_claims_of(const struct service_spec *spec, struct arena *mem);
struct port_claims port_claims_published(const struct catalog *c, const struct service *s);
/* All of them, with the free ports that were chosen for it. */
struct port_claims port_claims_held(const struct catalog *c, const struct state *state,
                                    const struct service *s, struct arena *mem);

/* One that overlaps `p`, and one for exactly the same ports. NULL: there is none. */
const struct published_port *port_claims_find(struct port_claims all,
                                              const struct published_port *p);
const struct published_port *port_claims_same(struct port_claims all,
                                              const struct published_port *p);

bool port_claim_is_older(const struct published_port *a, const struct service *of_a,
                         const struct published_port *b, const struct service *of_b);

#endif
