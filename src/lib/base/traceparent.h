#ifndef KITH_BASE_TRACEPARENT_H
#define KITH_BASE_TRACEPARENT_H
/*
 * The traceparent header. Source: W3C Trace Context, section 3.2. Only the mesh records spans: other parts propagate a
 * trace. An invalid value is treated as absent, and never causes a refusal.
 */
#include "lib/base/ulid.h"

#define TRACEPARENT_VARIABLE "TRACEPARENT" /* environment variable, as in OpenTelemetry */

struct traceparent { /* a header value of version 00; empty: no trace */
    char s[56];
};
struct trace_text { /* a trace id in the header's hex form */
    char s[33];
};

struct traceparent traceparent_read(struct bytes value);
/* Returns the header's trace id, or zero if the header is invalid. */
struct ulid traceparent_id(struct bytes value);
/* Builds a header from only a trace id. The parent span id is one half of the trace id, which is also how the mesh
 * names the first span of a trace. */
struct traceparent traceparent_of(const struct ulid *id);
struct trace_text traceparent_id_text(const struct ulid *id);

#endif
