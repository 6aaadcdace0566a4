#include "core/control/common/image_rows.h"

#include "core/state/hash.h"

#include <stdlib.h>
#include <string.h>

#define KEY_BYTES (2 * sizeof(struct ulid))

static struct bytes make_key(uint8_t key[KEY_BYTES], const struct ulid *node,
                             struct bytes reference)
{
    const uint64_t hashes[] = {hash64(reference), hash64_pair(reference, reference)};

    memcpy(key, node->b, sizeof(node->b));
    for (size_t k = 0; k < sizeof(hashes); k++)
        key[sizeof(node->b) + k] = (uint8_t)(hashes[k / 8] >> (k % 8 * 8));
    return bytes_of(key, KEY_BYTES);
}

static bool read_row(const struct turn *t, const struct ulid *node, struct bytes reference,
                     struct image_row *ret, struct arena *mem)
{
    uint8_t key[KEY_BYTES];
    struct wire_error err;
    struct row row;

    return state_get_into(t->state, TABLE_ID_IMAGE, make_key(key, node, reference), &row) &&
           image_row_decode(ret, arena_bytes(mem, row.value), mem, &err) == 0 &&
           bytes_equal(ret->reference, reference);
}

bool image_rows_has(const struct state *state, const struct ulid *node, struct bytes reference)
{
    uint8_t key[KEY_BYTES];
    struct row row;

    return state_get_into(state, TABLE_ID_IMAGE, make_key(key, node, reference), &row);
}

bool image_rows_find(const struct catalog *c, const struct turn *t, struct bytes reference,
                     struct image_row *ret, struct arena *mem)
{
    const struct members *members = c->members;

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (read_row(t, &m->id, reference, ret, mem))
            return true;
    }
    return false;
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, KEY_BYTES);
}

/* Deletes this host's rows whose keys are not in `kept`, which is sorted. */
static void delete_unlisted_rows(struct context *c, struct turn *t, const uint8_t *kept,
                                 size_t count)
{
    struct bytes self = ulid_bytes(&c->self);
    struct buf stale_keys = {0};

    for (const struct row *row = state_first(t->state, TABLE_ID_IMAGE, self); row;
         row = state_next(t->state, row, self)) {
        if (!bsearch(row->key.data, kept, count, KEY_BYTES, compare_keys))
            buf_append(&stale_keys, row->key.data, KEY_BYTES);
    }
    for (size_t at = 0; at < stale_keys.len; at += KEY_BYTES)
        (void)context_delete(c, t, TABLE_ID_IMAGE, bytes_of(stale_keys.data + at, KEY_BYTES),
                             /* major= */ 0);
    buf_deinit(&stale_keys);
}

void image_rows_write(struct context *c, struct turn *t, const struct image_inventory *inventory)
{
    struct arena mem = {0};
    struct buf value = {0};
    uint8_t *keys = arena_array(&mem, inventory->images_n + 1, KEY_BYTES);

    for (uint32_t k = 0; k < inventory->images_n; k++) {
        struct image_row image = inventory->images[k];
        struct bytes key = make_key(keys + k * KEY_BYTES, &c->self, image.reference);

        do { /* Drop volumes until the row fits; they are only used for a warning. */
            buf_reset(&value);
            image_row_encode(&value, &image);
            image.volumes_n /= 2;
        } while (value.len > STATE_VALUE_MAX / 2);
        (void)context_put(c, t, TABLE_ID_IMAGE, key, buf_bytes(&value), /* major= */ 0);
    }
    qsort(keys, inventory->images_n, KEY_BYTES, compare_keys);
    delete_unlisted_rows(c, t, keys, inventory->images_n);
    buf_deinit(&value);
    arena_deinit(&mem);
}
