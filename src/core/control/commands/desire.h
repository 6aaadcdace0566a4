#ifndef KITH_CONTROL_DESIRE_H
#define KITH_CONTROL_DESIRE_H
/*
 * The desired state of a service: its creation, `kith stop` and `kith rm`.
 *
 * The coordinator deletes a removed service when none of its instances runs (placement/removal.h). With `force`, the
 * host that receives the command deletes the rows immediately, so it depends on no other host and on nothing in these
 * rows; the instances stop when their hosts receive the change. With `purge`, the data is dropped as by `kith data
 * --remove`, each directory once its instance has exited.
 */
#include "core/control/commands/draft.h"

/* A restart stamp that is later than the service's, and the same wherever the command arrives. */
uint64_t desire_stamp(const struct draft *r, const struct service *s);
void desire_set(struct draft *r, const struct ulid *id, enum desired desired);
void desire_create(struct draft *r, const struct service_spec *spec, const struct ulid *id,
                   const struct ulid *spec_id, enum desired desired);

/* As with `force`, and whatever needs it. */
void desire_remove_now(struct draft *r, const struct service *s);
/* Stops or removes a service, and with cascade those that need it. False: they are in the way, which r->text says. */
bool desire_end(struct draft *r, const struct service *s, const struct change *request);
/* What `force` and `purge` remove of a name or id that is no service in working order. False: there is nothing. */
bool desire_end_remains(struct draft *r, const struct change *request);

#endif
