#include "core/control/secrets/keyring.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

/* Limits the boxes visited between a retired key and a held one. Secrets are resealed to the newest key within
 * seconds, so only those set during a partition or restored from a backup need a chain. */
#define STEPS_MAX 1024u

static_assert(sizeof(struct keyring_box_id) == 65, "it is the key of a row as it lies in memory");

bool keyring_is_before(const struct sealing_key *a, const struct sealing_key *b)
{
    if (a->generation != b->generation)
        return a->generation < b->generation;
    return key32_compare(&a->public_key, &b->public_key) < 0;
}

struct bytes keyring_row_key(const struct keyring_box_id *id)
{
    return bytes_of(id, sizeof(*id));
}

/* Neither row type has lists, so the result does not point into the temporary arena. */
static bool decode_flat_row(void *ret, const struct wire_struct *type, struct bytes value)
{
    struct arena mem = {0};
    struct wire_error err;
    bool good = wire_decode(ret, type, value, &mem, &err) == 0;

    arena_deinit(&mem);
    return good;
}

static bool read_box(struct keyring_box *ret, const struct row *row)
{
    struct sealing_key_row decoded;

    if (row->key.len != sizeof(ret->id) ||
        !decode_flat_row(&decoded, &sealing_key_row_struct, row->value))
        return false;
    memcpy(&ret->id, row->key.data, sizeof(ret->id));
    ret->key = (struct sealing_key){decoded.generation, ret->id.key};
    ret->box = decoded.sealed_key;
    return true;
}

static bool walk_boxes(const struct state *s, enum keyring_holder holder, struct row *row,
                       struct keyring_box *ret)
{
    while (state_walk(s, TABLE_ID_SEALING_KEY, row)) {
        if (read_box(ret, row) && ret->id.holder == holder)
            return true;
    }
    return false;
}

bool keyring_walk(const struct state *s, struct row *row, struct keyring_box *ret)
{
    return walk_boxes(s, KEYRING_HOST, row, ret);
}

bool keyring_walk_issuers(const struct state *s, struct row *row, struct keyring_box *ret)
{
    return walk_boxes(s, KEYRING_ISSUER, row, ret);
}

bool keyring_is_held(const struct state *s, const struct key32 *key, const struct key32 *host)
{
    struct keyring_box_id id = {KEYRING_HOST, *key, *host};
    struct row row;

    return state_get_into(s, TABLE_ID_SEALING_KEY, keyring_row_key(&id), &row);
}

/* `ret` may alias `with`. */
static bool open_box(struct curve_pair *ret, const struct keyring_box *b,
                     const struct curve_pair *with)
{
    struct key32 secret;

    if (!sealed_key_open(&secret, b->box, with))
        return false;
    keys_curve_pair_from_secret(ret, &secret);
    keys_wipe(&secret, sizeof(secret));
    return keys_equal(&ret->public_key, &b->id.key);
}

struct search {
    const struct state *state;
    const struct curve_pair *own;
    uint32_t steps;
};

static bool open_own(struct curve_pair *ret, const struct search *s, const struct key32 *key)
{
    struct keyring_box_id id = {KEYRING_HOST, *key, s->own->public_key};
    struct keyring_box b;
    struct row row;

    return state_get_into(s->state, TABLE_ID_SEALING_KEY, keyring_row_key(&id), &row) &&
           read_box(&b, &row) && open_box(ret, &b, s->own);
}

static bool open_retired(struct curve_pair *ret, struct search *s, const struct key32 *key)
{
    struct keyring_box_id id = {.holder = KEYRING_LATER_KEY, .key = *key};
    struct bytes prefix = bytes_of(&id, offsetof(struct keyring_box_id, recipient));
    const struct row *row = state_first(s->state, TABLE_ID_SEALING_KEY, prefix);

    for (; row && s->steps < STEPS_MAX; row = state_next(s->state, row, prefix)) {
        struct keyring_box b;

        s->steps++;
        if (read_box(&b, row) &&
            (open_own(ret, s, &b.id.recipient) || open_retired(ret, s, &b.id.recipient)) &&
            open_box(ret, &b, ret))
            return true;
    }
    return false;
}

bool keyring_open(struct curve_pair *ret, const struct state *s, const struct curve_pair *own,
                  const struct key32 *key)
{
    struct search search = {.state = s, .own = own};

    return open_own(ret, &search, key) || open_retired(ret, &search, key);
}

bool keyring_open_retired(struct curve_pair *ret, const struct state *s,
                          const struct curve_pair *own, const struct key32 *key)
{
    return open_retired(ret, &(struct search){.state = s, .own = own}, key);
}

bool keyring_read_secret(struct secret_row *ret, const struct state *s, struct bytes name)
{
    struct row row;

    return state_get_into(s, TABLE_ID_SECRET, name, &row) &&
           decode_flat_row(ret, &secret_row_struct, row.value);
}

bool keyring_open_value_key(struct key32 *ret, const struct state *s, const struct curve_pair *own,
                            const struct secret_row *secret)
{
    struct curve_pair pair;
    bool opens =
        keyring_open(&pair, s, own, &secret->sealed_to) && sealed_key_open(ret, secret->key, &pair);

    keys_wipe(&pair, sizeof(pair));
    return opens;
}
