#ifndef KITH_HTTP_JWT_H
#define KITH_HTTP_JWT_H
/*
 * Verifies an OpenID Connect ID token offline, with the keys in the login_row that it is given. Sources: RFC 7515,
 * 7517, 7518, 7519 and 8037; OpenID Connect Core 1.0, 3.1.3.7.
 *
 * Accepted signatures are RSA with at least 2048 bits (RS256, RS384, RS512, PS256), ES256, ES384 and Ed25519. The token
 * names its algorithm, but only a key of that type is tried. Keys and key URLs inside the token are ignored.
 */
#include "core/wire/gen/access.h"
#include "lib/base/time.h"

#include <jansson.h>

#define JWT_LEEWAY_S 60 /* allowed clock skew */

/* Returns the claims as a new reference, or NULL with a static reason in *ret_why. */
json_t *jwt_check(struct bytes text, const struct login_row *issuer, kith_time wall_us,
                  const char **ret_why);
/* True if fetching newer keys could fix this failure. That includes a wrong signature, because an issuer may reuse a
 * key id, or have none. */
bool jwt_needs_other_keys(const char *why);

#endif
