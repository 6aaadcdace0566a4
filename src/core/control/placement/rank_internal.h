#ifndef KITH_CONTROL_RANK_INTERNAL_H
#define KITH_CONTROL_RANK_INTERNAL_H
/*
 * Operations on a host ranking that only placement simulations use.
 */
#include "core/control/placement/rank.h"

/* Removes the host, if present. Invalidates pointers to hosts. */
void tally_exclude_host(struct tally *t, const struct ulid *node);

#endif
