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

/* Before the first use of any of this, and before there are threads: libsodium looks at the processor and takes the
 * fastest code for it. Again is fine. */
void keys_init(void);

void keys_sign_pair(struct sign_pair *ret, const struct key32 *seed);

/* The CURVE pair of an identity. */
void keys_curve_pair(struct curve_pair *ret, const struct sign_pair *pair);

/* A CURVE pair that belongs to no identity, such as the ring's, from 32 random bytes. */
void keys_curve_pair_from_secret(struct curve_pair *ret, const struct key32 *secret);

/* The CURVE public key of the acceptor of an Ed25519 key. KEYS_BAD: that is no point of the curve, or
 * one of the few of small order; *ret is zeroed. */
int keys_curve_public(struct key32 *ret, const struct key32 *sign_public);

/* Signs context and body. The context names what kind of statement it is ("kith grant"), so that a
 * signature under one kind never passes for another. */
void keys_sign(uint8_t ret[KEYS_SIGNATURE_BYTES], const char *context, struct bytes body,
               const struct sign_pair *pair);
bool keys_verify(struct bytes signature, const char *context, struct bytes body,
                 const struct key32 *public_key);

/* The same without a context, as the formats of others have it: for a key that signs nothing else. */
void keys_sign_plain(uint8_t ret[KEYS_SIGNATURE_BYTES], struct bytes body,
                     const struct sign_pair *pair);
bool keys_verify_plain(struct bytes signature, struct bytes body, const struct key32 *public_key);

/* A keyed hash of context and body (BLAKE2b): only whoever has the secret can make it. The secret may have any
 * length. */
void keys_mac(struct key32 *ret, struct bytes secret, const char *context, struct bytes body);

/* In a time that does not depend on the content. */
bool keys_equal(const struct key32 *a, const struct key32 *b);

/* Overwrites a secret; the compiler does not take it out. Size 0 is fine. */
void keys_wipe(void *p, size_t size);

#endif
