#ifndef KITH_CONTROL_REBIND_H
#define KITH_CONTROL_REBIND_H
/*
 * Instances that kept running while their host's address changed.
 *
 * An instance that was never given its host's address (no ${addr} in its specification) follows the host. Any other may
 * be listening only on the previous address, so the host tests whether its ports are free on the current one. If none
 * is free, the instance listens on all addresses: it keeps running, and is published with the current address.
 * Otherwise it is published with the address that it has, and `on_change: restart` restarts it in its turn. If the host
 * no longer has that address, the instance is unreachable: it is unhealthy, and restarts immediately.
 */
#include "core/control/common/context.h"

struct local;

/* Its process was found running at the start; `says`: its row. */
void rebind_take_up(struct context *c, struct turn *t, struct local *i,
                    const struct instance_row *says);
/* The answer to what rebind_take_up() asked for. False: it is for another. */
bool rebind_claimed(struct context *c, struct turn *t, struct local *i,
                    const struct event_claimed *e);
/* It is started again: with the present address. */
void rebind_begin(struct local *i);

/* What its process was given as ${addr}. */
struct bytes rebind_given(const struct context *c, const struct local *i);
/* Where this host reaches it, for checks. */
struct bytes rebind_here(const struct context *c, const struct local *i);
/* Where others do. */
struct bytes rebind_told(const struct context *c, const struct local *i);

/* It serves nobody any more: it is to be restarted at once. */
bool rebind_is_lost(const struct local *i);
/* It is to be restarted in its turn. Not before the others have had HOST_HOLD to say which of them are, too; *at_us is
 * lowered to then. */
bool rebind_is_behind(const struct context *c, const struct turn *t, const struct local *i,
                      kith_time *at_us);

#endif
