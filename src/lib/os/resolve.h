#ifndef KITH_OS_RESOLVE_H
#define KITH_OS_RESOLVE_H
/* Resolves a host name with the system's resolver, in a way that can be cancelled. */
#include "lib/base/bytes.h"

#include <sys/socket.h>

#define RESOLVE_ADDRESSES 4

struct resolved {
    struct sockaddr_storage addresses[RESOLVE_ADDRESSES]; /* the preferred one first */
    size_t count;
    const char *error; /* static; why `count` is 0 */
};

/* `host` is a name, or an address without brackets. Returns immediately when `cancel_fd` becomes readable. */
struct resolved resolve_host(struct bytes host, uint16_t port, int cancel_fd);

#endif
