#include "core/mesh/haproxy_trace.h"

#define SET    "  http-request set-var"
#define RANDOM "uuid(),regsub(-,,g)" /* 32 hexadecimal digits */
#define HEADER "req.fhdr(traceparent)"

/* The first span of a trace is named by the second half of the trace's id: another random number would cost more than
 * all other rules together. */
#define ROOT "  http-request set-header traceparent 00-%[var(txn.id)]-%[var(txn.id),bytes(16,16)]-"

#define PROPAGATE                                                                                  \
    SET "(txn.id) " RANDOM " unless { req.hdr(traceparent) -m found }\n" ROOT                      \
        "01 if { var(txn.id) -m found }\n"

/* Later versions of the header may append fields. */
#define WELL_FORMED "'^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}(-.*)?$'"
#define FORBIDDEN   "'^(ff|00.{53}-|..-0{32}|.{36}0{16})'"

#define HAS_PARENT "{ var(txn.parent) -m found }"
#define IS_SAMPLED "{ var(txn.flags) -m found }"

/* Of the flags, `sampled` (1) and `random` (2) are defined. */
#define READ_PARENT                                                                                \
    SET "(txn.parent) " HEADER " if { req.fhdr_cnt(traceparent) eq 1 } { " HEADER                  \
        " -m reg " WELL_FORMED " } !{ " HEADER " -m reg " FORBIDDEN " }\n"                         \
        "  http-request del-header tracestate unless " HAS_PARENT "\n" SET                         \
        "(txn.flags) str(01) if { var(txn.parent) -m reg '^.{54}[159d]' }\n" SET                   \
        "(txn.flags) str(03) if { var(txn.parent) -m reg '^.{54}[37bf]' }\n" SET                   \
        "(txn.id) var(txn.parent),field(2,-) if " IS_SAMPLED "\n" SET "(txn.id) " RANDOM           \
        " unless " HAS_PARENT "\n"

/* Text from the client is logged in hexadecimal, so it cannot add words to the line. The path has no query. */
#define FORWARD                                                                                    \
    SET "(txn.span) " RANDOM ",bytes(16,16) if " IS_SAMPLED "\n"                                   \
        "  http-request set-header traceparent "                                                   \
        "00-%[var(txn.id)]-%[var(txn.span)]-%[var(txn.flags)] if " IS_SAMPLED "\n" ROOT            \
        "00 if !" IS_SAMPLED " !" HAS_PARENT "\n" SET                                              \
        "-fmt(txn.trace) '%[var(txn.id)]:%[var(txn.span)]:%[var(txn.parent),field(3,-)]:"          \
        "%[var(txn.at)]:%[method,bytes(0,16),hex]:"                                                \
        "%[req.fhdr(x-forwarded-proto),bytes(0,8),hex]:%[req.fhdr(host),bytes(0,264),hex]:"        \
        "%[path,bytes(0,257),hex]' if " IS_SAMPLED "\n"

const char *haproxy_trace_format(const struct mesh_tracing *tracing)
{
    return tracing->on ? " %[var(txn.trace)] %[date(0,us)]" : "";
}

void haproxy_trace_write_rules(struct buf *out, const struct mesh_tracing *tracing)
{
    if (!tracing->on) {
        buf_str(out, PROPAGATE);
        return;
    }
    buf_str(out, READ_PARENT);
    buf_printf(out, SET "(txn.flags) str(01) if !" HAS_PARENT " { rand(1000000) lt %u }\n",
               (unsigned)tracing->sample_ppm);
    buf_str(out, FORWARD);
}
