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
#define SEALED_VALUE_MAX  32768u  /* a key with its chain of certificates fits */
#define SEALED_BUNDLE_MAX 196608u /* the environment, arguments and secret files of a service */

/* False: `to` is no usable public key. `own` is any secret that only the sender has. */
bool sealed_key(uint8_t ret[SEALED_KEY_BYTES], const struct key32 *key, const struct key32 *to,
                const struct key32 *own);
/* False: it is sealed to somebody else, or damaged. */
bool sealed_key_open(struct key32 *ret, struct bytes box, const struct curve_pair *with);

/* The value has SEALED_BUNDLE_MAX bytes at most; the key is fresh. The result lies in mem. */
struct bytes sealed_value(struct bytes name, struct bytes value, const struct key32 *key,
                          struct arena *mem);
/* False: it has another key or name, or is damaged. *ret lies in mem, and is the caller's to wipe. */
bool sealed_value_open(struct bytes *ret, struct bytes name, struct bytes sealed,
                       const struct key32 *key, struct arena *mem);

#endif
