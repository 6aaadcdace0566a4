#ifndef KITH_CONTROL_REFERENCES_H
#define KITH_CONTROL_REFERENCES_H
/*
 * The references to other services in a specification.
 *
 * A name is resolved to a ULID once, by its row in table name, and refers to that service for as long as it exists. A
 * renamed service keeps its previous names, so no specification is rewritten and nothing restarts. A previous name is
 * given to another service only when nothing refers to it. A name that is unassigned, or whose service is gone, refers
 * to the next service that is created with it.
 */
#include "core/control/catalog/catalog.h"

struct reference {
    const char *key; /* of the service file */
    struct bytes name;
    bool optional; /* it need not be the name of a service at all */
};

/* For each: `*at` is 0 before the first. False at the end. */
bool references_next(const struct service_spec *spec, uint32_t *at, struct reference *ret);
bool references_have(const struct service_spec *spec, struct bytes name);

/* A service that would lose something if this name stood for another one: it refers to it, runs under it, or has its
 * data under it. *ret_key says which. NULL: none. It looks at all services. */
const struct service *references_holder(const struct catalog *c, struct bytes name,
                                        const char **ret_key);

/* For people: its specification with its present name, which a renamed service's has not. In mem; NULL: none. */
const struct service_spec *references_spec(const struct catalog *c, const struct service *s,
                                           struct arena *mem);

/* They are the same name, or two names of one service. */
bool references_are_one(const struct catalog *c, struct bytes a, struct bytes b);

/* The name of a service that a mistyped one is nearest to, in mem; empty: none is near. */
struct bytes references_nearest(const struct catalog *c, struct bytes name, struct arena *mem);

/* The service whose slots keep their data under this name (spec_data_dir()); NULL: none. */
const struct service *references_data_owner(const struct catalog *c, struct bytes data_name);

#endif
