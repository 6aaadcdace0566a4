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
    const char *field_name; /* the field in the service file */
    struct bytes name;
    bool may_be_tag; /* the name may also be a tag */
    bool optional;   /* a dependency with `required: false` */
};

/* Iterates over the references. Start with `*at` set to 0. Returns false at the end. */
bool references_next(const struct service_spec *spec, uint32_t *at, struct reference *ret);
bool references_use_name(const struct service_spec *spec, struct bytes name);

/* Finds a service that would break if `name` were reassigned: it refers to the name, runs under it, or stores its
 * data under it. *ret_key is set to the field concerned. Returns NULL if there is none. Scans all services. */
const struct service *references_find_referrer(const struct catalog *c, struct bytes name,
                                               const char **ret_key);

/* For display: a copy of the specification with the service's current name, which differs from the stored name after
 * a rename. Allocated in `mem`; NULL if there is no specification. */
const struct service_spec *references_display_spec(const struct catalog *c, const struct service *s,
                                                   struct arena *mem);

/* Whether the names are equal or belong to the same service. */
bool references_same_service(const struct catalog *c, struct bytes a, struct bytes b);

/* Whether the data stored under `data_name` belongs to `service`. A service of a stack has a separate data name. */
bool references_is_data_of(const struct catalog *c, struct bytes data_name, struct bytes service);

/* Suggests the service name that is closest to a mistyped name. Allocated in `mem`; empty if none is close. */
struct bytes references_suggest_name(const struct catalog *c, struct bytes name, struct arena *mem);

/* The service whose slots store their data under this name (spec_data_dir()), or NULL. */
const struct service *references_data_owner(const struct catalog *c, struct bytes data_name);

#endif
