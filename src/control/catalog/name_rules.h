#ifndef KITH_CONTROL_NAME_RULES_H
#define KITH_CONTROL_NAME_RULES_H
/*
 * Rules go by names, and a renamed service answers by its former ones, too: by DNS and HTTP from threads that know
 * names alone. So a role that restricts a service has to do so by each of them. Renames and new roles are checked.
 */
#include "auth/authority.h"
#include "control/catalog/catalog.h"

/* The role denies the service by the name `from`, or makes that an exception to a wider rule, and does not by `to`.
 * *ret says by which rule. */
bool name_rules_escape(const struct role_row *role, struct bytes from, struct bytes to,
                       struct authority_verdict *ret);

/* NULL, or by which former name a service would escape the role; in mem. */
const char *name_rules_vet(const struct catalog *c, const struct role_row *role, struct arena *mem);

#endif
