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

/* What is stored of them. */
void mesh_addresses_start(struct mesh_addresses *m, const struct event_start *start);
/* 1 to MESH_NUMBERS; 0: there is none left. */
uint16_t mesh_number(struct mesh_addresses *m, struct bytes name);
/* At which `service` is reached by `caller`, so that it is known who calls: an address of its own where only some
 * may. */
uint16_t mesh_number_for(struct mesh_addresses *m, const struct service_spec *service,
                         struct bytes caller);
/* Those of all who may, or MESH_OUTSIDE: names and addresses. Then addresses of those who had one of
 * their own before, without a name when they may not call any more. In mem. */
#define MESH_OUTSIDE   "_in"
#define MESH_FORMER    64u
#define MESH_CALLED_BY '<' /* stands in names of such addresses, and in none of a service */
const struct pair *mesh_callers(struct mesh_addresses *m, const struct service_spec *service,
                                uint32_t *ret_n, struct arena *mem);
/* How the mesh of this host does. True: there are services that are reached now, and were not. */
bool mesh_addresses_hear(struct mesh_addresses *m, const struct mesh_status *status);
/* Somebody listens at the service's address, or will not. */
bool mesh_answers(const struct mesh_addresses *m, struct bytes service);
/* 127.77.x.y:5480; nothing for 0. */
void mesh_address_print(struct buf *out, uint16_t number);
/* That of a name, in mem. */
struct bytes mesh_address_of(struct mesh_addresses *m, struct bytes name, struct arena *mem);
bool mesh_has_number(const struct mesh_addresses *m, struct bytes name);
/* Some were given since mesh_addresses_save(). */
bool mesh_addresses_unsaved(const struct mesh_addresses *m);
/* The first name after one (empty: of all) that has a number; empty: there is none. In order. */
struct bytes mesh_addresses_next(const struct mesh_addresses *m, struct bytes name);
/* Writes the rows of numbers that were given since. */
void mesh_addresses_save(struct mesh_addresses *m, struct state *state);

#endif
