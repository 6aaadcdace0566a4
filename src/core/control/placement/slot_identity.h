#ifndef KITH_CONTROL_SLOT_IDENTITY_H
#define KITH_CONTROL_SLOT_IDENTITY_H
/*
 * Keeps the host name of a container with data stable. Programs such as RabbitMQ store their data under that name.
 *
 * The default host name is the last 60 bits of the instance's id (network/attachment.h), so each instance of such a
 * slot inherits those bits from its predecessor. Hosts of every version then agree on the name. Without a predecessor,
 * they derive from the service's name and the slot, so a service that is created again matches its retained or
 * restored data.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"

/* Returns a new id for the slot's next instance. */
struct ulid slot_identity_next_id(const struct catalog *c, struct turn *t, const struct service *s,
                                  const struct slot *slot);

#endif
