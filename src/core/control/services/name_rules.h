#ifndef KITH_CONTROL_NAME_RULES_H
#define KITH_CONTROL_NAME_RULES_H
/*
 * Permission rules match names, and a renamed service can also be reached under its previous names, through DNS and
 * HTTP threads that know only names. So a role that restricts a service must do so under each of its names. Renames and
 * new roles are checked for this.
 */
#include "core/auth/authority.h"
#include "core/control/catalog/catalog.h"

/* The role denies the service by the name `from`, or makes that an exception to a wider rule, and does not by `to`.
 * *ret says by which rule. */
bool name_rules_escape(const struct role_row *role, struct bytes from, struct bytes to,
                       struct authority_verdict *ret);

/* NULL, or by which former name a service would escape the role; in mem. */
const char *name_rules_validate(const struct catalog *c, const struct role_row *role,
                                struct arena *mem);

#endif
