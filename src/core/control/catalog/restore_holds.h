#ifndef KITH_CONTROL_RESTORE_HOLDS_H
#define KITH_CONTROL_RESTORE_HOLDS_H
/*
 * A hold keeps the instances of a stack or a slot from starting on empty data. They are placed and get their storage,
 * so a restore can fill it. A recovery sets the hold before it creates that storage, and releases it after the restore.
 *
 * A hold never expires, stops nothing and restores nothing, so one that is left behind cannot damage data.
 */
#include "core/control/catalog/backup_rows.h"

/* These return 0 or an error of state_put(). Without a slot, a release covers all slots of the service. */
int restore_holds_put(struct state *state, const struct restore_hold *hold);
int restore_holds_release(struct state *state, const struct restore_hold *hold);

/* Whether the slot or its stack is held. */
bool restore_holds_cover(const struct state *state, const struct service_spec *spec,
                         const struct slot *slot);
/* Returns why an instance must not start, in `mem`, or NULL. Volumes that are tied to a held slot count too. */
const char *restore_holds_wait_reason(const struct catalog *c, const struct service_spec *spec,
                                      const struct slot *slot, struct arena *mem);
/* Returns when the stack was last held, on the clock of t->now_us, or 0. */
kith_time restore_holds_last_held_us(const struct turn *t, struct bytes stack);

#endif
