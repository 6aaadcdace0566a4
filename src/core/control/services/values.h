#ifndef KITH_CONTROL_VALUES_H
#define KITH_CONTROL_VALUES_H
/*
 * The variables of a specification: ${addr}, ${instance}, ${slot}, ${devices}, ${port.NAME}, ${mesh.SERVICE}, which is
 * the service's own address on this host (mesh_addresses.h), ${slot.N.PORT} in files (slot_addresses.h),
 * ${messages.WHAT} (bus.h), ${token} (host/app_token.h), and ${endpoint.SERVICE}, which is a comma-separated list of
 * host:port of the service's serving instances, ordered by slot. ${data} and ${$} are left unchanged, for the daemon to
 * resolve. Anything else is literal text.
 *
 * Only endpoints and slots change while an instance runs, and they are the same for every instance of a service.
 * values_hash() covers all of them, so that hosts can compare their values.
 */
#include "core/auth/bearer.h"
#include "core/control/catalog/service_status.h"
#include "core/control/services/mesh_addresses.h"

/* A service that is wanted, not needed, and is to run but does not, for so long: users are told. */
#define VALUES_ABSENT (30 * KITH_SEC)

struct values {
    uint32_t
        mesh_at; /* a container with a private address reaches the mesh there; 0: on loopback */
    const struct catalog *catalog;
    struct mesh_addresses *mesh;
    const struct key32 *bus;          /* bus_keys_derive() */
    const struct bearer_place *place; /* and */
    const struct key32 *token_key;    /* for ${token}; NULL: there is none */
    int64_t token_ms;                 /* likewise: of which start */
    struct bytes service;             /* its name */
    struct bytes addr;
    const struct bound_port *ports;
    uint32_t ports_n;
    struct ulid instance;
    struct slot slot;
    uint32_t devices; /* a bit for each */
};

/* What the specification says to its process has ${addr} in it. */
bool values_name_address(const struct service_spec *spec);

struct bytes values_resolve(const struct values *v, struct bytes text, struct arena *mem);

/* Of all endpoints that the specification uses, as they are now; 0: it uses none. */
uint64_t values_hash(const struct catalog *c, const struct service_spec *spec);
/* Whether these can be relied on: each service that is needed is there and not just coming or going, each
 * that is only wanted is so, or is absent for good. When time alone will settle it, *at_us is lowered to
 * then. */
bool values_settled(const struct catalog *c, const struct service_spec *spec, kith_time now_us,
                    kith_time *at_us);

/* The same of what its files name, and the hosts of a container (rendering.h): that restarts nothing. */
uint64_t values_of_files(const struct catalog *c, const struct service_spec *spec);
bool values_files_settled(const struct catalog *c, const struct service_spec *spec,
                          kith_time now_us, kith_time *at_us);

#endif
