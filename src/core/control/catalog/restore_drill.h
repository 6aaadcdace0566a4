#ifndef KITH_CONTROL_RESTORE_DRILL_H
#define KITH_CONTROL_RESTORE_DRILL_H
/*
 * The scratch service of `kith restore --drill`: one container with the image, environment and checks of a service, and
 * with volumes and a network of its own. It is in the service's stack, as only that opens the sealed environment.
 *
 * Its specification is built from a list of what it gets, so a new key of service files is left out of it.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

/* Returns NULL, or why the service cannot be isolated. *ret borrows from `of` and `mem`. Its name ends with a part of
 * `id`: under that of an earlier drill it would be bound to data that are being deleted. */
const char *restore_drill_spec(struct service_spec *ret, const struct service_spec *of,
                               const struct ulid *id, struct arena *mem);
/* False: no scratch service has such a name. */
bool restore_drill_may_be(struct bytes name, struct arena *mem);
/* The name of the service that this one is a drill of; empty: it is no scratch service. `spec` may be NULL. */
struct bytes restore_drill_origin(const struct service_spec *spec);
/* What the names of its volumes start with, in every drill of a service. The rest is their directory in a snapshot.
 * In mem. */
struct bytes restore_drill_prefix(const struct service_spec *scratch, struct arena *mem);

#endif
