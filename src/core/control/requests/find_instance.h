#ifndef KITH_CONTROL_FIND_INSTANCE_H
#define KITH_CONTROL_FIND_INSTANCE_H
/* Finds the instance that a user's request refers to. */
#include "core/control/common/context.h"

/* By id, by a prefix of it that is unique, by SERVICE/SLOT, or by the name of a service that runs in one slot.
 * NULL: none, or several. */
const struct instance *find_instance(const struct context *c, struct bytes what);

/* For requests that need a process. While a slot's new instance has none, such as during an image pull, a name or
 * SERVICE/SLOT means the instance that it replaces. An id always means that very instance. */
const struct instance *find_instance_for_exec(const struct context *c, struct bytes what);

/* Why find_instance() returns NULL, and what to say instead. */
const char *find_instance_failure(const struct context *c, struct bytes what, struct arena *mem);

#endif
