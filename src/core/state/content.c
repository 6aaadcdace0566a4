#include "core/state/content.h"

#include "core/state/hash.h"
#include "core/state/record_view.h"
#include "core/state/signature.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#define BUCKETS_MIN 1024u

/* A content in expanded form. `pool` is NULL unless the content is shared. */
struct expanded_content {
    struct contents *pool;
    struct expanded_content *next; /* next in the hash bucket */
    uint32_t references;
    struct row row;
    struct content content;
};

static_assert(offsetof(struct expanded_content, row) + sizeof(struct row) ==
                  offsetof(struct expanded_content, content),
              "content_expanded_row() finds the row there");

struct contents {
    struct expanded_content **buckets; /* by hash of the record */
    size_t buckets_n;                  /* a power of two */
    size_t count;
    struct signature_cache signature_cache;
};

static struct expanded_content *as_expanded(const struct content *c)
{
    return (struct expanded_content *)((uint8_t *)(uintptr_t)c -
                                       offsetof(struct expanded_content, content));
}

struct contents *contents_new(void)
{
    struct contents *pool = mem_alloc(sizeof(*pool));

    pool->buckets_n = BUCKETS_MIN;
    pool->buckets = mem_alloc(pool->buckets_n * sizeof(*pool->buckets));
    return pool;
}

void contents_free(struct contents *pool)
{
    if (!pool)
        return;
    assert(pool->count == 0); /* the sharing states must be freed first */
    mem_free(pool->buckets);
    mem_free(pool);
}

size_t contents_count(const struct contents *pool)
{
    return pool->count;
}

struct signature_cache *contents_signature_cache(struct contents *pool)
{
    return &pool->signature_cache;
}

static struct expanded_content **bucket_of(struct contents *pool, uint64_t hash)
{
    return &pool->buckets[hash & (pool->buckets_n - 1)];
}

static void add_to_bucket(struct contents *pool, struct expanded_content *x)
{
    struct expanded_content **bucket = bucket_of(pool, x->content.digest.hash);

    x->next = *bucket;
    *bucket = x;
}

static void grow_buckets(struct contents *pool)
{
    struct expanded_content **old = pool->buckets;
    size_t old_n = pool->buckets_n;

    pool->buckets_n = 2 * old_n;
    pool->buckets = mem_alloc(pool->buckets_n * sizeof(*pool->buckets));
    for (size_t i = 0; i < old_n; i++) {
        while (old[i]) {
            struct expanded_content *x = old[i];

            old[i] = x->next;
            add_to_bucket(pool, x);
        }
    }
    mem_free(old);
}

static void remove_from_pool(struct expanded_content *x)
{
    struct expanded_content **at = bucket_of(x->pool, x->content.digest.hash);

    while (*at != x)
        at = &(*at)->next;
    *at = x->next;
    x->pool->count--;
}

static struct content *find_shared(struct contents *shared, uint64_t hash, struct bytes record)
{
    struct expanded_content *x = *bucket_of(shared, hash);

    while (x &&
           (x->content.digest.hash != hash || !bytes_equal(content_record(&x->content), record)))
        x = x->next;
    return x ? &x->content : NULL;
}

struct content *content_find(struct contents *shared, struct bytes record)
{
    return shared ? find_shared(shared, hash64(record), record) : NULL;
}

/* ---- allocation ---- */

size_t content_storage_key(uint8_t *out, enum table_id table, struct bytes ns, struct bytes key)
{
    assert(ns.len > 0 && ns.len <= RECORD_NAMESPACE_MAX && key.len <= STATE_KEY_MAX);
    out[0] = (uint8_t)table;
    out[1] = (uint8_t)ns.len;
    memcpy(out + 2, ns.data, ns.len);
    if (key.len > 0)
        memcpy(out + 2 + ns.len, key.data, key.len);
    return 2 + ns.len + key.len;
}

uint64_t content_key_hash(enum table_id table, struct bytes ns, struct bytes key)
{
    uint8_t bytes[STORAGE_KEY_MAX];

    return hash64(bytes_of(bytes, content_storage_key(bytes, table, ns, key)));
}

/* Offset of the pointer to the decoded row. It follows the record, and only member rows have it. */
static size_t decoded_ptr_offset(size_t record_len)
{
    size_t end = offsetof(struct content, bytes) + record_len;

    return (end + alignof(void *) - 1) & ~(alignof(void *) - 1);
}

static size_t allocation_size(enum table_id table, size_t record_len)
{
    if (table == TABLE_ID_MEMBER)
        return decoded_ptr_offset(record_len) + sizeof(void *);
    return offsetof(struct content, bytes) + record_len;
}

static void init_content(struct content *c, const struct row *row)
{
    memcpy(c->bytes, row->record.data, row->record.len);
    c->digest.hash = row->hash;
    c->digest.key_hash = content_key_hash(row->table, row->ns, row->key);
    c->table = (uint8_t)row->table & 63u;
    c->tombstone = (row->flags & ROW_TOMBSTONE) != 0;
}

/* Returns the same range within a copy of the record. */
static struct bytes rebase_view(struct bytes view, const uint8_t *from, const uint8_t *to)
{
    if (view.len == 0)
        return bytes_of(NULL, 0);
    return bytes_of(to + (view.data - from), view.len);
}

void row_rebase(struct row *row, struct bytes to)
{
    row->ns = rebase_view(row->ns, row->record.data, to.data);
    row->key = rebase_view(row->key, row->record.data, to.data);
    row->value = rebase_view(row->value, row->record.data, to.data);
    row->record = to;
    row->content = NULL;
}

static struct content *new_expanded(struct contents *pool, const struct row *row)
{
    struct expanded_content *x = mem_alloc(offsetof(struct expanded_content, content) +
                                           allocation_size(row->table, row->record.len));
    struct content *c = &x->content;

    init_content(c, row);
    c->expanded = 1;
    x->pool = pool;
    x->references = 1;
    x->row = *row;
    row_rebase(&x->row, bytes_of(c->bytes, row->record.len));
    x->row.content = c;
    return c;
}

struct content *content_new_expanded(const struct row *row)
{
    return new_expanded(/* pool= */ NULL, row);
}

static struct content *new_shared(struct contents *pool, const struct row *row)
{
    struct content *c = new_expanded(pool, row);

    if (pool->count == pool->buckets_n)
        grow_buckets(pool);
    pool->count++;
    add_to_bucket(pool, as_expanded(c));
    return c;
}

/* Returns the offset of `part` in the record, or UINT8_MAX + 1 if the offset does not fit in a byte. */
static size_t offset_in(const struct row *row, struct bytes part)
{
    if (part.len == 0)
        return 0;
    size_t at = (size_t)(part.data - row->record.data);
    return at <= UINT8_MAX ? at : UINT8_MAX + 1;
}

/* Whether the lengths and offsets fit the compact form. This holds for nearly every record that Kith encodes. */
static bool is_compact(const struct row *row)
{
    return row->record.len <= UINT16_MAX && row->key.len <= UINT8_MAX &&
           offset_in(row, row->value) <= UINT8_MAX && offset_in(row, row->key) <= UINT8_MAX &&
           offset_in(row, row->ns) <= UINT8_MAX;
}

struct content *content_acquire(struct contents *shared, struct blocks *blocks,
                                const struct row *row)
{
    struct content *c = shared ? find_shared(shared, row->hash, row->record) : NULL;

    if (c)
        return content_reference(c);
    if (shared)
        return new_shared(shared, row);
    if (!is_compact(row))
        return content_new_expanded(row);
    c = blocks_alloc(blocks, allocation_size(row->table, row->record.len));
    init_content(c, row);
    c->references = 1;
    c->len = (uint16_t)row->record.len;
    c->value_at = (uint8_t)offset_in(row, row->value);
    c->value_len = (uint16_t)row->value.len;
    c->key_at = (uint8_t)offset_in(row, row->key);
    c->key_len = (uint8_t)row->key.len;
    c->ns_at = (uint8_t)offset_in(row, row->ns);
    c->ns_len = (uint8_t)row->ns.len;
    return c;
}

struct content *content_reference(struct content *c)
{
    if (c->expanded) {
        assert(as_expanded(c)->references < UINT32_MAX);
        as_expanded(c)->references++;
    } else {
        assert(c->references < UINT16_MAX); /* only one state and its readers hold references */
        c->references++;
    }
    return c;
}

uint32_t content_references(const struct content *c)
{
    return c->expanded ? as_expanded(c)->references : c->references;
}

static bool unref_and_test(struct content *c)
{
    return c->expanded ? --as_expanded(c)->references == 0 : --c->references == 0;
}

void content_release(struct content *c)
{
    if (!c || !unref_and_test(c))
        return;
    if (c->table == TABLE_ID_MEMBER)
        mem_free(content_decoded(c));
    if (!c->expanded) {
        blocks_release(c, allocation_size(content_table(c), content_record(c).len));
        return;
    }
    if (as_expanded(c)->pool)
        remove_from_pool(as_expanded(c));
    mem_free(as_expanded(c));
}

void *content_alloc_extra(const struct content *c, size_t size)
{
    if (c->expanded)
        return mem_alloc(size);
    return blocks_alloc_child(c, allocation_size(content_table(c), content_record(c).len), size);
}

void content_free_extra(const struct content *c, void *extra, size_t size)
{
    if (c->expanded)
        mem_free(extra);
    else
        blocks_release_child(c, allocation_size(content_table(c), content_record(c).len), extra,
                             size);
}

/* ---- reading ---- */

struct content *content_of(const struct row *row)
{
    assert(row->content);
    return row->content;
}

void content_read(struct content *c, struct row *ret)
{
    if (c->expanded) {
        *ret = as_expanded(c)->row;
        return;
    }
    *ret = (struct row){
        .table = content_table(c),
        .ns = content_ns(c),
        .key = content_key(c),
        .value = content_value(c),
        .hash = c->digest.hash,
        .record = content_record(c),
        .content = c,
    };
    record_view_parse(ret);
}

const struct row *content_row(struct content *c, struct arena *mem)
{
    if (c->expanded)
        return &as_expanded(c)->row;
    struct row *row = arena_alloc(mem, sizeof(*row));

    content_read(c, row);
    return row;
}

static void **decoded_ptr(const struct content *c)
{
    assert(c->table == TABLE_ID_MEMBER);
    return (void **)(void *)((uint8_t *)(uintptr_t)c + decoded_ptr_offset(content_record(c).len));
}

void *content_decoded(const struct content *c)
{
    return *decoded_ptr(c);
}

void content_set_decoded(struct content *c, void *decoded)
{
    assert(!content_decoded(c));
    *decoded_ptr(c) = decoded;
}
