#ifndef KITH_ADMIN_KEY_RECOVERY_H
#define KITH_ADMIN_KEY_RECOVERY_H
/*
 * Replaces a lost operator's directory (core/pki/rotation.h). The new keys are created on this machine, and each host
 * of the context is asked to approve them through its daemon's socket. Nothing changes without a majority. An
 * interrupted recovery is simply repeated.
 */
#include "client/admin/credentials.h"

/* Writes cluster.keys and operator.key. Returns an exit status, and has reported a failure. */
int key_recovery_run(struct connection *conn, struct key_options options);

#endif
