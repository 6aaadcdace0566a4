#ifndef KITH_MESH_HAPROXY_QUOTE_H
#define KITH_MESH_HAPROXY_QUOTE_H
/* Users' text in HAProxy's configuration (configuration.txt, 2.2). */
#include "base/buf.h"

/* Appends one word that HAProxy reads as exactly this text. Not for log formats, in which % has a meaning. */
void haproxy_quote(struct buf *out, struct bytes text);

#endif
