#ifndef KITH_CONTROL_KEYS_H
#define KITH_CONTROL_KEYS_H
/*
 * The entry point of the key-value store. It decides which requests are plain writes, made here as shared rows, and
 * which go to the proposer (proposer.h). It enforces the size limits, and has the proposer find and release the locks
 * of ended sessions.
 *
 * Limits: KEY_ROW_VALUE_MAX bytes for a value (KEYS_VALUE_EARLIER until all members support more), and KEY_OP_KEY_MAX
 * bytes of UTF-8 for a key. The totals are KEYS_MAX keys and KEYS_BYTES_MAX bytes, by this host's view: concurrent
 * writes on many hosts can exceed them somewhat.
 */
#include "core/state/turn.h"
#include "lib/base/tree.h"

#define KEYS_VALUE_EARLIER 65536u /* bytes of a value that hosts with an earlier version take */
#define KEYS_MAX           65536u
#define KEYS_BYTES_MAX     (32u << 20)
#define KEYS_COUNT         KITH_SEC /* what there is is counted so often at most while it is full */
/* The proposer looks so often whether a lock that it could not end can be ended. */
#define KEYS_LOOK KITH_SEC

struct context;
struct key_store;
struct row;
struct key_lock;

TREE_HEAD(key_locks, key_lock);

struct control_keys {       /* a zeroed one is valid and empty */
    struct key_locks locks; /* those that some session has */
    bool look;              /* something that decides about them has changed */
    kith_time look_us;      /* when they are looked at again */
    uint32_t room;          /* so many more keys, and bytes, fit surely; both 0: not counted */
    size_t room_bytes;
    kith_time counted_us;
};

void control_keys_deinit(struct control_keys *k);
void control_keys_start(struct key_store *store, struct turn *t);
/* A row of table key or lock has changed. */
void control_keys_row(struct key_store *store, struct context *c, struct turn *t,
                      const struct row *row);
/* A member came or went, and its sessions with it. */
void control_keys_member(struct key_store *store, struct turn *t, const struct ulid *node);
kith_time control_keys_settle(struct key_store *store, struct context *c, struct turn *t);

/* Whether this peer is the one who decides, as far as it knows. */
bool control_keys_is_keeper(const struct context *c);
/* Who does; false: nobody is alive. */
bool control_keys_keeper(const struct context *c, struct ulid *ret);

/* Message change_keys, of a client or handed on by another peer. */
void control_keys_change(struct key_store *store, struct context *c, struct turn *t,
                         const struct incoming *in, bool forwarded);

#endif
