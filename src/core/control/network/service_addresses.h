#ifndef KITH_CONTROL_NETWORK_SERVICE_ADDRESSES_H
#define KITH_CONTROL_NETWORK_SERVICE_ADDRESSES_H
/*
 * Assigns each private service a stable address, and host ports for the published ports that specify none.
 *
 * The service's coordinator records both in the table service_address. Until that row arrives every host computes the
 * same values from the hash of the service's name, so a name resolves as soon as its service is known. If two rows
 * claim one address or port, the older claim wins and the other service gets a new one.
 */
#include "core/control/catalog/transition.h"
#include "core/control/common/context.h"

struct private_service {
    const struct service *service;
    const struct service_spec *spec; /* the serving version, or else its first private one */
    struct running_versions versions;
    struct network_attachment networks;
    struct service_address_row row; /* row.index is 0 if no address is free */
    uint32_t address;               /* 0 if no address is free */
    /* The first host port for each entry of spec->network.publish; 0 if none is free. */
    const uint16_t *ports;
};

struct private_services { /* sorted by id */
    struct private_service *items;
    uint32_t count;
};

/* Lists the services with network mode private, including stopped ones. The result borrows from `mem` and the
 * catalog, and is valid for this step. */
struct private_services private_services_read(const struct catalog *c, const struct turn *t,
                                              struct network_range range, struct arena *mem);
/* Returns NULL if not found. */
const struct private_service *private_services_find(const struct private_services *all,
                                                    const struct ulid *id);
/* Writes the rows of the services that this host coordinates. */
void private_services_record(const struct private_services *all, struct context *c, struct turn *t);

#endif
