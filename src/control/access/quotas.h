#ifndef KITH_CONTROL_QUOTAS_H
#define KITH_CONTROL_QUOTAS_H
/*
 * The limits of roles on keys, bytes and services. Nothing has an owner: what counts is all that the principal may
 * write or run, whoever made it. They are counted as this peer holds them when a request would add to them, so
 * requests that are under way at the same time can together go beyond a limit. What adds nothing is always taken.
 */
#include "control/common/context.h"

/* NULL, or which limit the request would go beyond; in mem. */
const char *quotas_excess(const struct context *c, const struct turn *t, const struct incoming *in,
                          const struct authority_subject *who, struct arena *mem);

#endif
