#ifndef KITH_CONTROL_APP_TOKEN_H
#define KITH_CONTROL_APP_TOKEN_H
/*
 * API tokens for instances whose specification uses ${token}, similar to Kubernetes service account tokens. A token has
 * the role app:SERVICE, and is valid for the lifetime of one process. The secret is derived from a key of this host,
 * the instance's id and the token's creation time, so a restarted daemon can recompute it. The token's row in table
 * app_token is keyed by this host's id and the secret's hash. For lost hosts, see access/orphan_tokens.h.
 */
#include "core/control/host/local_instance.h"

void app_token_init_key(struct context *c, const struct event_start *start);
/* Revokes the previous token and picks the time of the next. Call before a process starts. */
void app_token_renew(const struct context *c, struct turn *t, struct local_instance *i);
/* Recovers the token's time for an instance adopted from the previous daemon. */
void app_token_restore(const struct context *c, struct local_instance *i);
/* Call when the phase may have changed. Writes the token's row while starting, and deletes it when idle. */
void app_token_sync(const struct context *c, struct turn *t, const struct local_instance *i);
/* Returns the hash of the token of the instance's process, or zero if it has none. */
struct key32 app_token_hash(const struct context *c, const struct local_instance *i);
/* Decodes the instance and creation time from a row of table app_token. Returns false if the row is invalid. */
bool app_token_read(const struct row *row, struct ulid *ret_instance, int64_t *ret_made_ms);
/* Revokes this host's tokens that have no process, for example after a power loss. */
void app_token_sweep(const struct local_instances *locals, const struct context *c, struct turn *t);

#endif
