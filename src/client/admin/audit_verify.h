#ifndef KITH_ADMIN_AUDIT_VERIFY_H
#define KITH_ADMIN_AUDIT_VERIFY_H
/*
 * Feeds audit logs and their heads (signed checkpoints) to a verifier (core/audit/audit_verifier.h), from a cluster or
 * from files. The functions return KITH_DONE if the verifier has produced verdicts, even bad ones. Otherwise they have
 * reported the error.
 */
#include "client/connection/connection.h"
#include "core/audit/audit_verifier.h"

/* Verifies each host's log against the signed heads that other hosts hold. `only` is the name or id of one host, or
 * NULL. */
int audit_verify_cluster(struct audit_verifier *v, struct connection *conn, const char *only);

/* `path` is a data directory, the log's directory in it, or the output of `kith audit export`; "-" is stdin.
 * `heads_path` has the output of `kith audit heads`, or is NULL. */
int audit_verify_path(struct audit_verifier *v, const char *path, const char *heads_path);

#endif
