#ifndef KITH_STATE_CONFLICTS_H
#define KITH_STATE_CONFLICTS_H
/*
 * The values that lost to a concurrent write, newest first. They are kept for a configured time; beyond
 * STATE_CONFLICTS_MAX, the oldest is dropped. Each is a local row of the store, so they survive a restart. Internal to
 * src/core/state.
 */
#include "core/state/batch.h"
#include "core/state/table.h"

/* The name of a conflict's local row is this prefix and the record's hash in hex. */
#define CONFLICTS_PREFIX "conflict/"

struct conflicts { /* valid and empty when zeroed */
    struct conflict *items;
    size_t count;
};

void conflicts_deinit(struct conflicts *c);
/* Stores a copy of `loser`, unless it is already stored. An evicted conflict goes to the deferred-free list of `t`. */
void conflicts_add(struct conflicts *c, struct table *t, struct batch *b, const struct row *loser,
                   int64_t now_ms);
/* Adds a conflict that was read from the store. */
void conflicts_load(struct conflicts *c, const struct row *loser, int64_t kept_ms);
/* Drops the conflicts that were recorded before `before_ms`. */
void conflicts_expire(struct conflicts *c, struct table *t, struct batch *b, int64_t before_ms);

/* Parses a stored conflict: the time when it was recorded, followed by the record. Returns false if it is malformed. */
bool conflicts_read_value(struct bytes value, struct bytes *ret_record, int64_t *ret_kept_ms);

#endif
