#ifndef KITH_MESH_HAPROXY_TRACE_H
#define KITH_MESH_HAPROXY_TRACE_H
/*
 * The rules by which a service's frontend handles `traceparent`. Source: W3C Trace Context, sections 3 and 4.
 *
 * With tracing off, an existing header is forwarded unchanged, and a missing one is added. With tracing on:
 *
 *     the request has           sampled                    forwarded header
 *     a valid, sampled parent   yes                        the same trace, a new span id
 *     a valid, unsampled one    no                         unchanged
 *     none, or an invalid one   by the configured share    a new trace; `tracestate` is removed
 *
 * The log line of a sampled request ends with its span (requests.h).
 */
#include "core/mesh/mesh.h"

/* The end of the frontend's log-format. */
const char *haproxy_trace_format(const struct mesh_tracing *tracing);
/* The rules need the variable txn.at, the time at which the request arrived. */
void haproxy_trace_write_rules(struct buf *out, const struct mesh_tracing *tracing);

#endif
