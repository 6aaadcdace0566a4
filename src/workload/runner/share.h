#ifndef KITH_RUNNER_SHARE_H
#define KITH_RUNNER_SHARE_H
/* Resolves the server of an NFS or CIFS mount, as Docker does, because the kernel accepts only an address. */
#include "workload/runtime/container.h"

/* Puts the address into the option `addr`. The name is that option's value, or else the SERVER of a CIFS source
 * //SERVER/SHARE. Other mounts stay unchanged. Returns the name if it does not resolve, otherwise NULL. */
const char *share_resolve_server(struct container_mount *m, struct arena *mem);

#endif
