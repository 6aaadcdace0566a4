#ifndef KITH_CONNECTION_OPERATOR_DIR_H
#define KITH_CONNECTION_OPERATOR_DIR_H
/*
 * The operator's directory, which holds the credentials of a connection. It is the one in the connection's options,
 * else $KITH_DIR, else $XDG_CONFIG_HOME/kith, else ~/.config/kith. A context has its own directory below that
 * (client/remote/contexts.h).
 *
 *     cluster.keys    struct cluster_keys: the secrets of the issuer and the ring, which create join tokens
 *     operator.key    struct identity: the operator's key for connecting
 *     login.token     the API token that `kith login` stored
 *     rotations       struct rotation_notice, after `kith cluster rotate`: public, for `kith auth key renew`
 *
 * Functions that return an int return KITH_DONE, or report the error and return KITH_FAILED.
 */
#include "client/connection/connection.h"
#include "core/pki/keyfile.h"
#include "core/pki/keys.h"

#define OPERATOR_DIR_CLUSTER_FILE  "cluster.keys"
#define OPERATOR_DIR_OPERATOR_FILE "operator.key"
#define OPERATOR_DIR_LOGIN_FILE    "login.token"

/* Returns the directory, ignoring the context; NULL if neither the options nor the environment name one. */
const char *operator_dir_base(const struct connection *conn, struct arena *mem);

/* Appends the path of a file in the directory. Returns false if no directory is configured. */
bool operator_dir_path(const struct connection *conn, struct buf *out, const char *file);

/* The caller deinits *ret, also after an error. */
int operator_dir_load_context(struct connection *conn, const char *name, struct kith_context *ret,
                              bool may_be_new);
int operator_dir_use_context(struct connection *conn, const char *name);

/* Reads the key file of the options, or else operator.key. Returns false without reporting an error, since only the
 * client library knows whether a key is needed. */
bool operator_dir_read_key(const struct connection *conn, struct buf *ret);

/* Reads the API token, which takes precedence over a key and over ownership of the daemon's socket. It is the token
 * of the options, else none if the options name a key file, else $KITH_TOKEN, else the stored login. Returns false
 * if there is none. */
bool operator_dir_read_token(const struct connection *conn, struct buf *ret);

/* Reads login.token without trimming. Returns false if it cannot be read. */
bool operator_dir_read_login(const struct connection *conn, struct buf *ret);

/* Normalizes the encoding, and strips the whitespace that pasting or redirecting a token may add. */
void operator_dir_trim_token(struct buf *text);

bool operator_dir_has_cluster(struct connection *conn, const char *directory);

/* Reads cluster.keys. *ret points into conn->mem. */
int operator_dir_read_cluster(struct connection *conn, struct cluster_keys *ret);

/* Writes a secret with mode 0600, and creates its directory. An existing file is an error without `replace`. */
int operator_dir_write(struct connection *conn, const char *path, struct bytes content,
                       bool replace);

#endif
