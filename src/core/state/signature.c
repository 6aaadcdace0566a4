#include "core/state/signature.h"

#include "core/wire/gen/state.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

#define CONTEXT    "kith rows"
#define TIME_BYTES 8u
#define STEP_BYTES (1u + SIGNATURE_HASH_BYTES)
#define HEAD_BYTES 3u /* field header: field id, MessagePack "bin 8", length */
#define BIN_8      0xc4u
#define FIXMAP_MIN 0x80u
#define FIXMAP_MAX 0x8fu

enum { FIELD_SIGNATURE = 15, FIELD_PATH = 16 }; /* of struct record in proto/state.toml */
enum side { LEFT, RIGHT };

static_assert(SIGNATURE_SECRET_BYTES == crypto_sign_ed25519_SECRETKEYBYTES, "");
static_assert(RECORD_SIGNATURE_MAX == crypto_sign_ed25519_BYTES, "");
static_assert(RECORD_PATH_MAX == TIME_BYTES + SIGNATURE_LEVELS_MAX * STEP_BYTES, "");

struct hash {
    uint8_t b[SIGNATURE_HASH_BYTES];
};

struct statement {
    char context[sizeof(CONTEXT)];
    uint8_t time[TIME_BYTES];
    struct hash root;
};

static struct hash hash_of(const void *data, size_t len)
{
    struct hash h;

    crypto_generichash(h.b, sizeof(h.b), data, len, /* key= */ NULL, 0);
    return h;
}

/* *last caches the previously computed node (zeroed at first), and is updated. */
static struct hash hash_parent(const uint8_t *left, const uint8_t *right,
                               struct signature_node *last)
{
    uint8_t both[1 + 2 * SIGNATURE_HASH_BYTES] = {1};
    struct hash h;

    memcpy(both + 1, left, SIGNATURE_HASH_BYTES);
    memcpy(both + 1 + SIGNATURE_HASH_BYTES, right, SIGNATURE_HASH_BYTES);
    if (memcmp(both, last->children, sizeof(both)) != 0) {
        memcpy(last->children, both, sizeof(both));
        memcpy(last->hash, hash_of(both, sizeof(both)).b, sizeof(last->hash));
    }
    memcpy(h.b, last->hash, sizeof(h.b));
    return h;
}

/* ---- signing ---- */

/* Appends the upper levels of the Merkle tree after its `n` leaves. Returns the root. */
static const struct hash *build_tree(struct hash *level, size_t n)
{
    struct signature_node last = {0};

    for (; n > 1; level += n, n = (n + 1) / 2) {
        for (size_t i = 0; i < n; i += 2)
            level[n + i / 2] =
                i + 1 < n ? hash_parent(level[i].b, level[i + 1].b, &last) : level[i];
    }
    return level;
}

static uint8_t *put_bytes(uint8_t *at, const void *data, size_t len)
{
    memcpy(at, data, len);
    return at + len;
}

static uint8_t *put_path(uint8_t *at, const struct hash *level, size_t n, size_t leaf)
{
    for (size_t i = leaf; n > 1; level += n, n = (n + 1) / 2, i /= 2) {
        if ((i ^ 1) >= n)
            continue;
        *at++ = i & 1 ? LEFT : RIGHT;
        at = put_bytes(at, level[i ^ 1].b, SIGNATURE_HASH_BYTES);
    }
    return at;
}

static uint8_t *put_field_header(uint8_t *at, uint8_t field, size_t len)
{
    return put_bytes(at, (uint8_t[]){field, BIN_8, (uint8_t)len}, HEAD_BYTES);
}

/* Copies the record with space for the signature and path fields, and adds both to the count in its map header. */
static uint8_t *copy_for_signing(struct bytes record, struct arena *mem)
{
    uint8_t *copy = arena_alloc(mem, record.len + RECORD_SIGNATURE_MAX + RECORD_PATH_MAX +
                                         HEAD_BYTES + HEAD_BYTES);

    assert(record.data[0] >= FIXMAP_MIN && record.data[0] + 2u <= FIXMAP_MAX);
    memcpy(copy, record.data, record.len);
    copy[0] += 2;
    return copy;
}

void signature_make(struct bytes *records, size_t n, int64_t signed_ms,
                    const uint8_t secret[SIGNATURE_SECRET_BYTES], struct arena *mem)
{
    struct hash *tree = arena_array(mem, 2 * n + SIGNATURE_LEVELS_MAX, sizeof(*tree));
    uint8_t **copies = arena_array(mem, n, sizeof(*copies));
    struct statement statement = {.context = CONTEXT};
    uint8_t signature[RECORD_SIGNATURE_MAX];

    assert(n > 0 && n <= SIGNATURE_RECORDS_MAX);
    for (size_t i = 0; i < n; i++) {
        copies[i] = copy_for_signing(records[i], mem);
        tree[i] = hash_of(copies[i], records[i].len);
    }
    statement.root = *build_tree(tree, n);
    for (unsigned i = 0; i < TIME_BYTES; i++)
        statement.time[i] = (uint8_t)((uint64_t)signed_ms >> 8 * (TIME_BYTES - 1 - i));
    int r = crypto_sign_ed25519_detached(signature, NULL, (const uint8_t *)&statement,
                                         sizeof(statement), secret);
    assert(r == 0);

    for (size_t i = 0; i < n; i++) {
        uint8_t *at =
            put_field_header(copies[i] + records[i].len, FIELD_SIGNATURE, sizeof(signature));
        uint8_t *head = put_bytes(at, signature, sizeof(signature)), *path = head + HEAD_BYTES;
        uint8_t *end = put_path(put_bytes(path, statement.time, TIME_BYTES), tree, n, i);

        (void)put_field_header(head, FIELD_PATH, (size_t)(end - path));
        records[i] = bytes_of(copies[i], (size_t)(end - copies[i]));
    }
}

/* ---- verification ---- */

static bool has_field_header(struct bytes value, uint8_t field)
{
    return memcmp(value.data - HEAD_BYTES, (uint8_t[]){field, BIN_8, (uint8_t)value.len},
                  HEAD_BYTES) == 0;
}

/* Whether signature and path are the last two fields, encoded exactly as signature_make() encodes them. */
static bool is_canonical(struct bytes record, const struct record *r)
{
    return r->signature.len == RECORD_SIGNATURE_MAX && r->path.len >= TIME_BYTES &&
           (r->path.len - TIME_BYTES) % STEP_BYTES == 0 &&
           r->path.data + r->path.len == record.data + record.len &&
           r->signature.data + r->signature.len + HEAD_BYTES == r->path.data &&
           has_field_header(r->signature, FIELD_SIGNATURE) && has_field_header(r->path, FIELD_PATH);
}

/* Replaces the leaf hash *h with the root hash. Returns false if a step of the path has an invalid side. */
static bool compute_root(struct hash *h, struct bytes path, struct signature_node *last)
{
    for (size_t at = TIME_BYTES; at < path.len; at += STEP_BYTES, last++) {
        const uint8_t *sibling = path.data + at + 1;

        if (path.data[at] > RIGHT)
            return false;
        *h = path.data[at] == LEFT ? hash_parent(sibling, h->b, last)
                                   : hash_parent(h->b, sibling, last);
    }
    return true;
}

static bool verify_cached(const struct statement *statement, const uint8_t *signature,
                          const struct key32 *key, struct signature_cache *cache)
{
    uint8_t all[sizeof(*statement) + RECORD_SIGNATURE_MAX + sizeof(key->b)];

    (void)put_bytes(
        put_bytes(put_bytes(all, statement, sizeof(*statement)), signature, RECORD_SIGNATURE_MAX),
        key->b, sizeof(key->b));
    struct hash h = hash_of(all, sizeof(all));
    uint8_t *slot = cache->verified[((size_t)h.b[0] << 8 | h.b[1]) % SIGNATURE_CACHE_SLOTS];

    if (memcmp(slot, h.b, sizeof(h.b)) == 0)
        return true;
    cache->checks++;
    if (crypto_sign_ed25519_verify_detached(signature, all, sizeof(*statement), key->b) != 0)
        return false;
    memcpy(slot, h.b, sizeof(h.b));
    return true;
}

int signature_check(struct bytes record, const struct key32 *key, struct signature_cache *cache,
                    struct arena *mem, int64_t *ret_signed_ms)
{
    struct statement statement = {.context = CONTEXT};
    struct wire_error err;
    struct record r;
    uint64_t signed_ms = 0;

    if (record_decode(&r, record, mem, &err) != 0)
        return SIGNATURE_WRONG;
    if (r.signature.len == 0)
        return SIGNATURE_NONE;
    if (!is_canonical(record, &r))
        return SIGNATURE_WRONG;
    statement.root = hash_of(record.data, (size_t)(r.signature.data - record.data) - HEAD_BYTES);
    memcpy(statement.time, r.path.data, TIME_BYTES);
    if (!compute_root(&statement.root, r.path, cache->last) ||
        !verify_cached(&statement, r.signature.data, key, cache))
        return SIGNATURE_WRONG;
    for (unsigned i = 0; i < TIME_BYTES; i++)
        signed_ms = signed_ms << 8 | statement.time[i];
    *ret_signed_ms = (int64_t)signed_ms;
    return 0;
}

bool signature_is_present(struct bytes record, struct arena *mem)
{
    struct wire_error err;
    struct record r;

    return record_decode(&r, record, mem, &err) == 0 && r.signature.len > 0;
}
