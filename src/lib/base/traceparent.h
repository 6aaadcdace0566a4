#ifndef KITH_BASE_TRACEPARENT_H
#define KITH_BASE_TRACEPARENT_H
/*
 * The traceparent header. Source: W3C Trace Context, section 3.2. Only the mesh records spans: other parts propagate a
 * trace. An invalid value is treated as absent, and never causes a refusal.
 */
#include "lib/base/ulid.h"

#define TRACEPARENT_VARIABLE "TRACEPARENT" /* has it for a program, as with OpenTelemetry */

struct traceparent { /* a value, of version 00; empty: there is no trace */
    char s[56];
};
struct trace_text { /* a value: a trace id as it stands in the header */
    char s[33];
};

struct traceparent traceparent_read(struct bytes value);
/* Its trace id; zero: none. */
struct ulid traceparent_id(struct bytes value);
/* Where only the id was kept. The parent is named by a half of it, as the mesh names the first span of a trace. */
struct traceparent traceparent_of(const struct ulid *id);
struct trace_text traceparent_id_text(const struct ulid *id);

#endif
