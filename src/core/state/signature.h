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

/* Replaces each of 1 to SIGNATURE_RECORDS_MAX records, as record_encode() made them and without a signature, by a
 * signed copy in `mem`. What was in a record stands at the same offsets in its copy. */
void signature_make(struct bytes *records, size_t n, int64_t signed_ms,
                    const uint8_t secret[SIGNATURE_SECRET_BYTES], struct arena *mem);

/* Signatures that were found good lately, so that a batch costs one check; 80 KiB. Zeroed, it is valid and empty. */
#define SIGNATURE_MEMO_PLACES 4096u
struct signature_memo {
    uint8_t good[SIGNATURE_MEMO_PLACES][SIGNATURE_HASH_BYTES];
    /* The last node that was computed at each step of a path: records that come in order share nearly all of theirs. */
    struct signature_node {
        uint8_t children[1 + 2 * SIGNATURE_HASH_BYTES], hash[SIGNATURE_HASH_BYTES];
    } last[SIGNATURE_LEVELS_MAX];
    uint64_t checks; /* of signatures that it did not have */
};

enum { SIGNATURE_NONE = 1, SIGNATURE_WRONG };

/* 0: this key signed the record, at *ret_signed_ms by its own clock. Any bytes may be passed. */
int signature_check(struct bytes record, const struct key32 *key, struct signature_memo *memo,
                    struct arena *mem, int64_t *ret_signed_ms);
/* Whether it has a signature at all, good or not. */
bool signature_is_there(struct bytes record, struct arena *mem);

#endif
