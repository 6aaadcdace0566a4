#ifndef KITH_TRUST_AUDIT_HEAD_H
#define KITH_TRUST_AUDIT_HEAD_H
/*
 * A head is what a host signs about the end of its audit log. It is a signed note (signed_note.h):
 *
 *     kith/audit/NODE
 *     the number of the last line
 *     the hash of that line, in base64
 *     prev the hash of the previous line, which distinguishes a change of the last line from an earlier change
 *     time when it was signed
 *     key  the key that signs it
 *
 * A note does not prove that its key is the host's. The heads that other hosts hold prove that.
 */
#include "core/audit/audit_line.h"
#include "core/pki/keys.h"

struct audit_head {
    struct ulid node;
    struct audit_chain chain;
    struct audit_time time;
    struct key32 key;
};

/* Derives the key pair that a host uses only to sign heads, from the secret key of its identity. */
void audit_head_derive_keys(struct sign_pair *ret, struct bytes secret, const struct ulid *node);

void audit_head_write(struct buf *out, const struct ulid *node, const struct audit_chain *chain,
                      int64_t wall_ms, const struct sign_pair *pair);
/* Returns false if the note is not a head or its signature is invalid. */
bool audit_head_read(struct audit_head *ret, struct bytes note);

#endif
