#ifndef KITH_CMD_KITH_ISSUE_H
#define KITH_CMD_KITH_ISSUE_H
/* What `kith setup` and `kith cluster rotate` share with the commands that create keys and tokens. */
#include "connection/operator_dir.h"
#include "pki/token.h"

/* New keys of a cluster, and the operator's own, in the operator's folder. KITH_DONE, or said why not. The caller wipes
 * *ret. */
int issue_cluster(struct kith *k, struct cluster_keys *ret);

/* A token: `expires_ms` of the request is how long it is good, and what it needs of the keys is filled in here. */
void issue_token(struct buf *out, const struct cluster_keys *keys, struct token_request request);

/* Append the text of cluster.keys, and that of a key file. */
void issue_cluster_text(struct buf *out, const struct cluster_keys *keys);
void issue_key_text(struct buf *out, const struct identity *who, enum principal_kind kind);

#endif
