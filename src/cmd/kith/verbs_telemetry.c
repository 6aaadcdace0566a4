/* `kith cluster telemetry`. */
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "cmd/kith/verbs.h"
#include "core/wire/telemetry_rules.h"
#include "formats/spec/units.h"
#include "formats/view/telemetry_fields.h"

#include <string.h>

static int cmd_telemetry(struct kith *k)
{
    int status;
    const struct telemetry_info *info = cli_request(
        k, WIRE_GET_TELEMETRY, &(struct get_telemetry){0}, WIRE_TELEMETRY_INFO, &status);

    if (!info)
        return status;
    if (object_is_requested(k))
        (void)view_response(&k->out, WIRE_TELEMETRY_INFO, info, kith_style(k, VIEW_ONE));
    else
        telemetry_fields_print(&k->out, info, kith_style(k, VIEW_LIST).colours);
    return kith_print(k);
}

/* ---- flags ---- */

static bool is_off(const char *text)
{
    return strcmp(text, "off") == 0;
}

static void read_endpoint(struct telemetry_settings *s, const char *text)
{
    const struct {
        const char *prefix;
        struct bytes *url;
    } signals[] = {{"logs=", &s->logs_endpoint},
                   {"metrics=", &s->metrics_endpoint},
                   {"traces=", &s->traces_endpoint},
                   {"", &s->endpoint}};
    size_t i = 0;

    while (strncmp(text, signals[i].prefix, strlen(signals[i].prefix)) != 0)
        i++;
    text += strlen(signals[i].prefix);
    *signals[i].url = bytes_str(is_off(text) ? "" : text);
}

/* Removes the header of this name from the list. If `adds` is set and `header` has a value, appends it. */
static void replace_header(const struct pair **list, uint32_t *n, struct pair header, bool adds,
                           struct arena *mem)
{
    struct pair *kept = arena_array(mem, *n + 1, sizeof(*kept));
    uint32_t kept_n = 0;

    for (uint32_t i = 0; i < *n; i++) {
        if (!telemetry_rules_same_header((*list)[i].key, header.key))
            kept[kept_n++] = (*list)[i];
    }
    if (adds && header.value.len)
        kept[kept_n++] = header;
    *list = kept;
    *n = kept_n;
}

static bool read_headers(struct kith *k, enum flag_id id, struct telemetry_settings *s)
{
    for (uint32_t i = 0; i < k->args.list_n[id]; i++) {
        const char *text = k->args.list[id][i], *sign = strchr(text, '=');

        if (!sign || sign == text)
            return false;
        struct pair header = {bytes_of(text, (size_t)(sign - text)), bytes_str(sign + 1)};

        replace_header(&s->headers, &s->headers_n, header, id == FLAG_HEADER, &k->mem);
        replace_header(&s->secret_headers, &s->secret_headers_n, header, id == FLAG_SECRET,
                       &k->mem);
    }
    return true;
}

static bool read_logs(struct kith *k, struct telemetry_settings *s)
{
    if (!args_split_list(&k->args, FLAG_LOGS, TELEMETRY_SETTINGS_LOGS_MAX,
                         TELEMETRY_SETTINGS_LOGS_MAX_ITEMS, &s->logs, &s->logs_n, &k->mem))
        return false;
    if (s->logs_n == 1 && bytes_equal_str(s->logs[0], "off"))
        s->logs_n = 0;
    return true;
}

static bool read_interval(const char *text, struct telemetry_settings *s)
{
    int64_t us = 0;

    if (!is_off(text) &&
        (units_parse_duration_us(bytes_str(text), &us) != 0 ||
         us < TELEMETRY_INTERVAL_MIN_MS * KITH_MS || us > TELEMETRY_INTERVAL_MAX_MS * KITH_MS))
        return false;
    s->metrics_interval_ms = (uint32_t)(us / KITH_MS);
    return true;
}

static bool read_sampling(const char *text, struct telemetry_settings *s)
{
    s->traces = !is_off(text);
    s->sample_ppm = 0;
    return !s->traces || units_parse_percent(bytes_str(text), &s->sample_ppm) == 0;
}

static int read_flags(struct kith *k, struct telemetry_settings *s)
{
    const struct args *a = &k->args;

    for (uint32_t i = 0; i < a->list_n[FLAG_ENDPOINT]; i++)
        read_endpoint(s, a->list[FLAG_ENDPOINT][i]);
    if (a->text[FLAG_SYSLOG])
        s->syslog = bytes_str(a->text[FLAG_SYSLOG]);
    if (!read_headers(k, FLAG_HEADER, s) || !read_headers(k, FLAG_SECRET, s))
        return kith_usage(k, "--header takes NAME=VALUE, and --secret takes HEADER=SECRET");
    if (args_has(a, FLAG_LOGS) && !read_logs(k, s))
        return kith_usage(k, "--logs takes otlp, journald and syslog, or off");
    if (a->text[FLAG_METRICS] && !read_interval(a->text[FLAG_METRICS], s))
        return kith_usage(k, "--metrics takes an interval from 1s to 1h, or off");
    if (a->text[FLAG_TRACES] && !read_sampling(a->text[FLAG_TRACES], s))
        return kith_usage(k, "--traces takes a percentage from 0%% to 100%%, or off");
    if (!a->text[FLAG_CA_CERT])
        return KITH_DONE;
    s->ca_certificates = (struct bytes){0};
    return is_off(a->text[FLAG_CA_CERT])
               ? KITH_DONE
               : verbs_read_ca_certificates(k, a->text[FLAG_CA_CERT], &s->ca_certificates);
}

/* ---- changes ---- */

#define SETTINGS                                                                                   \
    (F(ENDPOINT) | F(HEADER) | F(SECRET) | F(CA_CERT) | F(LOGS) | F(SYSLOG) | F(METRICS) |         \
     F(TRACES))

static int cmd_telemetry_set(struct kith *k)
{
    struct put_telemetry request = {0};
    struct wire_error err;

    if (!(args_given(&k->args) & SETTINGS))
        return kith_usage(k, "give a setting, such as --endpoint, --logs, --metrics or --traces");
    int status;
    const struct telemetry_info *info = cli_request(
        k, WIRE_GET_TELEMETRY, &(struct get_telemetry){0}, WIRE_TELEMETRY_INFO, &status);

    if (!info)
        return status;
    request.settings = info->settings;
    status = read_flags(k, &request.settings);
    if (status)
        return status;
    if (wire_check(&put_telemetry_struct, &request, &err))
        return kith_usage(k, "%s: %s", err.field, err.why);
    return cli_request_show(k, WIRE_PUT_TELEMETRY, &request, WIRE_DONE, VIEW_LIST);
}

static int cmd_telemetry_off(struct kith *k)
{
    return cli_request_show(k, WIRE_PUT_TELEMETRY, &(struct put_telemetry){0}, WIRE_DONE,
                            VIEW_LIST);
}

static const struct verb verbs[] = {
    {"telemetry set", "", 0, 0, SETTINGS, "export logs, metrics and traces from every host",
     "Settings that are not given keep their value. No daemon has to restart. /v1/logs, /v1/metrics or\n"
     "/v1/traces is appended to --endpoint URL, but not to --endpoint SIGNAL=URL. --secret HEADER=NAME\n"
     "takes a header's value from a secret. The value off removes an endpoint or the CA certificate, and\n"
     "--header NAME= removes a header.\n",
     "kith cluster telemetry set --endpoint http://collector:4318 --metrics 30s --traces 10%",
     cmd_telemetry_set},
    {"telemetry off", "", 0, 0, 0, "stop all exports, and remove their settings", NULL,
     "kith cluster telemetry off", cmd_telemetry_off},
    {"telemetry", "", 0, 0, 0, "show where logs, metrics and traces go, and whether that works",
     "The counts of other hosts are up to 5 minutes old.\n", "kith cluster telemetry",
     cmd_telemetry},
};

const struct verb_table verbs_of_telemetry = {verbs, sizeof(verbs) / sizeof(*verbs)};
