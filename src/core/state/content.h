#ifndef KITH_STATE_CONTENT_H
#define KITH_STATE_CONTENT_H
/*
 * The content of a row: the record's bytes as its origin encoded them, preceded by the most frequently used fields. It
 * is immutable and reference-counted. A state holds nothing else for a row, except two pointers to it (table.h).
 *
 * A content has one of two forms. A compact content has an overhead of 28 bytes, and its struct row is built on demand.
 * An expanded content is preceded by its struct row; this form is for shared contents, conflicts, and records too large
 * for the compact form.
 *
 * Several states in one process (the simulator's peers) can share contents. Each record is then stored, validated and
 * decoded only once. Reference counts are not atomic, so states that share must run in one thread.
 */
#include "core/state/digest.h"
#include "core/state/state.h"
#include "lib/base/arena.h"
#include "lib/base/blocks.h"

#define STORAGE_KEY_MAX (2 + RECORD_NAMESPACE_MAX + STATE_KEY_MAX)

struct content {
    struct digest_item digest; /* must be first: digest items are cast to contents */
    /* The counter, lengths and offsets are used only in the compact form. */
    uint16_t references, len, value_len; /* the lengths of the record and of its value */
    uint8_t value_at, key_at, key_len, ns_at, ns_len; /* position within the record */
    uint8_t table : 6, tombstone : 1, expanded : 1;
    uint8_t bytes[];
};

static_assert(offsetof(struct content, bytes) == 28,
              "a registry of 172,000 instances has 240,000 of these");

/* Returns a new reference to the content for `row`: the existing content in `shared`, or a new one with a copy of
 * the record. If `shared` is NULL, compact contents are allocated from `blocks`. */
struct content *content_acquire(struct contents *shared, struct blocks *blocks,
                                const struct row *row);
/* Returns a new, unshared content in expanded form, for which content_row() allocates nothing. */
struct content *content_new_expanded(const struct row *row);
/* Finds a shared content by its record, without taking a reference. Returns NULL if there is none. */
struct content *content_find(struct contents *shared, struct bytes record);
struct content *content_reference(struct content *c);
void content_release(struct content *c); /* accepts NULL */
uint32_t content_references(const struct content *c);
/* Allocates memory for a reader's own data about `c`, from the allocator of `c`. The reader must free it, passing
 * the same size, before it releases `c`. */
void *content_alloc_extra(const struct content *c, size_t size);
void content_free_extra(const struct content *c, void *extra, size_t size);
/* `row` must have been returned by a state. */
struct content *content_of(const struct row *row);

/* Points the row's fields into `to`, which must have them at the same offsets as the row's current record. */
void row_rebase(struct row *row, struct bytes to);
/* The cache common to all sharing states, so that each signature is verified only once. */
struct signature_cache *contents_signature_cache(struct contents *pool);

/* Returns the struct row that directly precedes an expanded content. */
static inline const struct row *content_expanded_row(const struct content *c)
{
    return (const struct row *)(const void *)c - 1;
}

/* These accessors are inline because a search reads many keys. */
static inline struct bytes content_record(const struct content *c)
{
    return c->expanded ? content_expanded_row(c)->record : (struct bytes){c->bytes, c->len};
}

static inline struct bytes content_ns(const struct content *c)
{
    return c->expanded ? content_expanded_row(c)->ns
                       : (struct bytes){c->bytes + c->ns_at, c->ns_len};
}

static inline struct bytes content_key(const struct content *c)
{
    return c->expanded ? content_expanded_row(c)->key
                       : (struct bytes){c->bytes + c->key_at, c->key_len};
}

static inline struct bytes content_value(const struct content *c)
{
    return c->expanded ? content_expanded_row(c)->value
                       : (struct bytes){c->bytes + c->value_at, c->value_len};
}

static inline enum table_id content_table(const struct content *c)
{
    return (enum table_id)c->table;
}

/* Returns the content's row, valid while the content is referenced. For a compact content, the row is allocated in
 * `mem`. */
const struct row *content_row(struct content *c, struct arena *mem);
void content_read(struct content *c, struct row *ret);

/* Caches the decoded form of a member row for later readers. `decoded` is one mem_alloc() block, which is freed with
 * the content. Call at most once per content. */
void content_set_decoded(struct content *c, void *decoded);
void *content_decoded(const struct content *c); /* NULL if not cached yet */

/* Hashes the storage key. The result is the row's position in the digest tree. */
uint64_t content_key_hash(enum table_id table, struct bytes ns, struct bytes key);
/* Writes a row's storage key: table, length of the namespace, namespace, key. Returns its length. */
size_t content_storage_key(uint8_t *out, enum table_id table, struct bytes ns, struct bytes key);

#endif
