#ifndef KITH_ADMIN_CREDENTIALS_H
#define KITH_ADMIN_CREDENTIALS_H
/*
 * Creates the keys of a cluster, the keys of its users, and join tokens. Keys are stored in the operator's directory of
 * the connection (client/connection/operator_dir.h). No host is contacted.
 *
 * Functions that return an int return an exit status, and have reported a failure. The caller wipes what it receives.
 */
#include "client/connection/operator_dir.h"
#include "core/pki/token.h"

struct key_options {
    const char *name; /* the key's owner, at most 64 bytes; defaults to $USER */
    bool replace;     /* overwrite existing files */
};

/* Creates cluster.keys, and an operator.key for that cluster. */
int credentials_create_cluster(struct cluster_keys *ret, struct connection *conn,
                               struct key_options options);
/* Creates operator.key for these keys. The options must have passed credentials_check_name(). */
int credentials_create_own_key(struct connection *conn, const struct cluster_keys *keys,
                               struct key_options options);
int credentials_check_name(struct key_options options);
/* Creates operator.key from the join token in a file. */
int credentials_create_key(struct connection *conn, const char *token_path,
                           struct key_options options);

/* Appends an encoded join token. The request's `expires_ms` is a duration. This function fills in its ids, keys and
 * rotations, except for `ring_secret` (the cluster's shared transport key), which the caller sets for a founder. */
void credentials_issue_token(struct buf *out, const struct cluster_keys *keys,
                             struct token_request request);
/* Issues a token for any number of hosts, valid for a day. A founder's token creates the cluster. */
void credentials_issue_host_token(struct buf *out, const struct cluster_keys *keys,
                                  const struct bytes *seeds, uint32_t seeds_n, bool founder,
                                  bool allows_older);

/* Append the contents of cluster.keys, and of a user's key file. */
void credentials_print_cluster(struct buf *out, const struct cluster_keys *keys);
void credentials_print_key(struct buf *out, const struct identity *who, enum principal_kind kind);

/* Reads a token or key file; "-" is stdin. An oversized file yields no text, which the parser then rejects. */
int credentials_read_file(struct buf *ret, const char *path, size_t max);

#endif
