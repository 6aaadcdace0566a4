#include "formats/spec/alert_when.h"

#include "core/wire/wire_metric.h"
#include "formats/spec/units.h"
#include "lib/base/ascii.h"
#include "lib/base/nearest.h"
#include "lib/base/time.h"

#include <string.h>

#define EXAMPLE        "write for example errors > 5 % for 5m"
#define DURATION_MAX   (7 * 24 * KITH_HOUR)
#define ANOMALY_PREFIX "odd " /* `odd cpu` fires when cpu deviates from its baseline */

/* A short name such as `cpu` refers to the first series here that ends with it. */
static const struct {
    const char *series;
    enum metric_unit unit;
} known_metrics[] = {
    {"host/cpu", METRIC_UNIT_PERCENT},
    {"host/memory", METRIC_UNIT_PERCENT},
    {"host/disk", METRIC_UNIT_PERCENT},
    {"host/disk_free", METRIC_UNIT_BYTES},
    {"host/disk_full_in", METRIC_UNIT_MS},
    {"host/cpu_pressure", METRIC_UNIT_PERCENT},
    {"host/memory_pressure", METRIC_UNIT_PERCENT},
    {"host/io_pressure", METRIC_UNIT_PERCENT},
    {"host/net_in", METRIC_UNIT_BYTES_PER_SECOND},
    {"host/net_out", METRIC_UNIT_BYTES_PER_SECOND},
    {"kith/lookups", METRIC_UNIT_PER_SECOND},
    {"kith/commands", METRIC_UNIT_COUNT},
    {"kith/unstored", METRIC_UNIT_COUNT}, /* write batches not yet on disk */
    {"kith/clock_off", METRIC_UNIT_MS},   /* clock skew */
    {"kith/certificate_left", METRIC_UNIT_MS},
    {"kith/mesh_out", METRIC_UNIT_COUNT},    /* the host's mesh is down */
    {"kith/network_out", METRIC_UNIT_COUNT}, /* its private networks are down */
    {"kith/backup_pause", METRIC_UNIT_COUNT},
    {"kith/data_hidden", METRIC_UNIT_COUNT},
    {"kith/data_fault", METRIC_UNIT_COUNT},
    {"kith/out_of_memory", METRIC_UNIT_COUNT},
    {"kith/disk_pressure", METRIC_UNIT_COUNT},
    {"kith/evicted", METRIC_UNIT_COUNT},
    {"kith/volume_used", METRIC_UNIT_PERCENT},
    {"kith/ports_taken", METRIC_UNIT_COUNT},
    {"kith/ipv6_out", METRIC_UNIT_COUNT},
    {"kith/tunnel_blocked", METRIC_UNIT_COUNT},
    {"kith/forwarding_blocked", METRIC_UNIT_COUNT},
    {"kith/mtu_too_large", METRIC_UNIT_COUNT},
    {"kith/no_path", METRIC_UNIT_COUNT},
    {"kith/cut_off", METRIC_UNIT_COUNT},
    {"kith/mesh_blocked", METRIC_UNIT_COUNT},
    {"kith/firewall_closed", METRIC_UNIT_COUNT},
    {"kith/address_lost", METRIC_UNIT_COUNT},
    {"kith/no_majority", METRIC_UNIT_COUNT},
    {"kith/ingress_certificate_bad", METRIC_UNIT_COUNT},
    {"kith/audit_unwritten", METRIC_UNIT_COUNT},
    {"kith/cpu", METRIC_UNIT_PERCENT},
    {"kith/memory", METRIC_UNIT_BYTES},
    {"instance/*/*/restarts", METRIC_UNIT_COUNT},
    {"instance/*/*/checks", METRIC_UNIT_PERCENT},
    {"instance/*/*/check_latency", METRIC_UNIT_MS},
    {"instance/*/*/requests", METRIC_UNIT_PER_SECOND},
    {"instance/*/*/errors", METRIC_UNIT_PERCENT},
    {"instance/*/*/latency_p50", METRIC_UNIT_MS},
    {"instance/*/*/latency_p95", METRIC_UNIT_MS},
    {"instance/*/*/latency_p99", METRIC_UNIT_MS},
    {"instance/*/*/cpu", METRIC_UNIT_PERCENT},
    {"instance/*/*/memory", METRIC_UNIT_BYTES},
    {"instance/*/*/memory_limit", METRIC_UNIT_BYTES},
    {"instance/*/*/memory_held", METRIC_UNIT_BYTES},
    {"instance/*/*/memory_full_in", METRIC_UNIT_MS},
    {"service/*/missing", METRIC_UNIT_COUNT},
    {"service/*/healthy", METRIC_UNIT_COUNT},
    {"service/*/wanted", METRIC_UNIT_COUNT},
    {"service/*/crash_loop", METRIC_UNIT_COUNT},
    {"service/*/migrating", METRIC_UNIT_COUNT},
    {"service/*/release_failed", METRIC_UNIT_COUNT},
    {"service/*/trial_withdrawn", METRIC_UNIT_COUNT}, /* a canary was withdrawn */
    {"service/*/https_left", METRIC_UNIT_MS},         /* time until a certificate expires */
    {"service/*/https_failed", METRIC_UNIT_COUNT},
    {"service/*/https_used", METRIC_UNIT_PERCENT}, /* elapsed share of a certificate's lifetime */
    {"service/*/pinned", METRIC_UNIT_COUNT},
    {"service/*/shared_user", METRIC_UNIT_COUNT},
    {"service/*/backup_age", METRIC_UNIT_MS},
    {"service/*/backup_failed", METRIC_UNIT_COUNT},
    {"service/*/backup_overdue", METRIC_UNIT_COUNT},
    {"service/*/backup_unverified", METRIC_UNIT_COUNT},
    {"service/*/backup_suspended", METRIC_UNIT_COUNT},
    {"service/*/growing", METRIC_UNIT_COUNT}, /* the bus is scaling from 1 server to 3 */
    {"receiver/*/failing", METRIC_UNIT_COUNT},
    {"queue/*/waiting", METRIC_UNIT_COUNT},
    {"queue/*/taken", METRIC_UNIT_COUNT},
    {"queue/*/dead", METRIC_UNIT_COUNT},
    {"queue/*/jobs", METRIC_UNIT_COUNT},
    {"queue/*/undeclared", METRIC_UNIT_COUNT},
    {"queue/*/bytes", METRIC_UNIT_BYTES},
    {"queue/*/in", METRIC_UNIT_PER_SECOND},
    {"stream/*/messages", METRIC_UNIT_COUNT},
    {"stream/*/dead", METRIC_UNIT_COUNT},
    {"stream/*/bytes", METRIC_UNIT_BYTES},
    {"stream/*/in", METRIC_UNIT_PER_SECOND},
    {"instance/*/*/connections", METRIC_UNIT_COUNT},
    {"instance/*/*/store", METRIC_UNIT_BYTES},
    {"instance/*/*/store_used", METRIC_UNIT_PERCENT},
    {"instance/*/*/left_out", METRIC_UNIT_COUNT}, /* queues and streams without metrics */
    {"member/*/gone", METRIC_UNIT_COUNT},
    {"member/*/false_deaths", METRIC_UNIT_COUNT},
    {"member/*/disk_failed", METRIC_UNIT_COUNT},
    {"member/*/audit_broken", METRIC_UNIT_COUNT},
    {"realm/*/behind", METRIC_UNIT_MS},
    {"realm/*/missing", METRIC_UNIT_COUNT},
    {"lost_writes/*/*", METRIC_UNIT_COUNT},
    {"retained_writes/*/*", METRIC_UNIT_COUNT},
    {"volume/*/copy_age", METRIC_UNIT_MS},
    {"volume/*/degraded", METRIC_UNIT_COUNT},
    {"volume/*/emptied", METRIC_UNIT_COUNT},
    {"volume/*/unavailable", METRIC_UNIT_COUNT},
    {"service/*/errors", METRIC_UNIT_PERCENT},
    {"service/*/unplaced", METRIC_UNIT_COUNT},
    {"service/*/failed", METRIC_UNIT_COUNT},
    {"service/*/drill_failed", METRIC_UNIT_COUNT},
    {"*/*/unmended", METRIC_UNIT_COUNT},
    {"token/*/left", METRIC_UNIT_MS},
    {"dns/*/failing", METRIC_UNIT_COUNT},
    {"round/*/stopped", METRIC_UNIT_COUNT},
};
#define KNOWN_COUNT (sizeof(known_metrics) / sizeof(known_metrics[0]))

/* The history does not record these series, so anomaly detection has no baseline for them. */
static const char *const unrecorded_metrics[] = {"host/disk_full_in",
                                                 "instance/*/*/memory_full_in",
                                                 "kith/unstored",
                                                 "kith/clock_off",
                                                 "kith/certificate_left",
                                                 "kith/mesh_out",
                                                 "kith/ingress_certificate_bad",
                                                 "service/*/missing",
                                                 "service/*/healthy",
                                                 "service/*/wanted",
                                                 "service/*/crash_loop",
                                                 "service/*/migrating",
                                                 "service/*/release_failed",
                                                 "service/*/trial_withdrawn",
                                                 "member/*/gone",
                                                 "realm/*/behind",
                                                 "realm/*/missing",
                                                 "kith/audit_unwritten",
                                                 "member/*/audit_broken",
                                                 "service/*/growing",
                                                 "kith/network_out",
                                                 "kith/ports_taken",
                                                 "kith/ipv6_out",
                                                 "kith/tunnel_blocked",
                                                 "kith/forwarding_blocked",
                                                 "kith/mtu_too_large",
                                                 "kith/no_path",
                                                 "kith/cut_off",
                                                 "kith/mesh_blocked",
                                                 "kith/firewall_closed",
                                                 "kith/address_lost",
                                                 "member/*/false_deaths",
                                                 "kith/backup_pause",
                                                 "kith/data_hidden",
                                                 "kith/data_fault",
                                                 "kith/out_of_memory",
                                                 "kith/disk_pressure",
                                                 "kith/evicted",
                                                 "kith/volume_used",
                                                 "member/*/disk_failed",
                                                 "kith/no_majority",
                                                 "service/*/https_left",
                                                 "service/*/https_failed",
                                                 "service/*/https_used",
                                                 "service/*/pinned",
                                                 "service/*/shared_user",
                                                 "service/*/backup_age",
                                                 "service/*/backup_failed",
                                                 "service/*/backup_overdue",
                                                 "service/*/backup_unverified",
                                                 "service/*/backup_suspended",
                                                 "lost_writes/*/*",
                                                 "retained_writes/*/*",
                                                 "volume/*/copy_age",
                                                 "volume/*/degraded",
                                                 "volume/*/emptied",
                                                 "volume/*/unavailable",
                                                 "service/*/errors",
                                                 "service/*/unplaced",
                                                 "service/*/failed",
                                                 "service/*/drill_failed",
                                                 "*/*/unmended",
                                                 "queue/*/undeclared",
                                                 "token/*/left",
                                                 "dns/*/failing",
                                                 "round/*/stopped"};

/* ---- tokens ---- */

static bool is_whitespace(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

static struct bytes trim_whitespace(struct bytes b)
{
    return ascii_trim(b, " \t\n\r");
}

/* Splits at the last ` for `: *text keeps the part before it, and *ret_for gets the part after it. */
static bool split_for(struct bytes *text, struct bytes *ret_for)
{
    for (size_t i = text->len; i-- > 0;) {
        struct bytes rest = bytes_of(text->data + i, text->len - i);

        if (rest.len < 5 || !is_whitespace(rest.data[0]) || memcmp(rest.data + 1, "for", 3) != 0 ||
            !is_whitespace(rest.data[4]))
            continue;
        *ret_for = trim_whitespace(bytes_of(rest.data + 4, rest.len - 4));
        text->len = i;
        return true;
    }
    return false;
}

/* ---- the metric ---- */

static const char *metric_short_name(size_t i)
{
    return strrchr(known_metrics[i].series, '/') + 1;
}

static unsigned count_parts(struct bytes series)
{
    unsigned n = 1;

    for (size_t i = 0; i < series.len; i++)
        n += series.data[i] == '/';
    return n;
}

/* True if `series` has the same first part, last part and number of parts as known_metrics[i]. */
static bool matches_known_metric(struct bytes series, size_t i)
{
    struct bytes pattern = bytes_str(known_metrics[i].series),
                 name = bytes_str(metric_short_name(i));
    size_t prefix_len =
        (size_t)(strchr(known_metrics[i].series, '/') - known_metrics[i].series) + 1;

    return series.len > prefix_len + name.len - 1 &&
           memcmp(series.data, pattern.data, prefix_len) == 0 &&
           count_parts(series) == count_parts(pattern) &&
           bytes_equal(bytes_of(series.data + series.len - name.len, name.len), name) &&
           series.data[series.len - name.len - 1] == '/';
}

static const char *read_metric(struct bytes text, struct alert_rule *ret, struct arena *mem)
{
    const char *names[KNOWN_COUNT];
    bool is_full_name = text.len && memchr(text.data, '/', text.len);

    if (text.len > ALERT_RULE_SERIES_MAX)
        return "the metric name is too long";
    for (size_t i = 0; i < KNOWN_COUNT; i++) {
        bool has_short_name = *metric_short_name(i) != '*';

        names[i] = is_full_name || !has_short_name ? known_metrics[i].series : metric_short_name(i);
        if (is_full_name ? !matches_known_metric(text, i) : !bytes_equal_str(text, names[i]))
            continue;
        ret->series = is_full_name ? text : bytes_str(known_metrics[i].series);
        ret->unit = known_metrics[i].unit;
        return NULL;
    }
    const char *suggestion = text.len ? nearest_word(text, names, KNOWN_COUNT) : NULL;

    if (suggestion)
        return arena_printf(mem, "there is no metric " BYTES_FMT "; did you mean %s?",
                            BYTES_ARG(text), suggestion);
    return arena_printf(mem, "there is no metric '" BYTES_FMT "'; %s", BYTES_ARG(text), EXAMPLE);
}

/* ---- the value ---- */

static struct bytes strip_suffix(struct bytes text, const char *suffix)
{
    size_t len = strlen(suffix);

    if (text.len > len && memcmp(text.data + text.len - len, suffix, len) == 0)
        text.len -= len;
    return trim_whitespace(text);
}

static const char *read_value(struct bytes text, struct alert_rule *ret)
{
    int64_t us = 0;

    switch (ret->unit) {
    case METRIC_UNIT_PERCENT:
        return units_parse_millis(strip_suffix(text, "%"), &ret->threshold)
                   ? "write a percentage, such as 5 %"
                   : NULL;
    case METRIC_UNIT_MS: /* the value is in thousandths of a millisecond */
        if (units_parse_duration_us(text, &us) || us < 0)
            return "write a duration, such as 200ms or 3d";
        ret->threshold = (uint64_t)us;
        return NULL;
    case METRIC_UNIT_BYTES:
    case METRIC_UNIT_BYTES_PER_SECOND:
        return units_parse_size(strip_suffix(text, "/s"), &ret->threshold)
                   ? "write a size, such as 2GiB"
                   : NULL;
    case METRIC_UNIT_COUNT:
    case METRIC_UNIT_PER_SECOND:
        break;
    }
    return units_parse_millis(strip_suffix(text, "/s"), &ret->threshold)
               ? "write a number, such as 3"
               : NULL;
}

/* ---- anomaly conditions: odd METRIC ---- */

static bool is_recorded(struct bytes series)
{
    for (size_t i = 0; i < sizeof(unrecorded_metrics) / sizeof(unrecorded_metrics[0]); i++) {
        if (metric_matches(bytes_str(unrecorded_metrics[i]), series))
            return false;
    }
    return true;
}

/* The condition becomes a test of a derived series, which is above 0 while the metric is anomalous. */
static const char *read_anomaly(struct bytes text, struct alert_rule *ret, struct arena *mem)
{
    const char *error = read_metric(text, ret, mem);
    struct bytes series = ret->series;
    size_t at = series.len;

    if (error)
        return error;
    if (!is_recorded(series))
        return arena_printf(
            mem, "the history does not record " BYTES_FMT ", so anomalies cannot be detected",
            BYTES_ARG(series));
    while (series.data[at - 1] != '/')
        at--;
    ret->series = bytes_str(arena_printf(mem, "%.*s" METRIC_ANOMALY "%.*s", (int)at,
                                         (const char *)series.data, (int)(series.len - at),
                                         (const char *)series.data + at));
    ret->unit = METRIC_UNIT_COUNT;
    return ret->series.len > ALERT_RULE_SERIES_MAX ? "the metric name is too long" : NULL;
}

const char *alert_when_read(struct bytes text, struct alert_rule *ret, struct arena *mem)
{
    struct bytes rest = trim_whitespace(text), duration;
    int64_t for_us = 0;
    size_t at = 0;

    ret->condition = rest;
    if (split_for(&rest, &duration) &&
        (units_parse_duration_us(duration, &for_us) || for_us < 0 || for_us > DURATION_MAX))
        return "for: write a duration of up to 7d, such as 5m";
    ret->for_ms = (uint32_t)(for_us / KITH_MS);
    if (bytes_starts(rest, bytes_str(ANOMALY_PREFIX)))
        return read_anomaly(trim_whitespace(bytes_of(rest.data + strlen(ANOMALY_PREFIX),
                                                     rest.len - strlen(ANOMALY_PREFIX))),
                            ret, mem);
    while (at < rest.len && rest.data[at] != '<' && rest.data[at] != '>')
        at++;
    if (at == rest.len)
        return "the condition has no < or >; " EXAMPLE;
    if (at + 1 < rest.len && rest.data[at + 1] == '=')
        return "only < and > are supported";
    ret->below = rest.data[at] == '<';
    const char *error = read_metric(trim_whitespace(bytes_of(rest.data, at)), ret, mem);

    return error
               ? error
               : read_value(trim_whitespace(bytes_of(rest.data + at + 1, rest.len - at - 1)), ret);
}
