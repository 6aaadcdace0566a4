#ifndef KITH_SPEC_ISSUER_FILE_H
#define KITH_SPEC_ISSUER_FILE_H
/*
 * An OpenID Connect issuer as users write it (docs/guides/secure/oidc.md):
 *
 *     issuer: company
 *     url: https://id.example.com
 *     client: kith
 *     claims: [{claim: groups, is: shop, roles: [shop]}]
 */
#include "core/wire/gen/access.h"
#include "formats/spec/errors.h"

/* A login_row is the stored form of an issuer. The result is allocated in `mem`. Returns 0, or SPEC_BAD with the
 * reasons in `errors`. */
int issuer_file_read(struct login_row *ret, struct bytes text, struct arena *mem,
                     struct spec_errors *errors);

#endif
