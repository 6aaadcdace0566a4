#ifndef KITH_HTTP_KEY_CACHE_H
#define KITH_HTTP_KEY_CACHE_H
/*
 * This host's copy of keys and sessions, as the peer thread reports them (EFFECT_KEYS). /v1/kv and /v1/session are
 * served from it without any request. Pure; single-threaded. Its resources get their indexes from the directory's
 * counter.
 *
 * The indexes of keys and sessions are derived from their timestamps by hlc_index(): below 2^53, and the same on all
 * hosts. The directory's counter is above all of them. A query for one key has the key's own index, so a client that
 * got the index from another host, or from a list, blocks here while the key still has it.
 *
 * Each query that can block is a separate resource, whose index changes exactly when its response does:
 *
 *     a key           its value, flags, lock, and whether it exists
 *     a tree          all keys with a prefix, with their values
 *     names           the names of keys with a prefix; with a separator, each up to the first one after the prefix
 *     a session, the sessions of a node, all of them
 *
 * Trees, names and nodes are created at their first query, up to KEY_CACHE_VIEWS_MAX. The least recently queried one
 * without waiters is evicted, and gets a new index if it is created again. Up to KEY_CACHE_GONE_MAX deleted keys are
 * remembered with their index.
 */
#include "api/model/directory.h"

#define KEY_CACHE_GONE_MAX  4096u
#define KEY_CACHE_VIEWS_MAX 1024u

struct key_cache_key {
    TREE_ENTRY(key_cache_key) by_name;
    TAILQ_ENTRY(key_cache_key) by_age; /* links the absent keys */
    struct bytes name;                 /* owned */
    bool exists;
    struct key_info info; /* owns the value; indexes are in the clients' form */
    struct resource resource;
    uint64_t seen_round; /* the last rebuild round that reported it */
};

struct key_cache_session {
    TREE_ENTRY(key_cache_session) by_id;
    struct session_update info; /* the session as the peer reported it; allocated in `mem` */
    struct resource resource;
    uint64_t seen_round;
    struct arena mem;
};

enum key_cache_kind { KEY_CACHE_TREE, KEY_CACHE_NAMES, KEY_CACHE_NODE };

struct key_cache_view;

TREE_HEAD(key_cache_keys, key_cache_key);
TREE_HEAD(key_cache_sessions, key_cache_session);
TREE_HEAD(key_cache_views, key_cache_view);
TAILQ_HEAD(key_cache_gone, key_cache_key);
TAILQ_HEAD(key_cache_used, key_cache_view);

struct key_cache {
    struct directory *directory;        /* supplies indexes, and wakes watchers */
    struct key_cache_keys keys, absent; /* existing and absent keys, both by name */
    struct key_cache_sessions sessions;
    struct key_cache_views views;
    struct key_cache_gone gone;
    struct key_cache_used lru; /* views, least recently queried first */
    uint32_t gone_n, views_n;
    uint64_t floor; /* the index of unknown keys */
    uint64_t round;
    uint64_t applied_seq;     /* sequence number of the last applied effect */
    bool ready;               /* the first full report has arrived */
    struct resource progress; /* woken after each effect */
    struct resource all_sessions;
};

void key_cache_init(struct key_cache *kc, struct directory *directory);
void key_cache_deinit(struct key_cache *kc); /* no watchers may remain */

void key_cache_apply(struct key_cache *kc, const struct effect_keys *e);

/* Converts the HLC timestamps in a key from the peer to the indexes that clients see. */
struct key_info key_cache_client_info(const struct key_info *reported);

/* Returns NULL if there is no such key. */
const struct key_info *key_cache_find(const struct key_cache *kc, struct bytes name);
/* Iterates over the keys with `prefix` in name order. Returns NULL at the end. */
const struct key_info *key_cache_first(const struct key_cache *kc, struct bytes prefix);
const struct key_info *key_cache_next(const struct key_cache *kc, const struct key_info *k,
                                      struct bytes prefix);
/* Truncates `name` after the first separator that follows the prefix, as in a key listing. */
struct bytes key_cache_truncate_name(struct bytes name, struct bytes prefix,
                                     struct bytes separator);

/* Returns NULL if there is no such session. */
const struct session_update *key_cache_find_session(const struct key_cache *kc,
                                                    const struct ulid *id);
const struct session_update *key_cache_first_session(const struct key_cache *kc);
const struct session_update *key_cache_next_session(const struct key_cache *kc,
                                                    const struct session_update *sess);

/* A resource is valid until the next call of these functions or of key_cache_apply(), or for as long as it has
 * watchers. */
struct resource *key_cache_key_resource(struct key_cache *kc, struct bytes name);
struct resource *key_cache_view_resource(struct key_cache *kc, enum key_cache_kind kind,
                                         struct bytes prefix, struct bytes separator);
struct resource *key_cache_session_resource(struct key_cache *kc, const struct ulid *id);

#endif
