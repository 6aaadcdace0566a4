#ifndef KITH_CONTROL_SURPLUS_SLOTS_H
#define KITH_CONTROL_SURPLUS_SLOTS_H
/*
 * Withdraws the placements of slots (replica positions) that a service no longer needs, highest slots first. Instead of
 * stopping, a healthy instance may take over a lower slot that has no healthy instance (spare_instance.h).
 */
#include "core/control/catalog/service_status.h"
#include "core/state/turn.h"

struct context;

void surplus_slots_withdraw(struct context *c, struct turn *t, struct service *s);
void surplus_slots_withdraw_all(struct context *c, struct turn *t, struct service *s,
                                const char *why);

#endif
