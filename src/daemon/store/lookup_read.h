#ifndef KITH_STORE_LOOKUP_READ_H
#define KITH_STORE_LOOKUP_READ_H
/*
 * Reads the full contents of a lookup file (lookup_format.h) back into the structs that it was written from. This is
 * for the daemon's own HTTP and DNS servers, which show members, and more of a service than its addresses. Applications
 * use libkith.
 *
 *     if (mapper_enter(held, 0, &use) == 0) { (client/libkith/mapper.h)
 *         problem = lookup_read_service(use.map, ..., &mem, &service);
 *         mapper_leave(held, &use);
 *     }
 *
 * A result is a consistent copy in the arena, which stays valid after the map is removed. Nothing in the file is
 * trusted: whatever it holds, no call reads out of bounds. Any number of threads may read one map.
 *
 * Each function returns 0, LOOKUP_NO_ROW if the item does not exist, or LOOKUP_TORN if the file is damaged.
 */
#include "core/wire/effect.h"
#include "daemon/store/lookup_map.h"
#include "lib/base/arena.h"

/* Reads a service's full state: its healthy and its failing endpoints, each in stored order, nearest first. */
int lookup_read_service(const struct lookup_map *m, struct bytes space, struct bytes name,
                        struct arena *mem, struct lookup_service *ret);

int lookup_read_member(const struct lookup_map *m, const struct ulid *id, struct arena *mem,
                       struct lookup_member *ret);

/* Reads the ids of the members with this name, ignoring ASCII case. There is usually one, and several only while
 * dead members are still remembered. */
int lookup_read_named(const struct lookup_map *m, struct bytes name, struct arena *mem,
                      const struct ulid **ret, uint32_t *ret_n);

/* An iterator, in no particular order. Start with *at = 0; it returns LOOKUP_NO_ROW after the last item. It scans all
 * slots, which takes about 1 ms to find a member among 17,200 services, so do not use it on every request. */
int lookup_read_next_member(const struct lookup_map *m, uint64_t *at, struct arena *mem,
                            struct lookup_member *ret);

/* Builds the key of a NAMED row: the name, truncated and in lower case. Returns the key's length. */
size_t lookup_named_key(struct bytes name, char ret[LOOKUP_NAME_MAX]);

#endif
