#include "core/state/revoked_keys.h"

#define KEY_PREFIX "revoked/"

struct revoked_keys revoked_keys_load(const struct state *s, struct arena *mem)
{
    struct wire_error err;
    uint32_t capacity = 0, n = 0;

    for (struct row row = {0}; state_walk(s, TABLE_ID_ROTATION, &row);)
        capacity += bytes_starts(row.key, bytes_str(KEY_PREFIX));
    if (!capacity)
        return (struct revoked_keys){0};
    struct revocation_row *items = arena_array(mem, capacity, sizeof(*items));

    for (struct row row = {0}; state_walk(s, TABLE_ID_ROTATION, &row);) {
        if (bytes_starts(row.key, bytes_str(KEY_PREFIX)) &&
            revocation_row_decode(&items[n], arena_bytes(mem, row.value), mem, &err) == 0)
            n++;
    }
    return (struct revoked_keys){items, n};
}

int revoked_keys_add(struct state *s, const struct ulid *unique, const struct revocation_row *row)
{
    struct buf key = {0}, value = {0};

    buf_str(&key, KEY_PREFIX);
    buf_append(&key, unique->b, sizeof(unique->b));
    revocation_row_encode(&value, row);
    int r = state_put(s, TABLE_ID_ROTATION, buf_bytes(&key), buf_bytes(&value), /* major= */ 0,
                      /* expires_ms= */ 0);

    buf_deinit(&key);
    buf_deinit(&value);
    return r;
}

struct grant revoked_keys_read_grant(struct bytes certificate, struct arena *mem)
{
    struct certificate decoded;
    struct wire_error err;
    struct grant grant;

    if (certificate_decode(&decoded, certificate, mem, &err) != 0 ||
        grant_decode(&grant, decoded.grant.body, mem, &err) != 0)
        return (struct grant){0};
    return grant;
}

bool revoked_keys_cover_grant(struct revoked_keys r, const struct grant *grant, int64_t used_ms)
{
    for (uint32_t i = 0; i < r.count && !grant->single_key; i++) {
        const struct revocation_row *row = &r.items[i];

        if (used_ms > row->revoked_ms &&
            (grant->issued_ms <= row->revoked_ms || ulid_equal(&grant->id, &row->grant)))
            return true;
    }
    return false;
}

bool revoked_keys_cover_key(struct revoked_keys r, const struct ulid *id)
{
    for (uint32_t i = 0; i < r.count; i++) {
        if (ulid_equal(&r.items[i].key, id))
            return true;
    }
    return false;
}

bool revoked_keys_cover_person(struct revoked_keys r, const struct token_creator *creator)
{
    for (uint32_t i = 0; i < r.count && creator->person.len && ulid_is_zero(&creator->key); i++) {
        if (bytes_equal(r.items[i].person, creator->person) &&
            creator->at_ms <= r.items[i].revoked_ms)
            return true;
    }
    return false;
}
