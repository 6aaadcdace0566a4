#ifndef KITH_CONTROL_APP_TOKEN_H
#define KITH_CONTROL_APP_TOKEN_H
/*
 * The token of an instance whose specification uses ${token}. It has the role app:SERVICE, and is valid for the
 * lifetime of one process: the next process of the same instance gets a new token. The secret is derived from a key of
 * this host, the instance's id and the time in the token's row, so a restarted daemon can recompute it. Its hash is the
 * key of that row, an own row of table app_token. For lost hosts, see access/lost_tokens.h.
 */
#include "core/control/host/local.h"

void app_token_start(struct context *c, const struct event_start *start);
/* A process is about to be started. */
void app_token_renew(const struct context *c, struct turn *t, struct local *i);
/* It was here before this daemon started. */
void app_token_recall(const struct context *c, struct local *i);
/* Its phase may have changed. */
void app_token_follow(const struct context *c, struct turn *t, const struct local *i);
/* Whose token a row of table app_token is, and when it was made. False: the row cannot be read. */
bool app_token_read(const struct row *row, struct ulid *ret_instance, int64_t *ret_made_ms);
/* Ends those of instances that went in another way, such as with the host's power. */
void app_token_sweep(const struct locals *locals, const struct context *c, struct turn *t);

#endif
