#ifndef KITH_MESH_HAPROXY_FORWARDED_H
#define KITH_MESH_HAPROXY_FORWARDED_H
/*
 * The headers from which an application learns about its client: X-Forwarded-For, -Proto, -Host and -Port, X-Real-IP
 * and Forwarded (RFC 7239). The ingress writes each of them exactly once.
 *
 * Only a trusted proxy contributes values. X-Forwarded-For is read from the right for as long as the addresses are
 * trusted; the first other address is the client, and what that client sent is dropped.
 */
#include "lib/base/buf.h"

#define HAPROXY_TRUSTED "trusted.list"

/* Writes the content of HAPROXY_TRUSTED. */
void haproxy_forwarded_write_list(struct buf *out, const struct bytes *ranges, uint32_t n);
/* Writes the rules for the frontend. `has_trusted`: HAPROXY_TRUSTED is not empty. */
void haproxy_forwarded_write_rules(struct buf *out, bool has_trusted);

#endif
