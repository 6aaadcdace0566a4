#include "api/http/session.h"

#include "api/http/target.h"
#include "core/pki/keys.h"
#include "lib/base/ascii.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define CONTEXT "kith session"

void session_format_name(char ret[SESSION_NAME_SIZE], const struct ulid *self)
{
    snprintf(ret, SESSION_NAME_SIZE, "kith-%s", ulid_text(self).s);
}

static bool equal_constant_time(struct bytes a, struct bytes b)
{
    unsigned differ = 0;

    if (a.len != b.len)
        return false;
    for (size_t i = 0; i < a.len; i++)
        differ |= a.data[i] ^ b.data[i];
    return !differ;
}

static void print_hex(struct buf *out, const struct key32 *key)
{
    ascii_print_hex(out, bytes_of(key->b, sizeof(key->b)));
}

/* The format is "SECONDS.MAC". */
void session_write_cookie(struct buf *out, struct bytes token, kith_time until_us)
{
    size_t at = out->len;
    struct key32 mac;

    buf_printf(out, "%" PRId64, until_us / KITH_SEC);
    keys_mac(&mac, token, CONTEXT, bytes_of(out->data + at, out->len - at));
    buf_byte(out, '.');
    print_hex(out, &mac);
}

bool session_is_valid(struct bytes value, struct bytes token, kith_time now_us)
{
    const uint8_t *dot = value.len ? memchr(value.data, '.', value.len) : NULL;
    struct buf expected = {0};
    uint64_t until_s;

    if (!dot || !token.len ||
        read_number(bytes_of(value.data, (size_t)(dot - value.data)), &until_s) != 0 ||
        until_s > INT64_MAX / KITH_SEC || (kith_time)until_s * KITH_SEC <= now_us)
        return false;
    session_write_cookie(&expected, token, (kith_time)until_s * KITH_SEC);
    bool same = equal_constant_time(buf_bytes(&expected), value);

    buf_deinit(&expected);
    return same;
}

void session_write_key(struct buf *out, struct bytes value, struct bytes token)
{
    struct key32 mac;

    keys_mac(&mac, token, CONTEXT " key", value);
    print_hex(out, &mac);
}

bool session_has_key(struct bytes value, struct bytes key, struct bytes token)
{
    struct buf expected = {0};

    session_write_key(&expected, value, token);
    bool same = equal_constant_time(buf_bytes(&expected), key);

    buf_deinit(&expected);
    return same;
}

/* ---- cookies for API tokens: "HASH-SECONDS.MAC" ---- */

#define HASH_TEXT_LEN (2 * sizeof(struct key32))

static struct key32 derive_mac_key(struct bytes hash_text, struct bytes token)
{
    struct key32 key;

    keys_mac(&key, token, CONTEXT " of a holder", hash_text);
    return key;
}

void session_write_api_cookie(struct buf *out, const struct key32 *token_hash, struct bytes token,
                              kith_time until_us)
{
    size_t at = out->len;

    print_hex(out, token_hash);
    struct key32 key = derive_mac_key(bytes_of(out->data + at, HASH_TEXT_LEN), token);

    buf_byte(out, '-');
    session_write_cookie(out, bytes_of(key.b, sizeof(key.b)), until_us);
}

bool session_verify_api_cookie(struct key32 *ret, struct bytes value, struct bytes token,
                               kith_time now_us)
{
    if (value.len <= HASH_TEXT_LEN || value.data[HASH_TEXT_LEN] != '-')
        return false;
    struct key32 key = derive_mac_key(bytes_of(value.data, HASH_TEXT_LEN), token);

    if (!session_is_valid(bytes_of(value.data + HASH_TEXT_LEN + 1, value.len - HASH_TEXT_LEN - 1),
                          bytes_of(key.b, sizeof(key.b)), now_us))
        return false;
    return ascii_read_hex(bytes_of(value.data, HASH_TEXT_LEN), ret->b, sizeof(ret->b));
}
