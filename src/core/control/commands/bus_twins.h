#ifndef KITH_CONTROL_BUS_TWINS_H
#define KITH_CONTROL_BUS_TWINS_H
/*
 * The streams under `messages`, and functions without a path, have one name in the whole cluster. A clone, or a project
 * that is deployed under a second name, would take a share of the original's jobs and calls.
 *
 * Two services are twins if they have the same name within different stacks. The twin in the younger stack is deployed
 * without the streams and functions of the older one, unless it has `shared`, or has shared them before.
 */
#include "core/control/catalog/catalog.h"

/* Removes those from `next`, and sets bus.original. `current` may be NULL. Needs the stack's id. */
void bus_twins_separate(const struct catalog *c, struct service_spec *next,
                        const struct service_spec *current, struct arena *mem);

/* Returns a warning about a prepared service that has lost some, or that shares some unasked. Otherwise NULL. */
const char *bus_twins_warning(const struct catalog *c, const struct service_spec *spec,
                              struct arena *mem);

#endif
