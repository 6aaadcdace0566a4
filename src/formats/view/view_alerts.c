#include "formats/view/view_alerts.h"

#include "formats/view/reply_fields.h"
#include "formats/view/rfc3339.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_yaml.h"
#include "lib/base/ascii.h"

#include <stdlib.h>
#include <string.h>

#define TEXT_MAX 10u /* alerts that are listed in a webhook's `text` */

static const char *state_label(const struct alert_info *a)
{
    if (a->resolved_ms)
        return "over";
    return a->severity == ALERT_SEVERITY_CRITICAL ? "CRITICAL" : "warning";
}

static void put_line(struct buf *out, const struct alert_info *a)
{
    buf_printf(out, "%s: ", state_label(a));
    term_escape_line(out, a->text.len && !a->resolved_ms ? a->text : a->rule);
    buf_str(out, " (");
    term_escape_line(out, a->subject);
    buf_str(out, ")\n");
}

/* `omitted` alerts are in the list but were not printed. `more` alerts are firing but are not in the list. */
static void put_omitted_counts(struct buf *out, uint32_t omitted, uint32_t more)
{
    if (omitted)
        buf_printf(out, "and %u others\n", omitted);
    if (more)
        buf_printf(out, "%u more are firing, and are only counted\n", more);
}

static void put_advice(struct buf *out, const struct alert_info *a)
{
    if (!a->advice.len || a->resolved_ms)
        return;
    buf_str(out, "  ");
    term_escape_line(out, a->advice);
    buf_byte(out, '\n');
}

/* A header must be one line of ASCII. */
static void put_ascii(struct buf *out, struct bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        buf_byte(out, text.data[i] >= ' ' && text.data[i] < 127 ? text.data[i] : '?');
}

/* A resolution must not hide a new alert in the same notification. Returns NULL if the list is empty. */
static const struct alert_info *find_worst(const struct alert_list *list)
{
    const struct alert_info *worst = NULL;

    for (uint32_t i = 0; i < list->alerts_n; i++) {
        const struct alert_info *a = &list->alerts[i];

        if (!worst || (!a->resolved_ms != !worst->resolved_ms ? !a->resolved_ms
                                                              : a->severity > worst->severity))
            worst = a;
    }
    return worst;
}

static void put_title(struct buf *out, const struct alert_list *list)
{
    const struct alert_info *worst = find_worst(list);

    buf_str(out, "[kith] ");
    if (worst) {
        buf_printf(out, "%s: ", state_label(worst));
        put_ascii(out, worst->rule);
        buf_byte(out, ' ');
        put_ascii(out, worst->subject);
    }
    if (list->alerts_n > 1)
        buf_printf(out, " and %u other%s", list->alerts_n - 1, list->alerts_n > 2 ? "s" : "");
}

/* ---- webhooks and chats ---- */

/* An alert may quote a program's output. A zero-width space keeps a chat from reading that as a mention of everybody,
 * or as a link with another text. */
static struct bytes defuse_markup(const struct buf *text, struct arena *mem)
{
    static const char *const triggers[] = {"@everyone", "@here",   "@channel", "@all",
                                           "@room",     "<!",      "<@",       "<#",
                                           "<http",     "<mailto", "]("};
    struct buf out = {0};

    for (size_t i = 0; i < text->len; i++) {
        buf_byte(&out, text->data[i]);
        for (size_t k = 0; k < sizeof(triggers) / sizeof(*triggers); k++) {
            if (bytes_starts(bytes_of(text->data + i, text->len - i), bytes_str(triggers[k])))
                buf_str(&out, "\u200b");
        }
    }
    struct bytes ret = arena_bytes(mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

static struct bytes format_text(const struct alert_list *list, bool with_advice, struct arena *mem)
{
    struct buf text = {0};

    for (uint32_t i = 0; i < list->alerts_n && i < TEXT_MAX; i++) {
        put_line(&text, &list->alerts[i]);
        if (with_advice)
            put_advice(&text, &list->alerts[i]);
    }
    put_omitted_counts(&text, list->alerts_n > TEXT_MAX ? list->alerts_n - TEXT_MAX : 0,
                       list->omitted);
    struct bytes ret = defuse_markup(&text, mem);

    buf_deinit(&text);
    return ret;
}

static json_t *list_to_json(const struct alert_list *list)
{
    const struct reply_fields *fields = reply_fields_of(WIRE_ALERT_LIST);
    json_t *alerts = json_array();

    for (uint32_t i = 0; i < list->alerts_n; i++)
        json_array_append_new(alerts, columns_to_json(fields->columns, &list->alerts[i]));
    return alerts;
}

void view_alerts_write_webhook(struct buf *out, const struct alert_list *list)
{
    struct arena mem = {0};
    json_t *all = json_pack("{s:s, s:o, s:I}", "text",
                            arena_str(&mem, format_text(list, /* with_advice= */ false, &mem)),
                            "alerts", list_to_json(list), "more", (json_int_t)list->omitted);

    view_json_write(out, all, JSON_COMPACT);
    json_decref(all);
    arena_deinit(&mem);
}

void view_alerts_fill_values(struct bytes ret[PLACEHOLDERS], const struct alert_list *list,
                             struct arena *mem)
{
    const struct alert_info *worst = find_worst(list);
    json_t *alerts = list_to_json(list);
    struct buf title = {0}, json = {0};

    put_title(&title, list);
    view_json_write(&json, alerts, JSON_COMPACT);
    ret[PLACEHOLDER_TITLE] = defuse_markup(&title, mem);
    ret[PLACEHOLDER_TEXT] = ascii_trim(format_text(list, /* with_advice= */ true, mem), "\n");
    ret[PLACEHOLDER_STATUS] = bytes_str(worst && worst->resolved_ms ? "resolved" : "firing");
    ret[PLACEHOLDER_SEVERITY] =
        bytes_str(worst && worst->severity == ALERT_SEVERITY_CRITICAL ? "critical" : "warning");
    ret[PLACEHOLDER_COUNT] = bytes_str(arena_printf(mem, "%u", list->alerts_n));
    ret[PLACEHOLDER_ALERTS] = ascii_trim(arena_bytes(mem, buf_bytes(&json)), "\n");
    json_decref(alerts);
    buf_deinit(&title);
    buf_deinit(&json);
}

/* ---- Alertmanager ---- */

static void set_text(json_t *object, const char *name, struct bytes text)
{
    if (text.len)
        json_object_set_new(object, name, json_stringn((const char *)text.data, text.len));
}

/* Names the subject by its kind, so that routes can match on a service or a host. */
static void set_subject_label(json_t *labels, const struct alert_info *a)
{
    static const struct {
        const char *prefix, *label;
    } kinds[] = {{"service/", "service"}, {"instance/", "service"}, {"member/", "host"},
                 {"host/", "host"},       {"kith/", "host"},        {"volume/", "volume"},
                 {"queue/", "queue"},     {"stream/", "stream"}};
    const uint8_t *slash = a->subject.len ? memchr(a->subject.data, '/', a->subject.len) : NULL;
    struct bytes name =
        slash ? bytes_of(a->subject.data, (size_t)(slash - a->subject.data)) : a->subject;

    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (bytes_starts(a->series, bytes_str(kinds[i].prefix)))
            set_text(labels, kinds[i].label, name);
    }
}

static json_t *postable_alert(const struct alert_info *a, const struct ulid *cluster,
                              int64_t now_ms)
{
    json_t *labels = json_pack("{ss ss}", "cluster", ulid_text(cluster).s, "severity",
                               a->severity == ALERT_SEVERITY_CRITICAL ? "critical" : "warning");
    json_t *annotations = json_object();
    int64_t ends_ms = a->resolved_ms ? a->resolved_ms : now_ms + ALERTS_VALID_MS;
    /* The times come from different clocks, and Alertmanager rejects an end before the start. */
    int64_t starts_ms = a->since_ms < ends_ms ? a->since_ms : ends_ms;

    set_text(labels, "alertname", a->rule);
    set_text(labels, "alert_id", a->id);
    set_text(labels, "subject", a->subject);
    set_subject_label(labels, a);
    set_text(annotations, "summary", a->text);
    set_text(annotations, "description", a->advice);
    return json_pack("{so so ss ss}", "labels", labels, "annotations", annotations, "startsAt",
                     rfc3339_text(starts_ms).s, "endsAt", rfc3339_text(ends_ms).s);
}

void view_alerts_write_alertmanager(struct buf *out, const struct alert_list *list,
                                    const struct ulid *cluster, int64_t now_ms)
{
    json_t *alerts = json_array();
    struct buf text = {0};

    for (uint32_t i = 0; i < list->alerts_n; i++)
        json_array_append_new(alerts, postable_alert(&list->alerts[i], cluster, now_ms));
    if (list->omitted) {
        buf_printf(&text, "%u more alerts are firing, and are only counted", list->omitted);
        struct alert_info more = {
            .rule = bytes_str("more"), .since_ms = now_ms, .text = buf_bytes(&text)};

        json_array_append_new(alerts, postable_alert(&more, cluster, now_ms));
    }
    view_json_write(out, alerts, JSON_COMPACT);
    json_decref(alerts);
    buf_deinit(&text);
}

/* ---- email ---- */

void view_alerts_write_mail(struct buf *out, const struct alert_list *list, struct bytes to)
{
    buf_str(out, "To: ");
    put_ascii(out, to);
    buf_str(out, "\nSubject: ");
    put_title(out, list);
    buf_str(out, "\nAuto-Submitted: auto-generated\nMIME-Version: 1.0\n"
                 "Content-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n");
    for (uint32_t i = 0; i < list->alerts_n && i < ALERTS_MAIL_MAX; i++) {
        const struct alert_info *a = &list->alerts[i];

        put_line(out, a);
        buf_printf(out, "  since %s\n", rfc3339_text(a->since_ms).s);
        if (a->resolved_ms)
            buf_printf(out, "  until %s\n", rfc3339_text(a->resolved_ms).s);
        put_advice(out, a);
        buf_byte(out, '\n');
    }
    put_omitted_counts(out, list->alerts_n > ALERTS_MAIL_MAX ? list->alerts_n - ALERTS_MAIL_MAX : 0,
                       list->omitted);
}

/* ---- changes ---- */

/* Hashes the fields whose change makes view_alerts_list_changed() report the alert again. */
static uint64_t hash_alert(const struct alert_info *a)
{
    struct bytes parts[] = {a->id, a->acked_by};
    uint64_t h = UINT64_C(14695981039346656037); /* FNV-1a */

    for (unsigned p = 0; p < 2; p++) {
        for (size_t i = 0; i < parts[p].len; i++)
            h = (h ^ parts[p].data[i]) * UINT64_C(1099511628211);
        h = (h ^ '/') * UINT64_C(1099511628211);
    }
    return (h ^ (uint64_t)a->since_ms ^ (uint64_t)a->resolved_ms << 1) * UINT64_C(1099511628211) ^
           (uint64_t)a->silenced_until_ms;
}

static int compare_hashes(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return x < y ? -1 : x > y;
}

uint32_t view_alerts_list_changed(struct view_alerts_seen *seen, const struct alert_list *all,
                                  struct alert_info *ret)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < all->alerts_n; i++) {
        uint64_t hash = hash_alert(&all->alerts[i]);

        if (!bytes_equal_str(all->alerts[i].id, "more") &&
            !bsearch(&hash, seen->hashes, seen->n, sizeof(hash), compare_hashes))
            ret[n++] = all->alerts[i];
    }
    seen->n = all->alerts_n;
    for (uint32_t i = 0; i < all->alerts_n; i++)
        seen->hashes[i] = hash_alert(&all->alerts[i]);
    qsort(seen->hashes, seen->n, sizeof(*seen->hashes), compare_hashes);
    return n;
}
