#ifndef KITH_CONTROL_RANKING_INTERNAL_H
#define KITH_CONTROL_RANKING_INTERNAL_H
/*
 * Operations on a host ranking that only placement simulations use.
 */
#include "core/control/placement/ranking.h"

/* Removes the host, if present. Invalidates pointers to hosts. */
void ranking_exclude_host(struct ranking *r, const struct ulid *node);

#endif
