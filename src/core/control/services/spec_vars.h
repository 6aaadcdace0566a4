#ifndef KITH_CONTROL_SPEC_VARS_H
#define KITH_CONTROL_SPEC_VARS_H
/*
 * Expands the variables in a service's specification:
 *
 * - ${addr}, ${instance}, ${slot}, ${devices}, ${port.NAME}: properties of the instance.
 * - ${endpoint.SERVICE}: host:port of SERVICE's serving instances, comma-separated, in slot order.
 * - ${mesh.SERVICE}: the mesh address of SERVICE on this host (mesh_addresses.h).
 * - ${slot.N.PORT}, in files: the address of replica N (slot_addresses.h).
 * - ${messages.WHAT}: access to the message bus (bus.h).
 * - ${token}: the instance's bearer token (host/app_token.h).
 *
 * ${data} and ${$} are left for the daemon to expand. Anything else is literal text.
 *
 * Endpoints and slot addresses can change while an instance runs, and are the same for every instance of a service.
 * They are hashed, so that any host can detect an instance with outdated values.
 */
#include "core/auth/bearer.h"
#include "core/control/catalog/service_status.h"
#include "core/control/services/mesh_addresses.h"

/* An optional dependency (`wants`) that should run counts as absent after being down for this long. */
#define SPEC_VARS_ABSENT_AFTER (30 * KITH_SEC)

/* The inputs for expanding the variables of one instance. All pointers are borrowed. */
struct spec_vars {
    /* IPv4 address of the mesh for a container on a private network; 0 for loopback. */
    uint32_t mesh_ipv4;
    const struct catalog *catalog;
    struct mesh_addresses *mesh;
    const struct key32 *bus_key;              /* from bus_keys_derive() */
    const struct bearer_origin *token_origin; /* for ${token} */
    const struct key32 *token_key;            /* for ${token}; may be NULL */
    int64_t token_ms;                         /* for ${token}: identifies the instance's start */
    struct bytes service;                     /* the service's name */
    const struct service_spec *spec; /* of the instance, which may be outdated; may be NULL */
    struct ulid spec_id;             /* of `spec` */
    uint64_t restart_stamp;          /* with which the instance was started */
    struct bytes addr;
    const struct bound_port *ports;
    uint32_t ports_n;
    struct ulid instance;
    struct slot slot;
    uint32_t devices; /* bitmask of the assigned devices */
};

/* Whether the arguments, environment or files of the specification use ${addr}. */
bool spec_vars_uses_address(const struct service_spec *spec);

/* Returns `text` with its variables expanded, allocated in `mem`. */
struct bytes spec_vars_expand(const struct spec_vars *v, struct bytes text, struct arena *mem);

/* Hash of the current values of all endpoints that the specification uses; 0 if it uses none. */
uint64_t spec_vars_hash(const struct catalog *c, const struct service_spec *spec);
/* Whether these endpoints are stable: each required dependency (`needs`) is ready, and each optional dependency is
 * ready or counts as absent. If only a timeout is pending, lowers *at_us to its expiry. */
bool spec_vars_are_stable(const struct catalog *c, const struct service_spec *spec,
                          kith_time now_us, kith_time *at_us);

/* Like the two functions above, for the variables in files and a container's hosts file (file_templates.h). Changes to
 * these cause no restart. */
uint64_t spec_vars_files_hash(const struct catalog *c, const struct service_spec *spec);
bool spec_vars_files_are_stable(const struct catalog *c, const struct service_spec *spec,
                                kith_time now_us, kith_time *at_us);

#endif
