#ifndef KITH_STORE_LOOKUP_READ_H
#define KITH_STORE_LOOKUP_READ_H
/*
 * Reads the full contents of a lookup file (lookup_format.h) back into the structs that it was written from. This is
 * for the daemon's own HTTP and DNS servers, which show members, and more of a service than its addresses. Applications
 * use libkith.
 *
 *     if (held_enter(held, 0, &use) == 0) { (client/libkith/held.h)
 *         problem = lookup_read_service(use.map, ..., &mem, &service);
 *         held_leave(held, &use);
 *     }
 *
 * A result is a consistent copy in the arena, which stays valid after the map is removed. Nothing in the file is
 * trusted: whatever it holds, no call reads out of bounds. Any number of threads may read one map.
 *
 * Each function returns 0, LOOKUP_NONE if the item does not exist, or LOOKUP_TORN if the file is damaged.
 */
#include "core/wire/effect.h"
#include "daemon/store/lookup_map.h"
#include "lib/base/arena.h"

/* All there is of the service: endpoints and those that fail as they were told, nearest first. */
int lookup_read_service(const struct lookup_map *m, struct bytes space, struct bytes name,
                        struct arena *mem, struct lookup_service *ret);

int lookup_read_member(const struct lookup_map *m, const struct ulid *id, struct arena *mem,
                       struct lookup_member *ret);

/* The members that are called so, without regard to the case of ASCII letters: mostly one; several only while those
 * that died are remembered. */
int lookup_read_named(const struct lookup_map *m, struct bytes name, struct arena *mem,
                      const struct ulid **ret, uint32_t *ret_n);

/* The next one, in no order; begin with *at 0. Goes through all slots of the file, which for a member among 17,200
 * services is a millisecond: nothing for each request. LOOKUP_NONE after the last. */
int lookup_read_next_service(const struct lookup_map *m, uint64_t *at, struct arena *mem,
                             struct lookup_service *ret);
int lookup_read_next_member(const struct lookup_map *m, uint64_t *at, struct arena *mem,
                            struct lookup_member *ret);

/* The name as it is in the key of a row of kind NAMED: cut and in lower case. Returns its length. */
size_t lookup_named_key(struct bytes name, char ret[LOOKUP_NAME_MAX]);

#endif
