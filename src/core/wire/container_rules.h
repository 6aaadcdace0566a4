#ifndef KITH_WIRE_CONTAINER_RULES_H
#define KITH_WIRE_CONTAINER_RULES_H
/*
 * Validates container settings and mounts, beyond the size limits that the decoder enforces. The parser of service
 * files and the daemon apply the same rules; the daemon has to, because these values become paths and mount options of
 * a process that runs as root.
 */
#include "core/wire/gen/service.h"

/* The kernel's range for usage_limits.cpu_shares. */
#define CPU_SHARES_MIN     2u
#define CPU_SHARES_DEFAULT 1024u
#define CPU_SHARES_MAX     262144u

/* Each returns false and appends the reason to *why if the value is invalid. */
bool container_rules_check_mount(const struct mount_spec *mount, struct buf *why);
/* Also checks all mounts. */
bool container_rules_check(const struct service_spec *spec, struct buf *why);

/* Whether a mount covers this path of the container. */
bool container_rules_is_mounted(const struct container_spec *container, struct bytes path);

#endif
