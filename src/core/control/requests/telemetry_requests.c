#include "core/control/requests/telemetry_requests.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/telemetry_rows.h"
#include "core/control/common/reply.h"
#include "core/pki/armor.h"
#include "core/pki/x509.h"
#include "core/wire/telemetry_rules.h"
#include "lib/base/name_syntax.h"

#include <stdlib.h>

/* ---- the state ---- */

static struct export_info describe_export(const struct telemetry_status *status,
                                          enum telemetry_sink sink, struct bytes host)
{
    for (uint32_t i = 0; i < status->exports_n; i++) {
        const struct export_status *s = &status->exports[i];

        if (s->sink == sink)
            return (struct export_info){.host = host,
                                        .sink = sink,
                                        .state = bytes_str(s->failing_ms  ? "failing"
                                                           : s->delivered ? "ok"
                                                                          : "idle"),
                                        .failing_ms = s->failing_ms,
                                        .error = s->error,
                                        .sent = s->sent,
                                        .dropped = s->dropped,
                                        .reported_ms = status->at_ms};
    }
    return (struct export_info){.host = host, .sink = sink, .state = bytes_str("unknown")};
}

static int compare_failing_first(const void *a, const void *b)
{
    const struct export_info *x = a, *y = b;
    int order = !x->failing_ms - !y->failing_ms;

    if (!order)
        order = bytes_compare(x->host, y->host);
    return order ? order : (int)x->sink - (int)y->sink;
}

static void list_exports(struct telemetry_info *info, const struct telemetry_agent *e,
                         const struct context *c, const struct turn *t, struct arena *mem)
{
    const struct members *members = c->catalog.members;
    uint32_t sinks = telemetry_rules_sinks(&info->settings), n = 0;
    struct export_info *all =
        arena_array(mem, members_count(members) * TELEMETRY_SINKS, sizeof(*all));

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (!sinks || !node_is_alive(&c->catalog, &m->id))
            continue;
        struct telemetry_status status = e->status;

        status.at_ms = t->wall_us / KITH_MS;
        if (!ulid_equal(&m->id, &c->self))
            status = telemetry_agent_read_status(t->state, &m->id, mem);
        for (unsigned sink = 0; sink < TELEMETRY_SINKS; sink++) {
            if (sinks & TELEMETRY_SINK_BIT(sink))
                all[n++] = describe_export(&status, (enum telemetry_sink)sink,
                                           node_name(&c->catalog, &m->id));
        }
    }
    if (n)
        qsort(all, n, sizeof(*all), compare_failing_first);
    info->exports = all;
    info->exports_n = n < TELEMETRY_INFO_EXPORTS_MAX_ITEMS ? n : TELEMETRY_INFO_EXPORTS_MAX_ITEMS;
    info->omitted = n - info->exports_n;
}

void handle_get_telemetry(const struct telemetry_agent *e, const struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct arena mem = {0};
    struct buf out = {0};
    struct telemetry_info info = {.settings = telemetry_rows_settings(t->state, &mem)};

    list_exports(&info, e, c, t, &mem);
    telemetry_info_encode(&out, &info);
    reply_send(t, in, WIRE_TELEMETRY_INFO, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- changes ---- */

static bool check_settings(const struct telemetry_settings *s, const struct context *c,
                           const struct turn *t, struct buf *why)
{
    struct buf der = {0};
    bool has_ca = !s->ca_certificates.len || armor_read(&der, X509_LABEL, s->ca_certificates) == 0;

    buf_deinit(&der);
    if (!telemetry_rules_check(s, why))
        return false;
    for (uint32_t i = 0; i < s->secret_headers_n && !why->len; i++) {
        const struct pair *header = &s->secret_headers[i];

        /* The user may have passed the secret's value instead of its name, so do not echo it. */
        if (!label_is_valid(header->value) || !state_get(t->state, TABLE_ID_SECRET, header->value))
            buf_printf(why,
                       "the secret for " BYTES_FMT
                       " does not exist: create it with `kith secret set NAME`, and give its name",
                       BYTES_ARG(header->key));
    }
    if (!why->len && !has_ca)
        buf_str(why, "--ca-cert has no certificate in PEM: give the CA's root certificate");
    /* From this feature level on, hosts replicate the rows even if they export nothing themselves. */
    if (!why->len && members_feature_level(c->catalog.members) < FEATURE_BRIDGES)
        buf_str(why, "some hosts run a version that cannot store the settings: upgrade them first");
    return !why->len;
}

/* An existing sink keeps its start time, so that it still receives its backlog. */
static void set_sink_start_times(struct telemetry_settings *s, const struct turn *t,
                                 struct arena *mem)
{
    struct telemetry_settings before = telemetry_rows_settings(t->state, mem);
    struct sink_start *starts = arena_array(mem, TELEMETRY_SINKS, sizeof(*starts));

    s->starts = starts;
    s->starts_n = 0;
    for (enum telemetry_sink sink = 0; sink < TELEMETRY_SINKS; sink++) {
        int64_t at_ms = telemetry_rules_since_ms(&before, sink);

        if (telemetry_rules_sinks(s) & TELEMETRY_SINK_BIT(sink))
            starts[s->starts_n++] = (struct sink_start){sink, at_ms ? at_ms : t->wall_us / KITH_MS};
    }
}

static int store_settings(struct context *c, struct turn *t, struct telemetry_settings *s,
                          struct arena *mem)
{
    struct bytes key = bytes_str(TELEMETRY_KEY);
    struct buf value = {0};

    set_sink_start_times(s, t, mem);
    if (wire_is_zero(&telemetry_settings_struct, s))
        return state_get(t->state, TABLE_ID_CLUSTER, key)
                   ? context_delete(c, t, TABLE_ID_CLUSTER, key, /* major= */ 0)
                   : 0;
    telemetry_settings_encode(&value, s);
    int r = context_put(c, t, TABLE_ID_CLUSTER, key, buf_bytes(&value), /* major= */ 0);

    buf_deinit(&value);
    return r;
}

static const char *result_text(const struct telemetry_settings *s)
{
    if (telemetry_rules_sinks(s))
        return "the settings are stored; `kith cluster telemetry` shows the state of the exports";
    return wire_is_zero(&telemetry_settings_struct, s)
               ? "telemetry is off, and its settings are removed"
               : "the settings are stored; nothing is exported without --logs, --metrics or --traces";
}

void handle_put_telemetry(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct buf text = {0};
    struct put_telemetry request;
    struct wire_error err;

    if (put_telemetry_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else if (!check_settings(&request.settings, c, t, &text)) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", buf_cstr(&text));
    } else if (store_settings(c, t, &request.settings, &mem) != 0) {
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now; try again");
    } else {
        done_encode(&text, &(struct done){.text = bytes_str(result_text(&request.settings))});
        turn_reply(t, in, WIRE_DONE, buf_bytes(&text), state_unstored_token(t->state));
    }
    buf_deinit(&text);
    arena_deinit(&mem);
}
