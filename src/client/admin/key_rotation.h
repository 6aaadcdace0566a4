#ifndef KITH_ADMIN_KEY_ROTATION_H
#define KITH_ADMIN_KEY_ROTATION_H
/*
 * Rotates the keys of a cluster (core/pki/rotation.h), and updates the key files of its users. The issuer key signs
 * join tokens, and the ring key is the transport key that all hosts share. The functions return an exit status, and
 * have reported a failure.
 *
 * New keys are stored in the operator's directory before any host receives them. So the operator always has the
 * cluster's keys, even after an interrupted rotation, and the next attempt sends the same keys.
 */
#include "client/connection/connection.h"
#include "core/pki/rotation.h"

struct rotation_options {
    bool addons; /* also replace the keys of the message bus and of bridges */
    bool force;  /* proceed without a majority of the hosts */
};

/* Also renews the operator's own key. *ret_notice is the path of the public file for other users, in conn->mem. */
int key_rotation_run(struct connection *conn, struct rotation_options options,
                     const char **ret_notice);

/* Updates the connection's key file from the public file of key_rotation_run(), after checking its signatures. No
 * host is contacted. */
int key_rotation_renew(struct connection *conn, const char *notice_path);

/* Appends an unconfirmed rotation with new random keys, in `mem`. `addon_secret` is NULL for the original one. */
void key_rotation_append(struct cluster_keys *keys, const struct key32 *addon_secret,
                         bool is_recovery, struct arena *mem);
/* Replaces cluster.keys. */
int key_rotation_store(const struct connection *conn, const struct cluster_keys *keys,
                       struct arena *mem);
/* Sends the latest keys to the connection's host, whose CURVE key is `to`. */
int key_rotation_send(struct connection *conn, const struct cluster_keys *keys,
                      struct approvals approvals, const struct key32 *to, bool force);

#endif
