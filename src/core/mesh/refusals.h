#ifndef KITH_MESH_REFUSALS_H
#define KITH_MESH_REFUSALS_H
/*
 * The connections from other hosts that this host's HAProxy refused. It parses HAProxy's log lines about them
 * (haproxy_tls.c has the formats), and formats them for users.
 */
#include "lib/base/buf.h"

#define REFUSAL_MARK "!" /* starts such a line; not a valid service name */

/* Appends the caller and the reason, on one line. Returns false and appends nothing if the line is not a refusal. */
bool refusal_print(struct buf *out, struct bytes line);

#endif
