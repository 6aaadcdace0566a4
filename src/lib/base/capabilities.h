#ifndef KITH_BASE_CAPABILITIES_H
#define KITH_BASE_CAPABILITIES_H
/* Linux capabilities by name. A set has bit N for the capability with number N, as in capabilities(7). */
#include "lib/base/bytes.h"

#define CAPABILITIES_COUNT 41u
#define CAPABILITIES_ALL   ((UINT64_C(1) << CAPABILITIES_COUNT) - 1)

#define CAPABILITY_NET_BIND_SERVICE (UINT64_C(1) << 10)
#define CAPABILITY_NET_RAW          (UINT64_C(1) << 13)

/* Podman's default: CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, SETGID, SETUID, SETPCAP, NET_BIND_SERVICE, SYS_CHROOT
 * and SETFCAP. */
#define CAPABILITIES_PODMAN UINT64_C(0x800405fb)
/* Docker's default adds NET_RAW, MKNOD and AUDIT_WRITE. */
#define CAPABILITIES_DOCKER UINT64_C(0xa80425fb)

/* Returns the set for a name such as "NET_ADMIN", "cap_net_admin" or "ALL", or 0 for an unknown name. */
uint64_t capabilities_parse(struct bytes name);

/* Without the prefix CAP_. `number` is below CAPABILITIES_COUNT. */
const char *capabilities_name(unsigned number);

/* Returns Docker's defaults. NET_RAW is omitted on the host's network, where it could read the host's traffic. */
uint64_t capabilities_safe_set(bool own_network);

#endif
