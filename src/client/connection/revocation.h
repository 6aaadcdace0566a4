#ifndef KITH_CONNECTION_REVOCATION_H
#define KITH_CONNECTION_REVOCATION_H
/* For commands that outlast failed requests, such as `kith logs -f`: tells a failure that no retry can end. */
#include "client/connection/connection.h"

/* Returns why the cluster refuses the connection's token or key, in conn->mem. Returns NULL if it accepts them, or does
 * not respond. */
const char *revocation_find(struct connection *conn);

#endif
