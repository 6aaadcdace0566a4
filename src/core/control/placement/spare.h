#ifndef KITH_CONTROL_SPARE_H
#define KITH_CONTROL_SPARE_H
/*
 * Healthy instances that their own slot does not need, because it has another instance or is beyond the count. Instead
 * of stopping, such an instance takes over a slot that lacks a healthy one. This does not apply to services that use
 * ${slot} or have persistent data (hold.h), whose instances are tied to their slots.
 */
#include "core/control/catalog/service_status.h"

/* Returns a healthy instance of slot `from` or, if `from` is NULL, of any slot that has a second healthy one.
 * Returns NULL if there is none. */
const struct instance *spare_find(const struct catalog *c, const struct service *s,
                                  const struct slot *from);
/* Finds the lowest wanted slot that has not completed and has no healthy instance. Returns false if there is none. */
bool spare_find_target(const struct catalog *c, const struct service *s, struct slot *ret);

#endif
