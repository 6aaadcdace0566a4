#ifndef KITH_OIDC_ISSUER_H
#define KITH_OIDC_ISSUER_H
/*
 * Client requests to an OpenID Connect issuer. Sources: OpenID Connect Core and Discovery 1.0; RFC 6749, 7517 and 7636.
 * This module does not verify ID tokens (api/http/jwt.h).
 *
 * Requests block, as in fetch.h. A function that fails appends the reason to *why.
 */
#include "api/oidc/fetch.h"

/* The issuer's metadata, which the caller releases, or NULL. Its endpoints are https, unless the issuer is on
 * loopback. */
json_t *oidc_discover(const char *issuer, struct buf *why);

/* Appends a JWK set reduced to its public key parameters, without certificates or private parts. Fails if there is
 * no public key, or if the result does not fit into a login_row. */
bool oidc_public_keys(struct buf *out, const json_t *set, struct buf *why);
/* Fetches the issuer's current keys, and reduces them with oidc_public_keys(). For `ret_max_age_s`, see struct
 * oidc_request. */
bool oidc_fetch_keys(struct buf *out, const json_t *metadata, long *ret_max_age_s, struct buf *why);

struct oidc_grant {
    const char *code, *verifier, *redirect_uri;
    const char *client;
    const char *secret; /* NULL: a public client */
};

/* Redeems an authorization code, and appends the ID token. */
bool oidc_redeem(struct buf *out, const json_t *metadata, const struct oidc_grant *grant,
                 struct buf *why);

#endif
