#ifndef KITH_CONTROL_KEYOPS_H
#define KITH_CONTROL_KEYOPS_H
/*
 * The semantics of operations on keys, applied to this host's rows and to the results of the preceding operations.
 * Source of the operations: Consul's KV and transaction API, 1.15. It decides whether they succeed, all or none, and
 * what to write, but writes nothing. Pure; the proposer has already brought the rows up to date (proposer.h).
 *
 * A key's index is the timestamp of the last write to it or to its lock. Clients have it in the form of hlc_index(),
 * older clients as the timestamp itself, and either form is accepted. A lock is a separate row from the key's, so plain
 * writes never touch it.
 */
#include "core/control/kv/grants.h"
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

struct context;
struct key_store;

struct key_view { /* a key as it is after the operations so far */
    struct bytes key;
    bool there;
    struct key_row row;
    uint64_t stamp; /* of the key's row; 0: there never was one */
    bool has_lock;  /* there is a row, whether anybody has the lock or not */
    struct lock_row lock;
    uint64_t lock_stamp;
    bool changed, lock_changed;  /* to be written */
    const struct grants *grants; /* in mem; NULL: none */
};

struct key_result { /* of one operation: a key as it was left */
    uint32_t view;
    bool value; /* shown with it */
};

struct keyops {
    struct key_store *store;
    struct context *context;
    struct turn *turn;
    struct arena *mem; /* borrowed */
    struct key_view *views;
    uint32_t views_n, views_cap;
};

#define KEYOPS_VALUES_MAX 655360u /* bytes of all values in one answer */

struct keyops_outcome { /* in mem */
    struct key_result *results;
    uint32_t results_n, results_cap;
    size_t values; /* bytes of those shown */
    struct key_error errors[CHANGE_KEYS_OPS_MAX_ITEMS];
    uint32_t errors_n; /* 0: all of it is done */
};

/* The operations after those that were done before with the same `o`. When one of them cannot be done, none is. */
void keyops_apply(struct keyops *o, const struct key_op *ops, uint32_t n,
                  struct keyops_outcome *ret);
/* Whether one of them touches what those before have changed. */
bool keyops_touches(const struct keyops *o, const struct key_op *ops, uint32_t n);

/* The rows to be written, as drafts (state.h), in mem; the views have their stamps then. 0, or as state_draft(). */
int keyops_draft(struct keyops *o, struct bytes **ret, uint32_t *ret_n);

/* Whether that is its index, in either form. */
bool key_view_has_index(const struct key_view *v, uint64_t index);
/* A key as it is told. */
struct key_info key_view_info(const struct key_view *v, bool value);
/* As the rows are that are held here. */
struct key_view key_view_read(struct turn *t, struct bytes key, struct arena *mem);

#endif
