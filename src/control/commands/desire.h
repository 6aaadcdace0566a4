#ifndef KITH_CONTROL_DESIRE_H
#define KITH_CONTROL_DESIRE_H
/*
 * Whether a service is to be there, and to run: its creation, `kith stop` and `kith rm`.
 *
 * A removed service goes when nothing of it runs any more, by its coordinator (placement/removal.h). With `force` the
 * peer that is asked deletes its rows itself and at once, so it depends on no other host and on nothing in these rows;
 * the instances stop when their hosts hear of it. With `purge` its data are dropped as by `kith data --remove`, each
 * folder once its instance has ended.
 */
#include "control/commands/draft.h"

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
