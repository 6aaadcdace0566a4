#ifndef KITH_CONTROL_STACK_HOLDS_H
#define KITH_CONTROL_STACK_HOLDS_H
/*
 * The hold on a stack that moves from or to Docker (client/docker/docker_import.h). A held stack has no published ports
 * and no ingress routes, and its scheduled jobs do not start. So it acknowledges no write, and its data can still be
 * discarded. Except while it is verified, its instances stop too, dependents first.
 *
 * A hold never expires. So after a kill or a reboot, at most one side has clients. The volumes of a held stack do
 * not fail over, because the move reads or writes them on their present host.
 */
#include "core/control/catalog/backup_rows.h"
#include "core/wire/gen/transfer.h"

/* Returns zeros if there is no hold. The result borrows from the state. */
struct stack_hold_row stack_holds_get(const struct state *state, struct bytes stack);
/* STACK_HOLD_NONE releases it. Returns 0 or an error of state_put(). */
int stack_holds_put(struct state *state, const struct stack_hold_row *hold);
struct backup_key stack_holds_key(struct bytes stack); /* in table backup */
bool stack_holds_is_row(const struct row *row);

/* Whether the stack of this service has any hold. `spec` may be NULL. */
bool stack_holds_cover(const struct state *state, const struct service_spec *spec);
/* Whether an import may be writing to this volume, or to one that is tied to it. */
bool stack_holds_is_importing(const struct catalog *c, struct bytes volume);
/* These return why an instance must not start, and why it must stop now, or NULL. */
const char *stack_holds_wait_reason(const struct state *state, const struct service_spec *spec);
const char *stack_holds_stop_reason(const struct catalog *c, const struct service_spec *spec);
/* Returns, in `mem`, why a release of the stack could not start, or NULL. An import deploys under its own hold. */
const char *stack_holds_refuse_release(const struct state *state, struct bytes stack,
                                       struct arena *mem);

/* Returns when the stack's instances were last kept from starting, on the clock of t->now_us, or 0. */
kith_time stack_holds_last_stopped_us(const struct turn *t, struct bytes stack);

#endif
