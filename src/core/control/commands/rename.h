#ifndef KITH_CONTROL_RENAME_H
#define KITH_CONTROL_RENAME_H
/*
 * `kith rename` and its effects. A renamed service keeps its ULID, its instances, its data and its previous names,
 * under which other services still find it (catalog/references.h).
 *
 * The command is refused for services that others trust by name: those in a realm, and those listed under `allow:`.
 */
#include "core/control/commands/draft.h"

/* False: it cannot have this name, and r->text says why. */
bool rename_validate(struct draft *r, const struct service *s, struct bytes name);
void rename_service(struct draft *r, const struct service *s, struct bytes name);

/* Whether a name can be given to a service that is new, or to `taker`. False: it is a former name that is still in use,
 * which r->text says. */
bool rename_is_free(struct draft *r, struct bytes name, const struct service *taker);

/* Each specification that has a former name in it is applied again with the present one. Accepts or rejects. */
void rename_migrate(struct draft *r);

/* In the `to.number` of its alteration: the service had not had this name before. */
#define RENAME_NEW_NAME 1u

/* With the present names of the services that it refers to; in mem. It may be over the wire's bounds then. */
struct service_spec rename_reworded(const struct catalog *c, const struct service_spec *spec,
                                    struct arena *mem);

#endif
