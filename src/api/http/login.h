#ifndef KITH_HTTP_LOGIN_H
#define KITH_HTTP_LOGIN_H
/*
 * Single sign-on: exchanges a valid ID token from a trusted issuer (jwt.h) for a token with the roles that its claims
 * map to (login_claims.h). A client may bring an authorization code instead, which this host redeems with the client
 * secret. PKCE is mandatory, so a stolen code is useless here.
 *
 * A login waits for the issuer's keys (issuer_cache.h) in two cases: briefly if they have expired, and longer if they
 * do not verify its signature. It then waits for a fetch that started after it, so invalid tokens cannot use up the
 * rate of fetches to the cost of a valid one.
 *
 * The routes need no authentication, and signatures are checked on the only HTTP thread, so logins are rate-limited.
 */
#include "api/http/exchange.h"
#include "api/oidc/issuer.h"

#define LOGIN_PROOF_MAX       16384u /* an ID token, or a grant */
#define LOGIN_PER_SECOND      100u
#define LOGIN_REDEMPTIONS_MAX 8u /* concurrent, per process */
#define LOGIN_EXPIRED_WAIT_US (3 * KITH_SEC)
#define LOGIN_ISSUER_WAIT_US  (10 * KITH_SEC)

/* `token` lacks only its hash. The function may use x->work. */
typedef void login_accepted_fn(struct exchange *x, struct put_token *token);
/* `metadata` is borrowed. */
typedef void login_discovered_fn(struct exchange *x, const json_t *metadata);

/*
 * These start a login, and copy their arguments. `issuer` is a name, and may be empty if there is only one. Unless the
 * callback is called, now or later, the response gives the reason. They use x->work and x->worker.
 */
void login_with_token(struct exchange *x, struct bytes issuer, struct bytes id_token,
                      login_accepted_fn *accepted);
/* The grant's client and secret are ignored. */
void login_with_code(struct exchange *x, struct bytes issuer, const struct oidc_grant *grant,
                     login_accepted_fn *accepted);
void login_discover(struct exchange *x, struct bytes issuer, login_discovered_fn *discovered);

/* A handler must call this first. True means that a waiting login was resumed, and the handler must return. */
bool login_resume(struct exchange *x);

#endif
