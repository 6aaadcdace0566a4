#ifndef KITH_CONTROL_RESTORE_DRILL_H
#define KITH_CONTROL_RESTORE_DRILL_H
/*
 * A restore drill (`kith restore --drill`) tests a backup by restoring it into a temporary scratch service: one
 * container with the image, environment and checks of the original service, and with its own volumes and network. The
 * scratch service is in the original's stack, because only that stack can decrypt the sealed environment.
 *
 * Its specification is built from an allowlist of fields, so a new service file key is excluded by default.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

/* Ends the error of a drill that says nothing about the backup. */
#define RESTORE_DRILL_NO_CHECK                                                                     \
    "starts on the restored data, but it has no health check, so the drill cannot tell whether they are usable: add one"

/* Builds the scratch service's specification. Returns NULL, or why the service cannot be isolated. *ret borrows from
 * `source` and `mem`. Its name ends with a part of `id`, because the name of an earlier drill would bind it to data
 * that is being deleted. */
const char *restore_drill_build_spec(struct service_spec *ret, const struct service_spec *source,
                                     const struct ulid *id, struct arena *mem);
/* Returns false if no scratch service can have this name. */
bool restore_drill_name_matches(struct bytes name, struct arena *mem);
/* Whether the name ends as that of a scratch service does. */
bool restore_drill_is_scratch_name(struct bytes name);
/* Returns the name of the service that `spec` tests; empty if it is not a scratch service. `spec` may be NULL. */
struct bytes restore_drill_origin(const struct service_spec *spec);
/* Returns, in `mem`, the prefix of the scratch volumes' names, which is the same for every drill of a service. The
 * rest of a name is the volume's directory in a snapshot. */
struct bytes restore_drill_prefix(const struct service_spec *scratch, struct arena *mem);
/* Whether the name has such a prefix. */
bool restore_drill_is_scratch_volume(struct bytes name, struct arena *mem);

#endif
