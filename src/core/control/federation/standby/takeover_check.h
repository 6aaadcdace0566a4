#ifndef KITH_CONTROL_TAKEOVER_CHECK_H
#define KITH_CONTROL_TAKEOVER_CHECK_H
/*
 * Checks whether this standby cluster could start the services of a realm (a group of services and keys replicated from
 * another cluster). Secrets and services outside of the realm are not copied, and the hosts may differ. Each service is
 * checked on its own: all of them together may still exceed the free capacity.
 */
#include "core/control/catalog/realm_rows.h"

struct context;
struct turn;

/* The first obstacle and its remedy, in mem; NULL: none is known. */
const char *takeover_find_obstacle(struct context *c, struct turn *t, const struct realm *realm,
                                   struct arena *mem);

#endif
