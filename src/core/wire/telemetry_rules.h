#ifndef KITH_WIRE_TELEMETRY_RULES_H
#define KITH_WIRE_TELEMETRY_RULES_H
/* Validates and interprets the telemetry settings. A sink is a destination of exported data: OTLP logs, metrics or
 * traces, journald, or syslog. */
#include "core/wire/gen/telemetry.h"

#define TELEMETRY_SINKS           (TELEMETRY_SINK_SYSLOG + 1)
#define TELEMETRY_SINK_BIT(sink)  (1u << (sink))
#define TELEMETRY_INTERVAL_MIN_MS 1000u
#define TELEMETRY_INTERVAL_MAX_MS 3600000u

/* Returns false and appends the reason to *why if the settings are invalid. Does not check that the secrets exist or
 * that the CA certificates parse. */
bool telemetry_rules_check(const struct telemetry_settings *s, struct buf *why);

/* Returns a TELEMETRY_SINK_BIT() for each sink in use. Ignores sink names from later releases. */
uint32_t telemetry_rules_sinks(const struct telemetry_settings *s);

/* Returns when the sink was added, or 0 if it is not in use. */
int64_t telemetry_rules_since_ms(const struct telemetry_settings *s, enum telemetry_sink sink);

/* Appends the URL of an OTLP sink. Returns false if it has none. */
bool telemetry_rules_print_url(struct buf *out, const struct telemetry_settings *s,
                               enum telemetry_sink sink);

/* Whether `text` can be the value of a header. *ret is the text without the white space around it. */
bool telemetry_rules_header_value(struct bytes text, struct bytes *ret);
/* Names of headers are compared without regard to case. */
bool telemetry_rules_same_header(struct bytes a, struct bytes b);

enum syslog_transport { SYSLOG_UNIX, SYSLOG_TCP, SYSLOG_UDP };

struct syslog_address {
    enum syslog_transport transport;
    struct bytes host; /* a name or an address without brackets; SYSLOG_UNIX: the path */
    uint16_t port;
};

/* Parses a syslog address; empty means /dev/log. *ret borrows from `text`. Returns false if the address is invalid. */
bool telemetry_rules_parse_syslog(struct syslog_address *ret, struct bytes text);

#endif
