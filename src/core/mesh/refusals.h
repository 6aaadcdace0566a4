#ifndef KITH_MESH_REFUSALS_H
#define KITH_MESH_REFUSALS_H
/*
 * The connections from other hosts that this host's HAProxy refused. It parses HAProxy's log lines about them
 * (haproxy_tls.c has the formats), and formats them for users.
 */
#include "lib/base/buf.h"

#define REFUSAL_MARK "!" /* no service is called so */

/* Appends who it was and why, on one line. False, and nothing: the line tells of no refusal. */
bool refusal_print(struct buf *out, struct bytes line);

#endif
