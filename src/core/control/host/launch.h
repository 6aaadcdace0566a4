#ifndef KITH_CONTROL_LAUNCH_H
#define KITH_CONTROL_LAUNCH_H
/* What an instance is started with: its ports, its command line and its environment. */
#include "core/control/host/local.h"

struct context;

/* In the environment of what runs by a lease: its fencing number. */
#define LAUNCH_FENCE   "KITH_FENCE"
#define LAUNCH_HOOK_MS 30000u /* for what runs before a start or a stop, where nothing is said */

/* Holds a port for each that its specification names. False: there are none left, and it says so. */
bool launch_choose_ports(struct locals *locals, const struct turn *t, struct local *i);
/* The one of this name that it has; NULL: none. */
const struct bound_port *launch_port(const struct local *i, struct bytes name);
/* What its variables stand for now. */
struct values launch_values(const struct context *c, const struct local *i);
/* What runs beside it, with these. */
struct hook_spec launch_hook(const struct values *v, const struct hook_spec *hook,
                             struct arena *mem);
/* Fills in i->run, with all variables resolved: before a start, and when it was found running after a restart of the
 * daemon. */
void launch_resolve(struct context *c, struct local *i);

#endif
