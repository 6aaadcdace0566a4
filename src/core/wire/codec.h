#ifndef KITH_WIRE_CODEC_H
#define KITH_WIRE_CODEC_H
/*
 * The runtime of the generated codecs. scripts/wiregen.py turns proto/NAME.toml into C structs and descriptor tables
 * (value.h); this module encodes, decodes and validates any struct by its table, using msgpack-c.
 * docs/internals/protocol.md has the rules of the encoding and every message.
 *
 * The encoding is canonical: equal structs give equal bytes. Decoding allocates only after skim() has validated the
 * sizes. It temporarily needs at most 48 times the size of the input, and allocates lists in the caller's arena. The
 * bytes and strings of a decoded struct point into the input.
 */
#include "core/wire/skim.h"
#include "core/wire/value.h"
#include "lib/base/buf.h"

/* Maximum keys in one map: far more than any release will define, but few enough to search for duplicates. */
#define WIRE_MAX_KEYS 256

/*
 * Appends the encoding of `v`. Asserts that wire_decode() would accept it, so external input that did not come from a
 * decoder must pass wire_check() first.
 */
void wire_encode(struct buf *out, const struct wire_struct *type, const void *v);

/* Like wire_encode(), without validation. For traces and hashes, which are never decoded. */
void wire_encode_unchecked(struct buf *out, const struct wire_struct *type, const void *v);

/*
 * Decodes `in`, which must be exactly one value of this type. Returns 0, or WIRE_BAD with the reason in *err and *ret
 * zeroed. *ret points into `in` and `mem`.
 */
int wire_decode(void *ret, const struct wire_struct *type, struct bytes in, struct arena *mem,
                struct wire_error *err);

/* Like wire_decode(), but allows trailing bytes. *ret_len is the length of the value. */
int wire_decode_first(void *ret, const struct wire_struct *type, struct bytes in, size_t *ret_len,
                      struct arena *mem, struct wire_error *err);

/*
 * Like wire_decode(), but accepts unknown enum values, which a later release may have written. They are stored in *ret
 * unchanged, so do not re-encode *ret or use them as an index.
 */
int wire_decode_lenient(void *ret, const struct wire_struct *type, struct bytes in,
                        struct arena *mem, struct wire_error *err);

/*
 * Decodes bytes that wire_decode() has already accepted for this type. Skips the bounds and UTF-8 checks, which are
 * most of the cost. Never use it on external input.
 */
void wire_decode_trusted(void *ret, const struct wire_struct *type, struct bytes in,
                         struct arena *mem);

#endif
