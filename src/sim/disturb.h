#ifndef KITH_SIM_DISTURB_H
#define KITH_SIM_DISTURB_H
/*
 * Checks that healthy instances are not disturbed. It is a violation if a healthy instance is ordered to stop, although
 * no command, changed value, dependency or leaving host affected it, and
 *
 * - its slot has no other healthy instance in its part of the cluster, or only younger ones; or
 * - as far as its host knows, its service has no more healthy instances than its count. The host decides before it
 *   counts the instance's requests, so a surplus at that time is enough.
 *
 * It is also a violation if an instance is stopped for a new version while fewer instances are healthy than before the
 * update, and no host is away: the new version did not become healthy where it was tried.
 *
 * The other instances of the slot are evaluated by their real state, not by the registry. An instance that was healthy
 * or reachable DISTURB_GRACE ago still counts as such, because the deciding host could not know better yet.
 */
#include "sim/site.h"

#define DISTURB_GRACE (2 * KITH_SEC)

/* Call when a host counts the requests of an instance that it is about to stop. */
void disturb_on_drain(struct site_world *w, uint32_t host, const struct ulid *instance,
                      kith_time now_us);
/* Call before a host executes a signal effect. */
void disturb_check(struct site_world *w, uint32_t host, const struct effect_signal *signal,
                   kith_time now_us);

#endif
