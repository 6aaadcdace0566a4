#ifndef KITH_WIRE_MOUNT_TRAITS_H
#define KITH_WIRE_MOUNT_TRAITS_H
/* Classifies mounts by the data that they may hold. core/control/catalog/service_data.h builds on this. */
#include "core/wire/gen/service.h"

/* Whether `path` is `directory` or below it. Both are normalized and absolute. */
bool mount_path_is_within(struct bytes directory, struct bytes path);

/* Whether the mount is a host path other than the system files that every host has. */
bool mount_is_host_data(const struct mount_spec *m);

/* Whether the mount is a writable host path, other than the time zone, which Compose files often mount without :ro. */
bool mount_writes_to_host(const struct mount_spec *m);

/* Whether a service with this mount has `data: state` by default. */
bool mount_implies_state(const struct mount_spec *m);

/* Whether the container mounts a part of its slot's data directory. */
bool mount_has_slot_data(const struct container_spec *container);

/* Whether the mount is a single shipped file that the container may write to. */
bool mount_is_writable_file(const struct mount_spec *m);
/* Whether the service, which may be NULL, has such a mount. */
bool mount_has_writable_file(const struct service_spec *spec);

/* Returns the service's mount at `target`, or NULL. `spec` may be NULL. */
const struct mount_spec *mount_find(const struct service_spec *spec, struct bytes target);

#endif
