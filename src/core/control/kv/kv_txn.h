#ifndef KITH_CONTROL_KV_TXN_H
#define KITH_CONTROL_KV_TXN_H
/*
 * Evaluates key-value transactions, with the operations of Consul's KV and transaction API, 1.15. Each operation sees
 * this host's rows and the results of the preceding operations. The module decides whether a transaction succeeds, as a
 * whole, and which rows to write, but writes nothing. The proposer has already brought the rows up to date
 * (proposer.h).
 *
 * A key's index is the HLC timestamp of the last write to the key or its lock. Clients have it in the form of
 * hlc_index(), older clients as the timestamp itself, and either form is accepted. A lock is a separate row from the
 * key's, so plain writes never touch it.
 */
#include "core/control/kv/grants.h"
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

struct context;
struct key_store;

struct key_view { /* a key as it is after the operations so far */
    struct bytes key;
    bool exists;
    struct key_row row;
    uint64_t stamp; /* HLC timestamp of the key's row; 0: no row */
    bool has_lock;  /* a lock row exists, whether or not a session holds it */
    struct lock_row lock;
    uint64_t lock_stamp;
    bool changed, lock_changed;  /* to be written */
    const struct grants *grants; /* in mem; NULL: none */
};

struct key_result { /* a key that an operation returns */
    uint32_t view_index;
    bool with_value; /* include the key's value */
};

struct kv_txn_batch {
    struct key_store *store;
    struct context *context;
    struct turn *turn;
    struct arena *mem; /* borrowed */
    struct key_view *views;
    uint32_t views_n, views_cap;
};

#define KV_TXN_VALUE_BYTES_MAX 655360u /* bytes of all values in one response */

struct kv_txn_outcome { /* in mem */
    struct key_result *results;
    uint32_t results_n, results_cap;
    size_t value_bytes; /* bytes of the returned values */
    struct key_error errors[CHANGE_KEYS_OPS_MAX_ITEMS];
    uint32_t errors_n; /* 0: all operations succeeded */
};

/* Applies a transaction on top of the earlier ones in `batch`. If one operation fails, none takes effect. */
void kv_txn_apply(struct kv_txn_batch *batch, const struct key_op *ops, uint32_t n,
                  struct kv_txn_outcome *ret);
/* Whether any of `ops` touches a key that an earlier transaction in `batch` has changed. */
bool kv_txn_has_conflict(const struct kv_txn_batch *batch, const struct key_op *ops, uint32_t n);

/* Returns the rows to write, encoded but not applied, in batch->mem, and updates the views' timestamps. Returns 0,
 * or an error of state_draft(). */
int kv_txn_encode_rows(struct kv_txn_batch *batch, struct bytes **ret, uint32_t *ret_n);

/* Whether the key exists and has this index, in either form. */
bool key_view_has_index(const struct key_view *v, uint64_t index);
/* Converts a view to the form that clients receive. */
struct key_info key_view_info(const struct key_view *v, bool value);
/* Reads a key and its lock from this host's rows. */
struct key_view key_view_read(struct turn *t, struct bytes key, struct arena *mem);

#endif
