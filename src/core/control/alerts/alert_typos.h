#ifndef KITH_CONTROL_ALERT_TYPOS_H
#define KITH_CONTROL_ALERT_TYPOS_H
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

/* These return a warning in `mem`, such as "there is no service wbe: did you mean web?". It is empty if all names
 * exist. */
struct bytes alert_typos_check_silence(const struct context *c, const struct state *state,
                                       struct bytes what, struct arena *mem);
struct bytes alert_typos_check_rules(const struct context *c, const struct alert_rules *applied,
                                     struct arena *mem);
/* For remediation workflows: warns about a disabled workflow that is not in `builtin`, and about unknown alert
 * rules. */
struct bytes alert_typos_check_flows(const struct state *state, const struct heal_flows *applied,
                                     const struct heal_flow *builtin, uint32_t builtin_n,
                                     struct arena *mem);

#endif
