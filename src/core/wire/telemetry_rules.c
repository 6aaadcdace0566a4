#include "core/wire/telemetry_rules.h"

#include "core/wire/config_rules.h"
#include "lib/base/ascii.h"

#include <string.h>

#define HEADER_NAME_MAX 128
#define SOCKET_PATH_MAX 107 /* sockaddr_un.sun_path */
#define COUNT(array)    (sizeof(array) / sizeof((array)[0]))

/* ---- addresses ---- */

static struct bytes skip_bytes(struct bytes text, size_t n)
{
    return n ? bytes_of(text.data + n, text.len - n) : text;
}

static bool skip_prefix(struct bytes *text, const char *prefix)
{
    if (!bytes_starts(*text, bytes_str(prefix)))
        return false;
    *text = skip_bytes(*text, strlen(prefix));
    return true;
}

/* Returns the length of the prefix that consists of letters, digits and `symbols`. */
static size_t span_length(struct bytes text, const char *symbols)
{
    size_t n = 0;

    for (; n < text.len; n++) {
        uint8_t c = text.data[n];

        if (!ascii_is_alnum(c) && !(c && strchr(symbols, c)))
            break;
    }
    return n;
}

/* Removes HOST or HOST:PORT from the start of *text. Without a port *ret_port is 0. */
static bool take_authority(struct bytes *text, struct bytes *ret_host, uint16_t *ret_port)
{
    bool brackets = skip_prefix(text, "[");
    uint64_t port;

    *ret_host = bytes_of(text->data, span_length(*text, brackets ? ":." : ".-_"));
    *text = skip_bytes(*text, ret_host->len);
    *ret_port = 0;
    if (!ret_host->len || (brackets && !skip_prefix(text, "]")))
        return false;
    if (!skip_prefix(text, ":"))
        return true;
    if (!ascii_take_number(text, UINT16_MAX, &port))
        return false;
    *ret_port = (uint16_t)port;
    return port > 0;
}

/* User information and queries are refused: they often hold credentials, and every viewer sees the URL. */
static bool is_url(struct bytes text)
{
    struct bytes host;
    uint16_t port;

    if (!(skip_prefix(&text, "http://") || skip_prefix(&text, "https://")) ||
        !take_authority(&text, &host, &port))
        return false;
    return !text.len || (text.data[0] == '/' && span_length(text, "/.-_~%:+=,") == text.len);
}

bool telemetry_rules_parse_syslog(struct syslog_address *ret, struct bytes text)
{
    *ret = (struct syslog_address){.transport = SYSLOG_UNIX, .host = bytes_str("/dev/log")};
    if (!text.len)
        return true;
    if (skip_prefix(&text, "unix://")) {
        ret->host = text;
        return text.len > 1 && text.len <= SOCKET_PATH_MAX && text.data[0] == '/' &&
               span_length(text, "/.-_@+") == text.len;
    }
    if (skip_prefix(&text, "tcp://"))
        ret->transport = SYSLOG_TCP;
    else if (skip_prefix(&text, "udp://"))
        ret->transport = SYSLOG_UDP;
    else
        return false;
    return take_authority(&text, &ret->host, &ret->port) && ret->port && !text.len;
}

/* ---- sinks ---- */

static const char *const signals[] = {[TELEMETRY_SINK_OTLP_LOGS] = "logs",
                                      [TELEMETRY_SINK_OTLP_METRICS] = "metrics",
                                      [TELEMETRY_SINK_OTLP_TRACES] = "traces"};

static struct bytes signal_url(const struct telemetry_settings *s, enum telemetry_sink sink)
{
    return sink == TELEMETRY_SINK_OTLP_LOGS      ? s->logs_endpoint
           : sink == TELEMETRY_SINK_OTLP_METRICS ? s->metrics_endpoint
                                                 : s->traces_endpoint;
}

int64_t telemetry_rules_since_ms(const struct telemetry_settings *s, enum telemetry_sink sink)
{
    for (uint32_t i = 0; i < s->starts_n; i++) {
        if (s->starts[i].sink == sink)
            return s->starts[i].at_ms;
    }
    return 0;
}

bool telemetry_rules_print_url(struct buf *out, const struct telemetry_settings *s,
                               enum telemetry_sink sink)
{
    struct bytes specific = signal_url(s, sink), base = s->endpoint;

    if (sink >= COUNT(signals) || (!specific.len && !base.len))
        return false;
    while (base.len && base.data[base.len - 1] == '/')
        base.len--;
    if (specific.len)
        buf_append(out, specific.data, specific.len);
    else
        buf_printf(out, BYTES_FMT "/v1/%s", BYTES_ARG(base), signals[sink]);
    return true;
}

static uint32_t parse_log_sink(struct bytes name)
{
    return bytes_equal_str(name, "otlp")       ? TELEMETRY_SINK_BIT(TELEMETRY_SINK_OTLP_LOGS)
           : bytes_equal_str(name, "journald") ? TELEMETRY_SINK_BIT(TELEMETRY_SINK_JOURNALD)
           : bytes_equal_str(name, "syslog")   ? TELEMETRY_SINK_BIT(TELEMETRY_SINK_SYSLOG)
                                               : 0;
}

uint32_t telemetry_rules_sinks(const struct telemetry_settings *s)
{
    uint32_t sinks = 0;

    for (uint32_t i = 0; i < s->logs_n; i++)
        sinks |= parse_log_sink(s->logs[i]);
    if (s->metrics_interval_ms)
        sinks |= TELEMETRY_SINK_BIT(TELEMETRY_SINK_OTLP_METRICS);
    if (s->traces)
        sinks |= TELEMETRY_SINK_BIT(TELEMETRY_SINK_OTLP_TRACES);
    return sinks;
}

/* ---- headers ---- */

bool telemetry_rules_header_value(struct bytes text, struct bytes *ret)
{
    *ret = text = ascii_trim(text, " \t\r\n");
    for (size_t i = 0; i < text.len; i++) {
        if ((text.data[i] < ' ' && text.data[i] != '\t') || text.data[i] == 0x7f)
            return false;
    }
    return text.len && text.len <= EFFECT_TELEMETRY_SECRETS_MAX;
}

static uint8_t to_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

bool telemetry_rules_same_header(struct bytes a, struct bytes b)
{
    size_t i = 0;

    while (i < a.len && i < b.len && to_lower(a.data[i]) == to_lower(b.data[i]))
        i++;
    return i == a.len && i == b.len;
}

static bool is_reserved(struct bytes name)
{
    static const char *const names[] = {"connection",   "content-encoding", "content-length",
                                        "content-type", "expect",           "transfer-encoding"};

    for (size_t i = 0; i < COUNT(names); i++) {
        if (telemetry_rules_same_header(name, bytes_str(names[i])))
            return true;
    }
    return false;
}

static bool suggests_credential(struct bytes name)
{
    static const char *const words[] = {"auth", "cookie", "key", "password", "secret", "token"};

    for (size_t i = 0; i < COUNT(words); i++) {
        struct bytes word = bytes_str(words[i]);

        for (size_t at = 0; at + word.len <= name.len; at++) {
            if (telemetry_rules_same_header(bytes_of(name.data + at, word.len), word))
                return true;
        }
    }
    return false;
}

/* Plain headers come before those from secrets. */
static const struct pair *header_at(const struct telemetry_settings *s, uint32_t i)
{
    return i < s->headers_n ? &s->headers[i] : &s->secret_headers[i - s->headers_n];
}

static const char *header_problem(const struct telemetry_settings *s, uint32_t i)
{
    const struct pair *header = header_at(s, i);
    struct bytes value;

    if (header->key.len > HEADER_NAME_MAX || !config_rules_is_token(header->key))
        return "is not the name of a header";
    if (is_reserved(header->key))
        return "is set by Kith";
    for (uint32_t k = 0; k < i; k++) {
        if (telemetry_rules_same_header(header->key, header_at(s, k)->key))
            return "is given twice";
    }
    if (i < s->headers_n && suggests_credential(header->key))
        return "holds a credential: store its value with `kith secret set NAME`, and use --secret HEADER=NAME";
    return telemetry_rules_header_value(header->value, &value) ? NULL : "needs a value of one line";
}

static bool check_headers(const struct telemetry_settings *s, struct buf *why)
{
    for (uint32_t i = 0; i < s->headers_n + s->secret_headers_n; i++) {
        const char *problem = header_problem(s, i);

        if (problem) {
            buf_printf(why, "the header \"" BYTES_FMT "\" %s", BYTES_ARG(header_at(s, i)->key),
                       problem);
            return false;
        }
    }
    return true;
}

/* ---- all settings ---- */

static bool has_signal_path(struct bytes url, const char *signal)
{
    size_t len = strlen("/v1/") + strlen(signal);

    url.len -= url.len && url.data[url.len - 1] == '/';
    struct bytes path = url.len > len ? bytes_of(url.data + url.len - len, len) : url;

    return skip_prefix(&path, "/v1/") && bytes_equal_str(path, signal);
}

static bool check_endpoints(const struct telemetry_settings *s, struct buf *why)
{
    uint32_t sinks = telemetry_rules_sinks(s);

    for (unsigned sink = 0; sink < COUNT(signals); sink++) {
        struct bytes specific = signal_url(s, (enum telemetry_sink)sink);

        if ((specific.len && !is_url(specific)) || (s->endpoint.len && !is_url(s->endpoint))) {
            buf_str(why, "an endpoint is an http or https URL without a user or a query, such as "
                         "http://collector.example:4318");
            return false;
        }
        if (has_signal_path(s->endpoint, signals[sink])) {
            buf_printf(why,
                       "Kith appends /v1/%s to the endpoint: omit it, or give --endpoint %s=URL",
                       signals[sink], signals[sink]);
            return false;
        }
        if ((sinks & TELEMETRY_SINK_BIT(sink)) && !specific.len && !s->endpoint.len) {
            buf_printf(why, "%s need an OTLP receiver: add --endpoint URL", signals[sink]);
            return false;
        }
    }
    return true;
}

bool telemetry_rules_check(const struct telemetry_settings *s, struct buf *why)
{
    struct syslog_address address;

    for (uint32_t i = 0; i < s->logs_n; i++) {
        if (!parse_log_sink(s->logs[i])) {
            buf_printf(why, "logs cannot go to \"" BYTES_FMT "\": choose otlp, journald or syslog",
                       BYTES_ARG(s->logs[i]));
            return false;
        }
    }
    if (!telemetry_rules_parse_syslog(&address, s->syslog)) {
        buf_str(why, "the syslog address is tcp://HOST:PORT, udp://HOST:PORT or unix:///PATH");
        return false;
    }
    if (s->metrics_interval_ms && (s->metrics_interval_ms < TELEMETRY_INTERVAL_MIN_MS ||
                                   s->metrics_interval_ms > TELEMETRY_INTERVAL_MAX_MS)) {
        buf_str(why, "the interval of metrics is between 1s and 1h");
        return false;
    }
    return check_endpoints(s, why) && check_headers(s, why);
}
