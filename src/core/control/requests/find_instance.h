#ifndef KITH_CONTROL_FIND_INSTANCE_H
#define KITH_CONTROL_FIND_INSTANCE_H
/* Finds the instance that a user's request refers to. */
#include "core/control/common/context.h"

/* `what` is an id, a unique id prefix, SERVICE/SLOT, or the name of a service that runs in one slot. Returns NULL if
 * no instance or several match. */
const struct instance *find_instance(const struct context *c, struct bytes what);

/* For requests that need a process. While a slot's new instance has none, such as during an image pull, a name or
 * SERVICE/SLOT means the instance that it replaces. An id always means that very instance. */
const struct instance *find_instance_for_exec(const struct context *c, struct bytes what);

/* Returns the error message for a failed find_instance(), allocated in `mem`. */
const char *find_instance_error_text(const struct context *c, struct bytes what, struct arena *mem);

#endif
