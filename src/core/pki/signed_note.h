#ifndef KITH_TRUST_SIGNED_NOTE_H
#define KITH_TRUST_SIGNED_NOTE_H
/*
 * A text with one Ed25519 signature, in a format that third-party tools can read. Source: c2sp.org/signed-note.
 *
 *     lines of text
 *
 *     — NAME base64(key id, signature)
 */
#include "core/pki/keys.h"
#include "lib/base/buf.h"

/* Appends the note. `text` must end with a newline, and `name` must not contain a space or '+'. */
void signed_note_write(struct buf *out, struct bytes text, struct bytes name,
                       const struct sign_pair *pair);
/* Whether `note` is exactly one note, signed with this key and name. */
bool signed_note_verify(struct bytes note, struct bytes name, const struct key32 *key);
/* Removes the first note from *rest. Returns false if there is no complete note. */
bool signed_note_next(struct bytes *rest, struct bytes *ret);

/* These print and parse the verifier key format, NAME+ID+KEY. */
void signed_note_print_key(struct buf *out, struct bytes name, const struct key32 *key);
bool signed_note_read_key(struct key32 *ret, struct bytes text, struct bytes name);

#endif
