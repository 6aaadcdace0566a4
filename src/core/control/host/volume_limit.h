#ifndef KITH_CONTROL_VOLUME_LIMIT_H
#define KITH_CONTROL_VOLUME_LIMIT_H
/*
 * Enforces the size limit of a volume, which a service sets in its mount. The volume is measured periodically, as in
 * disk_limit.h, because most file systems have no quota for a directory.
 *
 * An instance that can write to a volume above its limit is stopped in order. It waits on its host until the limit is
 * raised or the volume has shrunk. Readers keep running, and so does a service that mounts it without a limit.
 */
#include "core/control/common/context.h"
#include "core/control/host/local_instance.h"

#define VOLUME_LIMIT_INTERVAL (10 * KITH_SEC)

/* Returns the lower of `limit` and the service's limit for the volume. 0 is no limit, and `spec` may be NULL. */
uint64_t volume_limit_lower(uint64_t limit, const struct service_spec *spec, struct bytes volume);
/* Returns the lowest limit that an instance of this host sets for the volume, or 0. */
uint64_t volume_limit_find(const struct local_instances *locals, struct bytes volume);
/* Describes a volume above its limit, and the remedies. */
void volume_limit_print_excess(struct buf *out, const struct catalog *c, const struct volume *v,
                               uint64_t bytes, uint64_t limit);

bool volume_limit_is_exceeded(const struct context *c, const struct local_instance *i);
/* The same before a start. It publishes the reason. */
bool volume_limit_must_wait(struct context *c, struct turn *t, struct local_instance *i);
/* Describes the volume that has used the most of its limit, and returns that share in thousandths. */
uint64_t volume_limit_print_fullest(struct buf *out, const struct local_instances *locals,
                                    const struct context *c);

#endif
