#ifndef KITH_STATE_HASH_H
#define KITH_STATE_HASH_H
/*
 * The cluster's one hash function: SipHash-2-4 (Aumasson and Bernstein, 2012) with a fixed, public key, so that every
 * peer computes the same digests, rings and rankings. It distributes evenly and detects accidental differences. It
 * gives no protection against an attacker who chooses the bytes.
 */
#include "lib/base/bytes.h"

uint64_t hash64(struct bytes b);
/* Hashes an ordered pair, so (ab, c) and (a, bc) differ. Used for rankings by (service, node). */
uint64_t hash64_pair(struct bytes a, struct bytes b);

#endif
