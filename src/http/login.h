#ifndef KITH_HTTP_LOGIN_H
#define KITH_HTTP_LOGIN_H
/*
 * Single sign-on: whoever brings a good ID token of an issuer that the cluster believes (jwt.h) gets a token with the
 * roles that his claims stand for. An address that the issuer has not verified counts as no claim.
 *
 * Anybody can ask, and a signature costs the one thread that answers everybody: so only so many are checked a second.
 */
#include "http/exchange.h"

#define LOGIN_PROOF_MAX  16384u
#define LOGIN_PER_SECOND 100u
#define LOGIN_TOKENS_MAX 64u /* good ones of one person by one issuer */

/* `issuer` is its name, and may be empty where there is only one. True: *ret is his token, but for its hash; in the
 * exchange's mem. False: the answer says why he gets none. */
bool login_check(struct exchange *x, struct bytes issuer, struct bytes proof,
                 struct put_token *ret);

#endif
