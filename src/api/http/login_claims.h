#ifndef KITH_HTTP_LOGIN_CLAIMS_H
#define KITH_HTTP_LOGIN_CLAIMS_H
/* Maps the claims of a verified ID token to a name and roles. The claim `email` is ignored if the issuer marks it as
 * unverified. */
#include "api/http/exchange.h"

#include <jansson.h>

#define LOGIN_TOKENS_MAX 64u /* valid tokens of one person from one issuer */

/* Fills in the token, except for its hash, in the exchange's mem. Returns NULL, or why the person gets none. */
const char *login_claims_map(struct exchange *x, const struct login_row *issuer,
                             const json_t *claims, struct put_token *ret);

#endif
