#include "core/pki/signed_note.h"

#include "lib/base/base64.h"

#include <sodium.h>
#include <string.h>

#define ED25519  0x01
#define ID_BYTES 4
#define DASH     "\xe2\x80\x94 "

/* ---- keys ---- */

static void key_id(uint8_t ret[ID_BYTES], struct bytes name, const struct key32 *key)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    struct buf text = {0};

    buf_printf(&text, BYTES_FMT "\n%c", BYTES_ARG(name), ED25519);
    buf_append(&text, key->b, sizeof(key->b));
    crypto_hash_sha256(hash, text.data, text.len);
    memcpy(ret, hash, ID_BYTES);
    buf_deinit(&text);
}

void signed_note_print_key(struct buf *out, struct bytes name, const struct key32 *key)
{
    uint8_t id[ID_BYTES], typed[1 + sizeof(key->b)] = {ED25519};

    key_id(id, name, key);
    memcpy(typed + 1, key->b, sizeof(key->b));
    buf_printf(out, BYTES_FMT "+%02x%02x%02x%02x+", BYTES_ARG(name), id[0], id[1], id[2], id[3]);
    base64_print(out, bytes_of(typed, sizeof(typed)), BASE64_STANDARD);
}

bool signed_note_read_key(struct key32 *ret, struct bytes text, struct bytes name)
{
    size_t before = name.len + 2 * (size_t)ID_BYTES + 2;
    uint8_t typed[1 + sizeof(ret->b)];
    struct buf reprinted = {0};

    if (text.len <= before ||
        !base64_read_exact(typed, sizeof(typed), bytes_of(text.data + before, text.len - before),
                           BASE64_STANDARD))
        return false;
    memcpy(ret->b, typed + 1, sizeof(ret->b));
    signed_note_print_key(&reprinted, name, ret);
    bool same = bytes_equal(buf_bytes(&reprinted), text);

    buf_deinit(&reprinted);
    return same;
}

/* ---- notes ---- */

void signed_note_write(struct buf *out, struct bytes text, struct bytes name,
                       const struct sign_pair *pair)
{
    uint8_t signature[ID_BYTES + KEYS_SIGNATURE_BYTES];

    key_id(signature, name, &pair->public_key);
    keys_sign_plain(signature + ID_BYTES, text, pair);
    buf_printf(out, BYTES_FMT "\n" DASH BYTES_FMT " ", BYTES_ARG(text), BYTES_ARG(name));
    base64_print(out, bytes_of(signature, sizeof(signature)), BASE64_STANDARD);
    buf_byte(out, '\n');
}

/* The length of the note's text, including its final newline. 0 if no empty line follows it. */
static size_t text_len(struct bytes note)
{
    for (size_t i = 1; i < note.len; i++) {
        if (note.data[i - 1] == '\n' && note.data[i] == '\n')
            return i;
    }
    return 0;
}

bool signed_note_next(struct bytes *rest, struct bytes *ret)
{
    size_t len = text_len(*rest);
    const uint8_t *end = len ? memchr(rest->data + len + 1, '\n', rest->len - len - 1) : NULL;

    if (!end)
        return false;
    *ret = bytes_of(rest->data, (size_t)(end + 1 - rest->data));
    *rest = bytes_of(end + 1, rest->len - ret->len);
    return true;
}

bool signed_note_verify(struct bytes note, struct bytes name, const struct key32 *key)
{
    uint8_t id[ID_BYTES], signature[ID_BYTES + KEYS_SIGNATURE_BYTES];
    size_t len = text_len(note);
    struct buf begin = {0};

    if (!len || note.data[note.len - 1] != '\n')
        return false;
    buf_printf(&begin, "\n" DASH BYTES_FMT " ", BYTES_ARG(name));
    size_t at = len + begin.len;
    bool read = bytes_starts(bytes_of(note.data + len, note.len - len), buf_bytes(&begin)) &&
                base64_read_exact(signature, sizeof(signature),
                                  bytes_of(note.data + at, note.len - at - 1), BASE64_STANDARD);

    buf_deinit(&begin);
    key_id(id, name, key);
    return read && memcmp(id, signature, ID_BYTES) == 0 &&
           keys_verify_plain(bytes_of(signature + ID_BYTES, KEYS_SIGNATURE_BYTES),
                             bytes_of(note.data, len), key);
}
