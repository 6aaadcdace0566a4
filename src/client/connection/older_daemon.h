#ifndef KITH_CONNECTION_OLDER_DAEMON_H
#define KITH_CONNECTION_OLDER_DAEMON_H
/* Detects whether the connected daemon runs an earlier release. Such a daemon does not respond to unknown requests,
 * and ignores unknown fields. */
#include "client/connection/connection.h"

struct older_daemon {
    const char *version; /* such as "0.2" */
    uint32_t feature;    /* feature level (core/state/members.h) */
};

/* Returns NULL if the connected daemon is not older than 0.3.0, or its version is unknown. Costs one request. */
const struct older_daemon *older_daemon_find(struct connection *conn, int timeout_ms);

/* These also work with a token. */
bool older_daemon_is_at_most_0_4(struct connection *conn, int timeout_ms);
bool older_daemon_is_before_0_4(struct connection *conn, int timeout_ms);

/* If the connected daemon would ignore part of the request, returns a phrase such as "do not support X". Otherwise
 * returns NULL. */
const char *older_daemon_check_request(struct connection *conn, enum wire_kind kind,
                                       const void *request, int timeout_ms);

#endif
