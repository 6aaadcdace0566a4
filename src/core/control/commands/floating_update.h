#ifndef KITH_CONTROL_FLOATING_UPDATE_H
#define KITH_CONTROL_FLOATING_UPDATE_H
/* Gives the services of floating addresses (network/floating_service.h) the hosts and the port of the ingress. */
#include "core/state/turn.h"
#include "core/wire/gen/ingress.h"

struct control;

/* Those services run as root, so each is applied with the permissions of the request `in`, which has changed the
 * settings. Appends a warning to *text for each one that stays as it is. */
void floating_update_all(struct control *c, struct turn *t, const struct incoming *in,
                         const struct ingress_info *ingress, struct buf *text);

#endif
