#ifndef KITH_CONTROL_SECRET_REQUESTS_H
#define KITH_CONTROL_SECRET_REQUESTS_H
/*
 * `kith secret set`, `list` and `rm`. A value arrives encrypted, and is not decrypted here. No response contains one.
 */
#include "core/control/secrets/sealing.h"

/* Handles an authorized get_secrets, put_secret or drop_secret. */
void handle_secret_request(const struct sealing *s, const struct context *c, struct turn *t,
                           const struct incoming *in);

#endif
