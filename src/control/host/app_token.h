#ifndef KITH_CONTROL_APP_TOKEN_H
#define KITH_CONTROL_APP_TOKEN_H
/*
 * The token of an instance whose specification has ${token}: it has the role app:SERVICE, and is good from the start
 * of its process to the end. The secret follows from a key of this host and the instance's id, so a daemon that starts
 * again knows it; its hash is an own row (table app_token), which goes with the host when that is forgotten.
 */
#include "control/host/local.h"

void app_token_start(struct context *c, const struct event_start *start);
/* Its phase may have changed. */
void app_token_follow(const struct context *c, struct turn *t, const struct local *i);
/* Ends those of instances that went in another way, such as with the host's power. */
void app_token_sweep(const struct locals *locals, const struct context *c, struct turn *t);

#endif
