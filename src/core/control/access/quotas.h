#ifndef KITH_CONTROL_QUOTAS_H
#define KITH_CONTROL_QUOTAS_H
/*
 * The quotas of roles on keys, bytes and services. Objects have no owner: everything that the principal may write or
 * run counts, regardless of who created it. Usage is counted from this host's state when a request would add to it, so
 * concurrent requests can together exceed a quota. A request that adds nothing is always accepted.
 */
#include "core/control/common/context.h"

/* Returns NULL if the request is within the quotas, or an error message in `mem`. */
const char *quotas_check(const struct context *c, const struct turn *t, const struct incoming *in,
                         const struct authority_subject *who, struct arena *mem);

#endif
