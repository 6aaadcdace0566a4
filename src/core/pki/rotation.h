#ifndef KITH_TRUST_ROTATION_H
#define KITH_TRUST_ROTATION_H
/*
 * Rotations: statements that give a cluster a new issuer key and a new ring key. The issuer key signs the grants in
 * join tokens, and the ring key is the CURVE pair that all members share. A `rotation_notice` message carries the chain
 * of rotations, and optionally the latest ring secret.
 *
 * The previous issuer signs each rotation, so a host that knows the first issuer can verify the chain without trusting
 * the sender. A host accepts only rotations that continue the chain that it has. So a previous issuer key, even if
 * stolen, cannot sign a valid one.
 *
 * Grants are signed by the root issuer, which is the first one, and are valid only with the latest issuer's endorsement
 * (certificate.h). A recovery is a rotation for which the previous issuer is lost. Its issuer becomes the root, and
 * signs it itself. A host trusts that issuer if a majority of the hosts has approved it, or if its join token names it.
 *
 * The keys of the message bus and of bridges derive from the add-on secret, which is the original ring secret at first.
 * Replacing it restarts the users of the bus, so a rotation usually carries it over.
 */
#include "core/pki/sealed.h"
#include "core/wire/gen/rotation.h"

/* armor label (armor.h) of a rotation_notice without secrets */
#define ROTATION_LABEL            "KITH ROTATIONS"
#define ROTATION_KEY_PREFIX_BYTES 8 /* length of each key prefix in rotation_notice.revoked */

struct rotations { /* the whole chain, oldest first */
    const struct signed_part *all;
    uint32_t n;
};

struct approvals { /* of the latest recovery */
    const struct host_approval *all;
    uint32_t n;
};

/* Signs a rotation with the previous issuer's key. The result is allocated in `mem`. */
struct signed_part rotation_sign(const struct rotation *rotation, const struct sign_pair *previous,
                                 struct arena *mem);
/* Decodes the rotation with this number, 1 to r.n. All zero if it is missing or malformed. */
struct rotation rotation_at(struct rotations r, uint32_t number);

enum rotation_problem {
    ROTATION_KNOWN = 1, /* the chain has no new rotation */
    ROTATION_FORKED,    /* the chain diverges from the known one */
    ROTATION_FORGED,    /* bad signature, number or cluster id */
};

/* Returns 0 if `received` validly extends `known`, or else an enum rotation_problem. Only new signatures are
 * verified. Verification starts at a new recovery whose issuer is `root`, if there is one. */
int rotation_check(struct rotations received, struct rotations known, const struct ulid *cluster,
                   const struct key32 *root);

/* The number of the latest recovery, or 0. */
uint32_t rotation_find_recovery(struct rotations r);
/* The value of `recovers` for a recovery that follows `r`. */
struct key32 rotation_hash_chain(struct rotations r);
/* A host's approval of an encoded recovery. The signature is allocated in `mem`. */
struct host_approval rotation_approve(struct bytes body, const struct sign_pair *host,
                                      struct arena *mem);
bool rotation_is_approved_by(const struct rotation_notice *news, struct bytes body,
                             const struct key32 *host);

/* Seals the add-on secret to the rotation's ring key, in `mem`, and sets its `member_key`. */
void rotation_set_addon_secret(struct rotation *rotation, const struct key32 *secret,
                               struct arena *mem);
/* `ring` is the latest pair. Returns false with *ret unchanged if the original ring secret applies. */
bool rotation_open_addon_secret(struct key32 *ret, struct rotations r,
                                const struct curve_pair *ring);
/* The number of the latest rotation that replaced the add-on secret, or 0. */
uint32_t rotation_find_addon_change(struct rotations r);
void rotation_make_member_pair(struct sign_pair *ret, const struct key32 *addon_secret);

/* Appends a rotation_notice with the secret sealed to `to`, or without the secret if `to` is NULL. Returns false if
 * `to` is not a valid key. */
bool rotation_encode_news(struct buf *out, struct rotations r, struct approvals approvals,
                          struct bytes revoked, const struct key32 *ring_secret,
                          const struct key32 *to);
/* Unseals the ring's latest key pair. Returns false if the secret is sealed to another key or does not match the
 * last rotation, or if `revoked` was altered. The chain is not verified here. */
bool rotation_unseal_ring_key(struct curve_pair *ret, const struct rotation_notice *news,
                              const struct curve_pair *recipient);

#endif
