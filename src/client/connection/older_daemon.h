#ifndef KITH_CONNECTION_OLDER_DAEMON_H
#define KITH_CONNECTION_OLDER_DAEMON_H
/* A daemon of an earlier release does not respond to unknown requests, and ignores unknown fields. */
#include "client/connection/connection.h"

struct older_daemon {
    const char *version; /* such as "0.2" */
    uint32_t feature;    /* its level (core/state/members.h) */
};

/* NULL: the connected daemon is not older, or that cannot be found out. It costs a request. */
const struct older_daemon *older_daemon_find(struct connection *conn, int timeout_ms);

/* What the connected daemon would ignore in this request, as in "hosts ... do not support X"; NULL: nothing. */
const char *older_daemon_ignores(struct connection *conn, enum wire_kind kind, const void *request,
                                 int timeout_ms);

#endif
