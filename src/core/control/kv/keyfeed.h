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

struct keyfeed { /* a zeroed one is valid and off */
    bool on, anew, whole;
    bool promised;   /* somebody was told the next number */
    uint64_t number; /* of the last that was told */
    struct keyfeed_names names;
};

void keyfeed_deinit(struct keyfeed *f);
/* Everything is to be told, from the rows as they are. */
void keyfeed_begin(struct key_store *store, struct turn *t);
/* A key or its lock (table key), a session (table session, by its row's key) or a row of the rolebook has changed. */
void keyfeed_touch(struct keyfeed *f, enum table_id table, struct bytes key);
void keyfeed_tell(struct key_store *store, struct context *c, struct turn *t);
bool keyfeed_is_due(const struct keyfeed *f);

/* With which number HTTP is notified of what changes in this step, and it is told, of nothing if need be; 0: nobody is
 * told. */
uint64_t keys_fed(struct key_store *store);

#endif
