#ifndef KITH_CONTROL_DRILL_H
#define KITH_CONTROL_DRILL_H
/*
 * A drill (`kith takeover --drill`): the cluster that stands by for a realm starts all of it beside, to see that it
 * can. Services run as drill-NAME, with KITH_DRILL=1, and speak of one another by these names; a copy of the keys
 * is below drill/. Jobs are left out, as is what the world outside would notice: names by which services are
 * reached from there, and what other clusters are told.
 *
 * They are applied as by a person, so whatever a service needs and this cluster lacks is said at once. What becomes
 * of them is control/federation/standby/drills.h.
 */
#include "control/commands/command.h"

/* Message take_realm; false: it is no drill. */
bool drill_take(struct control *c, struct turn *t, const struct incoming *in);

#endif
