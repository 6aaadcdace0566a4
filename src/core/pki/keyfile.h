#ifndef KITH_TRUST_KEYFILE_H
#define KITH_TRUST_KEYFILE_H
/*
 * The text form of secrets in files: an identity (a host's, in its data directory, or an operator's or client's key
 * file) and a cluster's keys (only in the operator's directory). It is a BEGIN line, base64 and an END line; see
 * armor.h.
 */
#include "core/wire/gen/trust.h"

#define KEYFILE_IDENTITY_LABEL "KITH IDENTITY"
#define KEYFILE_CLUSTER_LABEL  "KITH CLUSTER KEYS"

/* Upper bound of a key file's size. */
#define KEYFILE_MAX_BYTES 32768

enum { KEYFILE_BAD = 1 };

void keyfile_write_identity(struct buf *out, const struct identity *identity);
void keyfile_write_cluster(struct buf *out, const struct cluster_keys *keys);

/* These return 0, or KEYFILE_BAD if the text is not a valid key file of that kind. *ret points into `mem`. */
int keyfile_read_identity(struct identity *ret, struct bytes text, struct arena *mem);
int keyfile_read_cluster(struct cluster_keys *ret, struct bytes text, struct arena *mem);

#endif
