#ifndef KITH_CONTROL_NETWORK_SERVICE_ADDRESSES_H
#define KITH_CONTROL_NETWORK_SERVICE_ADDRESSES_H
/*
 * The stable address of each private service, and the ports that are chosen for its published ports without a number.
 *
 * The service's coordinator records both in the table service_address. Until that row arrives every host computes the
 * same values from the hash of the service's name, so a name resolves as soon as its service is known. If two rows
 * claim one address or port, the older claim counts and the other service gets a new one.
 */
#include "core/control/common/context.h"

struct private_service {
    const struct service *service;
    const struct service_spec *spec;
    struct network_attachment networks;
    struct service_address_row row; /* index 0: no address is free */
    uint32_t address;               /* 0: likewise */
    const uint16_t
        *ports; /* the first host port for each of spec->network.publish; 0: none is free */
};

struct private_services { /* in the order of their ids */
    struct private_service *items;
    uint32_t count;
};

/* All kept services with mode private. The result borrows from mem and the catalog for this step. */
struct private_services private_services_read(const struct catalog *c, const struct turn *t,
                                              struct network_range range, struct arena *mem);
/* NULL: it is not among them. */
const struct private_service *private_services_find(const struct private_services *all,
                                                    const struct ulid *id);
/* Writes the rows of the services that this host coordinates. */
void private_services_record(const struct private_services *all, struct context *c, struct turn *t);

#endif
