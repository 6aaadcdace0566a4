#ifndef KITH_CONTROL_MESH_ADDRESSES_H
#define KITH_CONTROL_MESH_ADDRESSES_H
/*
 * The addresses at which this host's applications reach services through the mesh: 127.77.x.y, one for each name, where
 * x.y is the name's number. A name gets its number on first use: its hash, or the next free number. The number is kept
 * in a local row, mesh/NAME, even after the service is removed. So a process that was given an address never reaches
 * another service there.
 *
 * There are MESH_NUMBERS numbers. Once a host has used them all, further names get no address.
 */
#include "core/state/state.h"
#include "core/wire/event.h"
#include "core/wire/gen/client.h"
#include "lib/base/arena.h"

#define MESH_NUMBERS 65534u /* 127.77.0.1 to 127.77.255.254 */

struct mesh_addresses;

struct mesh_addresses *mesh_addresses_new(void);
void mesh_addresses_free(struct mesh_addresses *m);

/* Loads the stored numbers. */
void mesh_addresses_load(struct mesh_addresses *m, const struct event_start *start);
/* Returns the name's number, 1 to MESH_NUMBERS, and assigns it on first use. Returns 0 if none is left. */
uint16_t mesh_ensure_number(struct mesh_addresses *m, struct bytes name);
/* The number at which `caller` reaches `service`. A caller on the service's allow list gets a dedicated address,
 * which identifies that caller. */
uint16_t mesh_number_for_caller(struct mesh_addresses *m, const struct service_spec *service,
                                struct bytes caller);
/* mesh_list_callers() returns the name and address of each allowed caller, and of MESH_INGRESS_CALLER if the service
 * has an ingress host name. Up to MESH_PREVIOUS_MAX addresses of previous callers follow, without a name if the
 * caller is no longer allowed. Allocates in `mem`. */
#define MESH_INGRESS_CALLER   "_in"
#define MESH_PREVIOUS_MAX     64u
#define MESH_CALLER_SEPARATOR '<' /* separator in SERVICE<CALLER; never part of a service name */
const struct pair *mesh_list_callers(struct mesh_addresses *m, const struct service_spec *service,
                                     uint32_t *ret_n, struct arena *mem);
/* Applies a status report of this host's mesh. Returns true if mesh_address_is_ready() may have become true for a
 * service. */
bool mesh_addresses_on_status(struct mesh_addresses *m, const struct mesh_status *status);
/* Whether the mesh listens at the service's address, or has failed so that waiting is pointless. */
bool mesh_address_is_ready(const struct mesh_addresses *m, struct bytes service);
/* Prints 127.77.x.y:5480, or nothing if `number` is 0. */
void mesh_address_print(struct buf *out, uint16_t number);
/* The name's address as a string in `mem`. */
struct bytes mesh_address_of(struct mesh_addresses *m, struct bytes name, struct arena *mem);
bool mesh_has_number(const struct mesh_addresses *m, struct bytes name);
/* Whether numbers were assigned since the last mesh_addresses_save(). */
bool mesh_addresses_has_unsaved(const struct mesh_addresses *m);
/* Iterates in order over the names that have a number. Start with an empty name. Returns an empty name at the end. */
struct bytes mesh_addresses_next(const struct mesh_addresses *m, struct bytes name);
/* Writes the rows of the unsaved numbers. */
void mesh_addresses_save(struct mesh_addresses *m, struct state *state);

#endif
