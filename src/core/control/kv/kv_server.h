#ifndef KITH_CONTROL_KV_SERVER_H
#define KITH_CONTROL_KV_SERVER_H
/*
 * The entry point of the key-value store. It decides which requests are plain writes, made here as shared rows, and
 * which go to the proposer (proposer.h). It enforces the size limits, and has the proposer find and release the locks
 * of ended sessions.
 *
 * Limits: KEY_ROW_VALUE_MAX bytes for a value (KEYS_VALUE_MAX_LEGACY until all members support more), and
 * KEY_OP_KEY_MAX bytes of UTF-8 for a key. The totals are KEYS_MAX keys and KEYS_BYTES_MAX bytes, by this host's view:
 * concurrent writes on many hosts can exceed them somewhat.
 */
#include "core/state/turn.h"
#include "lib/base/tree.h"

#define KEYS_VALUE_MAX_LEGACY 65536u /* value size limit of earlier versions, in bytes */
#define KEYS_MAX              65536u
#define KEYS_BYTES_MAX        (32u << 20)
/* minimum interval between recounts while the store is full */
#define KEYS_RECOUNT_INTERVAL KITH_SEC
/* Interval at which the proposer retries the release of locks whose session has ended. */
#define KEYS_RELEASE_RETRY KITH_SEC

struct context;
struct key_store;
struct row;
struct key_lock;

TREE_HEAD(key_locks, key_lock);

struct kv_server {          /* valid and empty when zeroed */
    struct key_locks locks; /* owned: the locks that a session holds */
    bool dirty;             /* a key, lock, session or member has changed */
    kith_time check_us;     /* the next check of the locks */
    uint32_t free_keys;     /* lower bounds of the free capacity; both 0: not counted */
    size_t free_bytes;
    kith_time counted_us;
};

void kv_server_deinit(struct kv_server *k);
void kv_server_start(struct key_store *store, struct turn *t);
/* A row of table key or lock has changed. */
void kv_server_on_row(struct key_store *store, struct context *c, struct turn *t,
                      const struct row *row);
/* Call when a member has come up or gone down, which affects its sessions. */
void kv_server_on_member(struct key_store *store, struct turn *t, const struct ulid *node);
/* On the proposer's host, proposes releasing the locks of ended sessions. Returns the next deadline. */
kith_time kv_server_reconcile(struct key_store *store, struct context *c, struct turn *t);

/* Whether this host is the proposer, in its own view. */
bool kv_server_is_proposer(const struct context *c);
/* Finds the proposer's host. Returns false if no voter is alive. */
bool kv_server_find_proposer(const struct context *c, struct ulid *ret);

/* Handles change_keys, from a client or forwarded by another host. */
void kv_server_handle_txn(struct key_store *store, struct context *c, struct turn *t,
                          const struct incoming *in, bool forwarded);

#endif
