#ifndef KITH_OIDC_BROWSER_LOGIN_H
#define KITH_OIDC_BROWSER_LOGIN_H
/*
 * The authorization code flow with PKCE, in the user's browser, with a redirect to a loopback port. Sources: OpenID
 * Connect Core and Discovery 1.0; RFC 7636 and 8252.
 */
#include "lib/base/buf.h"

#include <jansson.h>

/*
 * `issuer` is an item of GET /api/v1/login. `open_url` shows the issuer's page to the user, and must not block.
 *
 * Returns the body for POST /api/v1/login, which the caller releases. It has an ID token or, for a client with a
 * secret, the authorization code, which only a host can redeem. On failure, returns NULL and appends the reason, which
 * is untrusted text, to *why.
 */
json_t *browser_login_run(const json_t *issuer, void (*open_url)(const char *url), int timeout_ms,
                          struct buf *why);

#endif
