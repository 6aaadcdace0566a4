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

/* Also renews the operator's own key. *ret_notice is the path of the public file for other users, in conn->mem. */
int key_rotation_run(struct connection *conn, const char **ret_notice);

/* Updates the connection's key file from the public file of key_rotation_run(), after checking its signatures. No
 * host is contacted. */
int key_rotation_renew(struct connection *conn, const char *notice_path);

#endif
