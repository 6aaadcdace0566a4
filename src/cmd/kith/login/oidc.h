#ifndef KITH_CMD_OIDC_H
#define KITH_CMD_OIDC_H
/*
 * `kith` as an OpenID Connect client: the authorization code flow with PKCE, in the user's browser, with a redirect to
 * a loopback port. Sources: OpenID Connect Core and Discovery 1.0; RFC 7636 and 8252.
 * Failures are reported on stderr.
 */
#include "cmd/kith/kith.h"

#include <jansson.h>

/*
 * Returns the body for POST /api/v1/login, which the caller releases, or NULL. `issuer` is as GET /api/v1/login has it.
 * The body has an ID token. For a client with a secret it has the authorization code, which only a host can redeem.
 */
json_t *oidc_log_in(const json_t *issuer, int timeout_ms);

#endif
