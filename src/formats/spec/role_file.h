#ifndef KITH_SPEC_ROLE_FILE_H
#define KITH_SPEC_ROLE_FILE_H
/*
 * Roles as users write them, one per document (docs/guides/secure/rbac.md):
 *
 *     role: shop
 *     rules:
 *       - {may: run, on: "service:shop-*"}
 *       - {deny: "key:shop/payment"}
 *     limits: {requests: 100}
 */
#include "core/wire/gen/access.h"
#include "formats/spec/errors.h"

/* Sets the roles of *ret, allocated in `mem`. Returns 0, or SPEC_BAD with the reasons in `errors`. */
int role_file_read(struct put_roles *ret, struct bytes text, struct arena *mem,
                   struct spec_errors *errors);
/* Writes the role as one document of a role file. */
void role_file_write(struct buf *out, const struct role_row *role);

#endif
