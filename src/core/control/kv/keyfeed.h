#ifndef KITH_CONTROL_KEYFEED_H
#define KITH_CONTROL_KEYFEED_H
/*
 * Sends changes of keys, sessions, roles and tokens to this host's HTTP server (EFFECT_KEYS) immediately, so that a
 * client can read a change once it is acknowledged. A step sends at most KEYFEED_BATCH, roles and tokens first; the
 * rest is due immediately.
 */
#include "core/state/turn.h"
#include "lib/base/tree.h"

#define KEYFEED_BATCH 256u

struct context;
struct key_store;
struct keyfeed_name;

TREE_HEAD(keyfeed_names, keyfeed_name);

struct keyfeed { /* valid and off when zeroed */
    bool enabled, starts_snapshot, snapshot_sent;
    bool next_reserved; /* a client was given the next number, so that update must be sent */
    uint64_t sequence;  /* of the last update sent */
    struct keyfeed_names pending;
};

void keyfeed_deinit(struct keyfeed *f);
/* Queues a full snapshot of the current rows. */
void keyfeed_queue_snapshot(struct key_store *store, struct turn *t);
/* Queues an update for a changed key or lock (TABLE_ID_KEY), session (TABLE_ID_SESSION, by its row's key), role or
 * token. */
void keyfeed_mark_changed(struct keyfeed *f, enum table_id table, struct bytes key);
void keyfeed_flush(struct key_store *store, struct context *c, struct turn *t);
bool keyfeed_is_due(const struct keyfeed *f);

/* Returns the number of the next update to the HTTP server, and ensures that it is sent even if empty. Returns 0 if
 * the feed is off. */
uint64_t keyfeed_reserve_sequence(struct key_store *store);

#endif
