#ifndef KITH_TRUST_SEALED_H
#define KITH_TRUST_SEALED_H
/*
 * Encrypts data so that only the holder of a key can read it.
 *
 * Keys travel in libsodium's sealed boxes (X25519, XSalsa20-Poly1305), which crypto_box_seal_open() opens. Nothing here
 * generates random bytes: a box's one-time key is derived from a secret of the sender, the recipient and the content.
 *
 * A value is encrypted (ChaCha20-Poly1305, RFC 8439) with a key that is used for nothing else. Its name is
 * authenticated with it, so that it cannot be passed off under another name, and it is padded, so that the length of a
 * password does not show.
 */
#include "core/pki/keys.h"

#define SEALED_KEY_BYTES  80
#define SEALED_VALUE_MAX  32768u  /* enough for a key with its certificate chain */
#define SEALED_BUNDLE_MAX 196608u /* the environment, arguments and secret files of a service */

/* Seals `key` to the public key `to`, and returns false if `to` is invalid. `own` is any secret that only the sender
 * has. */
bool sealed_key_make(uint8_t ret[SEALED_KEY_BYTES], const struct key32 *key, const struct key32 *to,
                     const struct key32 *own);
/* Returns false if the data is sealed to another key, or is corrupt. */
bool sealed_key_open(struct key32 *ret, struct bytes sealed, const struct curve_pair *recipient);

/* Encrypts a value of at most SEALED_BUNDLE_MAX bytes. The key must never have been used. The result is allocated in
 * `mem`. */
struct bytes sealed_value_make(struct bytes name, struct bytes value, const struct key32 *key,
                               struct arena *mem);
/* Returns false for a wrong key or name, or corrupt data. *ret is allocated in `mem`, and the caller must wipe it. */
bool sealed_value_open(struct bytes *ret, struct bytes name, struct bytes sealed,
                       const struct key32 *key, struct arena *mem);

#endif
