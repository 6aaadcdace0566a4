#ifndef KITH_CONTROL_SPARE_INSTANCE_H
#define KITH_CONTROL_SPARE_INSTANCE_H
/*
 * Finds spares: healthy instances that their own slot (replica position) does not need, because the slot has another
 * instance or is beyond the service's count. Instead of stopping, a spare takes over a slot that lacks a healthy
 * instance. Services that use ${slot}, have persistent data (slot_data.h) or are not `partition: available` have no
 * spares.
 */
#include "core/control/catalog/service_status.h"

/* Returns a healthy instance of slot `from` or, if `from` is NULL, of any slot that has a second healthy one.
 * Returns NULL if there is none, or if the service is stateful, uses ${slot} or is not PARTITION_AVAILABLE. */
const struct instance *spare_instance_find(const struct catalog *c, const struct service *s,
                                           const struct slot *from);
/* Finds the lowest wanted slot that has not completed and has no healthy instance. Returns false if there is none. */
bool spare_instance_find_slot(const struct catalog *c, const struct service *s, struct slot *ret);

#endif
