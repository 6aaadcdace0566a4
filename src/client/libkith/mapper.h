#ifndef KITH_LIBKITH_MAPPER_H
#define KITH_LIBKITH_MAPPER_H
/*
 * Keeps the lookup file mapped across its replacements, without locks. Needs only libc.
 *
 * A call enters, reads, and leaves. Entering increments one of the mapping's sharded reference counts, each in its own
 * cache line, so that threads do not contend. A mapping is removed when it is not the current one and all its counts
 * are 0. No call ever waits: if a mapping is still in use, or another thread is replacing one, the work is left to a
 * later call. While all MAPPER_SLOTS are in use, the current mapping stays.
 *
 * The path is checked again when the file is marked as retired, and while its age exceeds MAPPER_STALE_US (it may have
 * been removed). If there is no new file, the next check waits MAPPER_RETIRED_US or MAPPER_RECHECK_US respectively.
 *
 * In a child of fork() no call is in progress, so the counts are in memory that the kernel wipes on fork.
 */
#include "daemon/store/lookup_map.h"

#define MAPPER_SLOTS      4
#define MAPPER_SHARDS     16
#define MAPPER_STALE_US   LOOKUP_FRESH_US
#define MAPPER_RECHECK_US 1000000
#define MAPPER_RETIRED_US 10000 /* short, since a retired file is about to be replaced */

struct mapper;

struct mapper *mapper_new(const char *path); /* NULL if out of memory */
void mapper_free(struct mapper *m);          /* no call may be in progress */

struct mapper_ref { /* one call's reference to a mapping */
    const struct lookup_map *map;
    int64_t age_us;
    unsigned slot, shard;
};

/* Returns 0 with a reference that must be passed to mapper_leave(), or an enum lookup_problem. `hash` only
 * prefetches the slot of the name to be looked up, so any value is valid. */
int mapper_enter(struct mapper *m, uint64_t hash, struct mapper_ref *ret);
void mapper_leave(struct mapper *m, const struct mapper_ref *ref);

/* Makes the next call check the path if the mapping is retired or stale, regardless of the last check. A caller that
 * was notified of a change then sees it. */
void mapper_force_check(struct mapper *m);

#endif
