#ifndef KITH_CONTROL_NETWORK_PORT_CLAIMS_H
#define KITH_CONTROL_NETWORK_PORT_CLAIMS_H
/*
 * The host ports that a service claims: its published ports, or its fixed ports on the host's network. Two services can
 * publish the same port only if they were applied concurrently. The older claim then wins.
 */
#include "core/control/catalog/catalog.h"

struct port_claims {
    const struct published_port *items;
    uint32_t count;
};

/* Returns the first port that both claim, or 0. */
unsigned port_overlap(const struct published_port *a, const struct published_port *b);

/* The results borrow from mem and the specification. A service may be NULL, and a removed one claims nothing. */

struct port_claims port_claims_from_spec(const struct service_spec *spec, struct arena *mem);
struct port_claims port_claims_published(const struct catalog *c, const struct service *s);
/* All claims of a service, including its automatically assigned ports. */
struct port_claims port_claims_list_all(const struct catalog *c, const struct state *state,
                                        const struct service *s, struct arena *mem);

/* port_claims_find() returns a claim that overlaps `p`, and port_claims_find_exact() a claim for exactly the same
 * ports. Both return NULL if there is none. */
const struct published_port *port_claims_find(struct port_claims all,
                                              const struct published_port *p);
const struct published_port *port_claims_find_exact(struct port_claims all,
                                                    const struct published_port *p);

bool port_claim_is_older(const struct published_port *a, const struct service *of_a,
                         const struct published_port *b, const struct service *of_b);

#endif
