#ifndef KITH_TRUST_ROTATION_H
#define KITH_TRUST_ROTATION_H
/*
 * Rotations: statements that give a cluster a new issuer key and a new ring key.
 *
 * The previous issuer signs each rotation, so a host that knows the first issuer can verify the chain without trusting
 * the sender. A host accepts only rotations that continue the chain that it has. So a previous issuer key, even if
 * stolen, cannot sign a valid one.
 *
 * Other clusters still identify this cluster by its first keys. Grants are still signed by the first issuer, which
 * other clusters have recorded, and are valid here only with the latest issuer's endorsement (certificate.h).
 */
#include "core/pki/sealed.h"
#include "core/wire/gen/rotation.h"

#define ROTATION_LABEL      "KITH ROTATIONS" /* of a ring_news without secrets, as text (armor.h) */
#define ROTATION_MARK_BYTES 8                /* of a key in ring_news.revoked */

struct rotations { /* from the first one on */
    const struct signed_part *all;
    uint32_t n;
};

/* The result lies in mem. */
struct signed_part rotation_sign(const struct rotation *says, const struct sign_pair *former,
                                 struct arena *mem);
/* What the rotation of this number says, 1 to r.n; all zero when there is none, or it cannot be read. */
struct rotation rotation_at(struct rotations r, uint32_t number);

enum rotation_problem {
    ROTATION_KNOWN = 1, /* there is nothing in them that is not held */
    ROTATION_FORKED,    /* they do not continue those that are held */
    ROTATION_FORGED,    /* one is not signed by the issuer before it, or is of another cluster */
};

/* 0: `told` has all that is `held`, and more that can be believed. Signatures of those that are held cost nothing. */
int rotation_check(struct rotations told, struct rotations held, const struct ulid *cluster,
                   const struct key32 *first_issuer);

/* Appends a ring_news; without a box when `to` is NULL. False: `to` is no usable key. */
bool rotation_tell(struct buf *out, struct rotations r, struct bytes revoked,
                   const struct key32 *ring_secret, const struct key32 *to);
/* The ring's latest keys. False: the box is for somebody else or has another secret, or `revoked` was altered. The
 * rotations are not checked here. */
bool rotation_open(struct curve_pair *ret, const struct ring_news *news,
                   const struct curve_pair *with);

#endif
