#ifndef KITH_CONTROL_ALERT_MISNAMED_H
#define KITH_CONTROL_ALERT_MISNAMED_H
/*
 * Finds names in silences and rules that match nothing. Such a name is usually a typing error, which would otherwise
 * show only when a notification is sent or missed. It may also name something that is created later, so it causes a
 * warning and not an error.
 */
#include "core/wire/gen/alert.h"
#include "core/wire/gen/heal.h"
#include "lib/base/arena.h"

struct context;
struct state;

/* "there is no service wbe: did you mean web?" in mem; empty: all that is named is there. */
struct bytes misnamed_silence(const struct context *c, const struct state *state, struct bytes what,
                              struct arena *mem);
struct bytes misnamed_rules(const struct context *c, const struct alert_rules *put,
                            struct arena *mem);
/* Of work flows: one to be off that is none of `ready`, and alerts that no rule makes. */
struct bytes misnamed_flows(const struct state *state, const struct heal_flows *put,
                            const struct heal_flow *ready, uint32_t ready_n, struct arena *mem);

#endif
