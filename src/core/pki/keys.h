#ifndef KITH_TRUST_KEYS_H
#define KITH_TRUST_KEYS_H
/*
 * Keys as values. An identity is an Ed25519 pair (RFC 8032), made from a 32-byte seed. The X25519 pair that CURVE needs
 * is derived from it by the birational map of RFC 7748, so one seed authenticates both certificates and connections.
 *
 * Nothing here generates random bytes or reads a file; the caller passes in the seeds.
 */
#include "core/wire/codec.h"

#define KEYS_SECRET_BYTES    64
#define KEYS_SIGNATURE_BYTES 64

struct sign_pair {
    struct key32 public_key;
    uint8_t secret[KEYS_SECRET_BYTES]; /* as libsodium keeps it: seed, then public key */
};

struct curve_pair {
    struct key32 public_key;
    struct key32 secret;
};

enum { KEYS_BAD = 1 };

/* Initializes libsodium, which selects the fastest code for the CPU. Call it before any other function here, and
 * before starting threads. Repeated calls are harmless. */
void keys_init(void);

void keys_make_sign_pair(struct sign_pair *ret, const struct key32 *seed);

/* The CURVE pair of an identity. */
void keys_make_curve_pair(struct curve_pair *ret, const struct sign_pair *pair);

/* Derives a CURVE pair that belongs to no identity, such as the ring key that all members share, from 32 random
 * bytes. */
void keys_curve_pair_from_secret(struct curve_pair *ret, const struct key32 *secret);

/* Converts an Ed25519 public key to its CURVE public key. Returns KEYS_BAD with *ret zeroed if the key is not on the
 * curve, or has small order. */
int keys_curve_public(struct key32 *ret, const struct key32 *sign_public);

/* Signs context and body. The context ("kith grant") provides domain separation: a signature for one kind of
 * statement is never valid for another. */
void keys_sign(uint8_t ret[KEYS_SIGNATURE_BYTES], const char *context, struct bytes body,
               const struct sign_pair *pair);
bool keys_verify(struct bytes signature, const char *context, struct bytes body,
                 const struct key32 *public_key);

/* Variants without a context, for external formats. Use them only with a key that signs nothing else. */
void keys_sign_plain(uint8_t ret[KEYS_SIGNATURE_BYTES], struct bytes body,
                     const struct sign_pair *pair);
bool keys_verify_plain(struct bytes signature, struct bytes body, const struct key32 *public_key);

/* A MAC (keyed BLAKE2b) of context and body. The secret may have any length. */
void keys_mac(struct key32 *ret, struct bytes secret, const char *context, struct bytes body);

/* Compares in constant time. */
bool keys_equal(const struct key32 *a, const struct key32 *b);

/* Zeroes a secret in a way that the compiler cannot optimize away. The size may be 0. */
void keys_wipe(void *p, size_t size);

#endif
