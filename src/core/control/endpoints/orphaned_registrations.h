#ifndef KITH_CONTROL_ORPHANED_REGISTRATIONS_H
#define KITH_CONTROL_ORPHANED_REGISTRATIONS_H
/*
 * Probes orphaned registrations: endpoints that clients registered with a daemon that is now dead. The endpoints may
 * still work, so each host probes their ports itself, and keeps publishing those that respond. A probe connects only to
 * the address of the dead daemon's own host, so that a registration cannot make all hosts connect to an arbitrary
 * address. From ORPHANED_TIMEOUT after the loss, only ports that still respond are probed.
 */
#include "core/control/catalog/lost_hosts.h"
#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"

#define ORPHANED_TIMEOUT  KITH_MIN
#define ORPHANED_INTERVAL (1 * KITH_SEC) /* Probe interval in a small cluster. */
/* The interval grows with the cluster, because all hosts probe the same ports. */
#define ORPHANED_INTERVAL_MAX (5 * KITH_SEC)

/* Sends the probes that are due. Lowers *at_us to the time of the next call. */
void orphaned_reconcile(struct endpoint_set *ep, const struct context *c, struct lost_hosts *lost,
                        struct turn *t, kith_time *at_us);
/* Whether the registration's daemon is dead but its endpoint responds. `just_lost` also accepts a host that was lost
 * a moment ago, while probes are pending. */
bool orphaned_is_reachable(const struct context *c, const struct registration *r, bool just_lost);

#endif
