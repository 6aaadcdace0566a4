#ifndef KITH_CONTROL_NAME_RULES_H
#define KITH_CONTROL_NAME_RULES_H
/*
 * Permission rules match names, and a renamed service can also be reached under its previous names, through DNS and
 * HTTP threads that know only names. So a role that restricts a service must do so under each of its names. Renames and
 * new roles are checked for this.
 */
#include "core/auth/authority.h"
#include "core/control/catalog/catalog.h"

/* Whether the name `to` bypasses a restriction that the role has on the service name `from`: a denial, or an
 * exception to a wider rule. *ret is set to the verdict for `from`, with its rule. */
bool name_rules_is_bypassed(const struct role_row *role, struct bytes from, struct bytes to,
                            struct authority_verdict *ret);

/* Returns an error message in `mem` if a service's previous name would bypass the role, otherwise NULL. */
const char *name_rules_validate(const struct catalog *c, const struct role_row *role,
                                struct arena *mem);

#endif
