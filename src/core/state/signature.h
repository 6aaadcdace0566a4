#ifndef KITH_STATE_SIGNATURE_H
#define KITH_STATE_SIGNATURE_H
/*
 * One Ed25519 signature for many records. Their hashes are the leaves of a binary tree (Merkle, 1987), and the
 * signature covers its root and the time. Each record carries the signature and its own path to the root as its last
 * two fields. So it can be verified on its own anywhere: in a repair, a snapshot or a backup, and after passing through
 * peers that do not support signatures. No other bytes can pass verification: the record is hashed as it is, and the
 * two fields have only one valid encoding.
 *
 *     path      the time in ms, 8 bytes big-endian; then for each level, from the leaf up: 0 or 1 for a sibling on the
 *               left or the right, and its hash. A node without a sibling moves up unchanged
 *     leaf      BLAKE2b of the record's bytes before the signature; they begin with a map header, never with 1
 *     node      BLAKE2b of 1, the left hash, the right hash
 *     signed    "kith rows", 0, the time, the root
 *
 * owners.h decides which key is valid for a row, and which rows need a signature.
 */
#include "core/wire/codec.h"
#include "lib/base/arena.h"

/* A forger needs a second preimage of a hash that the owner made, so 160 bits are ample, and paths stay short. */
#define SIGNATURE_HASH_BYTES   20u
#define SIGNATURE_LEVELS_MAX   8u                           /* hashes in a path */
#define SIGNATURE_RECORDS_MAX  (1u << SIGNATURE_LEVELS_MAX) /* under one signature */
#define SIGNATURE_SECRET_BYTES 64u /* as libsodium keeps it: the seed, then the public key */

/* Replaces each record with a signed copy in `mem`. Requires 1 to SIGNATURE_RECORDS_MAX unsigned records, as
 * produced by record_encode(). Existing fields keep their offsets in the copy. */
void signature_make(struct bytes *records, size_t n, int64_t signed_ms,
                    const uint8_t secret[SIGNATURE_SECRET_BYTES], struct arena *mem);

/* A cache of recently verified signatures (80 KiB), so that a batch costs one verification. Valid and empty when
 * zeroed. */
#define SIGNATURE_CACHE_SLOTS 4096u
struct signature_cache {
    uint8_t verified[SIGNATURE_CACHE_SLOTS][SIGNATURE_HASH_BYTES];
    /* The node last computed at each level of a path. Consecutive records share nearly all of their nodes. */
    struct signature_node {
        uint8_t children[1 + 2 * SIGNATURE_HASH_BYTES], hash[SIGNATURE_HASH_BYTES];
    } last[SIGNATURE_LEVELS_MAX];
    uint64_t checks; /* signature verifications, that is, cache misses */
};

enum { SIGNATURE_NONE = 1, SIGNATURE_WRONG };

/* Returns 0 if `key` signed the record; *ret_signed_ms is then the signing time by the signer's clock. Otherwise
 * returns SIGNATURE_NONE or SIGNATURE_WRONG. Safe on untrusted input. */
int signature_check(struct bytes record, const struct key32 *key, struct signature_cache *cache,
                    struct arena *mem, int64_t *ret_signed_ms);
/* Whether the record has a signature, valid or not. */
bool signature_is_present(struct bytes record, struct arena *mem);

#endif
