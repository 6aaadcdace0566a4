#ifndef KITH_CONTROL_LAUNCH_H
#define KITH_CONTROL_LAUNCH_H
/* Builds the launch parameters of an instance: its ports, and its command line and environment with all ${...}
 * variables expanded. */
#include "core/control/host/local_instance.h"

struct context;

/* Environment variable with the fencing number, for instances that need a lease. */
#define LAUNCH_FENCE_ENV "KITH_FENCE"
/* default timeout of the before_start and before_stop hooks */
#define LAUNCH_HOOK_TIMEOUT_MS 30000u

/* Reserves a port for each port in the specification. If none is free, sets the instance's reason and returns false. */
bool launch_choose_ports(struct local_instances *locals, const struct turn *t,
                         struct local_instance *i);
/* Returns the instance's port of this name, or NULL. */
const struct bound_port *launch_find_port(const struct local_instance *i, struct bytes name);
/* Returns the current values of the instance's variables. */
struct spec_vars launch_get_values(const struct context *c, const struct local_instance *i);
/* Returns a copy of the hook with its variables resolved, allocated in mem. */
struct hook_spec launch_resolve_hook(const struct spec_vars *v, const struct hook_spec *hook,
                                     struct arena *mem);
/* Fills in i->run, with all variables resolved: before a start, and when it was found running after a restart of the
 * daemon. */
void launch_resolve(struct context *c, struct local_instance *i);

#endif
