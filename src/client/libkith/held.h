#ifndef KITH_CLIENT_HELD_H
#define KITH_CLIENT_HELD_H
/*
 * The lookup file that a handle has mapped, across its replacements: which generation a call reads, when the path is
 * checked again, and when a previous mapping can be removed. Needs only libc.
 *
 * A call enters, reads, and leaves. Entering increments one of a few counters of the mapping, each in its own cache
 * line, so that threads do not contend. A mapping is removed when it is not the current one and all its counters are 0.
 * No call ever waits: if a mapping is still in use, or another thread is replacing one, the work is left to a later
 * call. There are HELD_MAPS slots; while all are in use, the current mapping stays.
 *
 * The path is checked again when the file is marked as retired, and while its age exceeds HELD_STALE_US (it may have
 * been removed). If that finds nothing new, the next check waits HELD_SOON_US or HELD_LOOK_US.
 *
 * In a child of fork() no call is in progress: the counters are in memory that the kernel wipes on fork.
 */
#include "daemon/store/lookup_map.h"

#define HELD_MAPS     4
#define HELD_SHARDS   16
#define HELD_STALE_US LOOKUP_FRESH_US
#define HELD_LOOK_US  1000000
#define HELD_SOON_US  10000 /* a retired one is about to be replaced */

struct held;

struct held *held_new(const char *path); /* NULL: no memory */
void held_free(struct held *h);          /* nobody is inside */

struct held_use { /* of one call */
    const struct lookup_map *map;
    int64_t age_us;
    unsigned place, shard;
};

/* 0, and *ret is to be left again; or an enum lookup_problem: there is nothing to read. `hash` is of the name that is
 * going to be looked up (its slot begins to come meanwhile), or anything. */
int held_enter(struct held *h, uint64_t hash, struct held_use *ret);
void held_leave(struct held *h, const struct held_use *use);

/* The next call looks at the path if the mapping is retired or old, however short ago that was done: whoever was
 * notified of a change that is in the file by now sees it. */
void held_look(struct held *h);

#endif
