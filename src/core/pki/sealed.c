#include "core/pki/sealed.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

#define BLOCK_BYTES 128u
#define TAG_BYTES   crypto_aead_chacha20poly1305_ietf_ABYTES

static_assert(SEALED_KEY_BYTES == crypto_box_SEALBYTES + sizeof(struct key32), "");

/* A zero nonce is safe, because each key encrypts only one value, once. */
static const uint8_t no_nonce[crypto_aead_chacha20poly1305_ietf_NPUBBYTES];

bool sealed_key_make(uint8_t ret[SEALED_KEY_BYTES], const struct key32 *key, const struct key32 *to,
                     const struct key32 *own)
{
    struct key32 secrets[] = {*own, *key}, seed;
    struct curve_pair ephemeral;
    uint8_t nonce[crypto_box_NONCEBYTES];

    keys_mac(&seed, bytes_of(secrets, sizeof(secrets)), "kith box", bytes_of(to->b, sizeof(to->b)));
    keys_curve_pair_from_secret(&ephemeral, &seed);
    const struct key32 both[] = {ephemeral.public_key, *to};

    crypto_generichash(nonce, sizeof(nonce), (const uint8_t *)both, sizeof(both), /* key= */ NULL,
                       0);
    memcpy(ret, ephemeral.public_key.b, sizeof(ephemeral.public_key.b));
    int r = crypto_box_easy(ret + sizeof(ephemeral.public_key.b), key->b, sizeof(key->b), nonce,
                            to->b, ephemeral.secret.b);

    keys_wipe(secrets, sizeof(secrets));
    keys_wipe(&seed, sizeof(seed));
    keys_wipe(&ephemeral, sizeof(ephemeral));
    return r == 0;
}

bool sealed_key_open(struct key32 *ret, struct bytes sealed, const struct curve_pair *recipient)
{
    return sealed.len == SEALED_KEY_BYTES &&
           crypto_box_seal_open(ret->b, sealed.data, sealed.len, recipient->public_key.b,
                                recipient->secret.b) == 0;
}

struct bytes sealed_value_make(struct bytes name, struct bytes value, const struct key32 *key,
                               struct arena *mem)
{
    size_t capacity = value.len + BLOCK_BYTES, len;
    uint8_t *text = arena_alloc(mem, capacity + TAG_BYTES);

    assert(value.len <= SEALED_BUNDLE_MAX);
    if (value.len)
        memcpy(text, value.data, value.len);
    int r = sodium_pad(&len, text, value.len, BLOCK_BYTES, capacity);

    assert(r == 0);
    crypto_aead_chacha20poly1305_ietf_encrypt(text, /* clen_p= */ NULL, text, len, name.data,
                                              name.len, /* nsec= */ NULL, no_nonce, key->b);
    return bytes_of(text, len + TAG_BYTES);
}

bool sealed_value_open(struct bytes *ret, struct bytes name, struct bytes sealed,
                       const struct key32 *key, struct arena *mem)
{
    size_t len;

    if (sealed.len <= TAG_BYTES)
        return false;
    uint8_t *text = arena_alloc(mem, sealed.len);

    if (crypto_aead_chacha20poly1305_ietf_decrypt(text, /* mlen_p= */ NULL, /* nsec= */ NULL,
                                                  sealed.data, sealed.len, name.data, name.len,
                                                  no_nonce, key->b) != 0 ||
        sodium_unpad(&len, text, sealed.len - TAG_BYTES, BLOCK_BYTES) != 0 ||
        len > SEALED_BUNDLE_MAX)
        return false;
    *ret = bytes_of(text, len);
    return true;
}
