#include "core/control/alerts/alerts.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/wording.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/state/journal.h"

#include <stdlib.h>
#include <string.h>

#define EVENT_MAX_AGE_MS 60000 /* an older change was only replicated late, and gets no event */

void alerts_deinit(struct alerts *a)
{
    evaluator_deinit(&a->evaluator);
    facts_deinit(&a->facts);
    rules_deinit(&a->rules);
    receivers_deinit(&a->receivers);
}

/* One evaluation pass over all rules and alerts. In an alert's row, `over_ms` is the time of resolution, or 0 while
 * the alert is active. */
struct pass {
    struct alerts *a;
    struct context *c;
    struct turn *t;
    struct arena mem;
    const struct finding *findings;
    uint32_t findings_n;
    struct alert *rows;
    bool *evaluated_here; /* per row: this host evaluates it */
    uint32_t rows_n, active;
};

static int compare_id_to_finding(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = ((const struct finding *)b)->id;

    return x < y ? -1 : x > y;
}

static const struct finding *lookup_finding(const struct pass *pass, uint64_t id)
{
    return pass->findings_n ? bsearch(&id, pass->findings, pass->findings_n,
                                      sizeof(*pass->findings), compare_id_to_finding)
                            : NULL;
}

static void write_row(const struct pass *pass, const struct alert *alert, kith_time keep_us)
{
    struct arena mem = {0};

    (void)alert_row_put(pass->t, alert_key(ALERT_PREFIX, alert->id, &mem), &alert_row_struct,
                        &alert->row, keep_us);
    arena_deinit(&mem);
}

static void drop_row(const struct pass *pass, const struct alert *alert)
{
    struct arena mem = {0};

    (void)state_delete(pass->t->state, TABLE_ID_ALERT, alert_key(ALERT_PREFIX, alert->id, &mem),
                       /* major= */ 0);
    arena_deinit(&mem);
}

static bool is_evaluated_here(const struct pass *pass, const struct alert *alert)
{
    return pass->evaluated_here[alert - pass->rows];
}

/* ---- existing alerts ---- */

/* Returns whether an alert whose condition is false here is resolved. After a takeover, that normally takes
 * EVALUATOR_GRACE. But a healed partition brings the other side's outdated alerts, which must be resolved before
 * they are sent. */
static bool is_resolved(const struct pass *pass, const struct alert *alert)
{
    struct bytes series = alert->row.series;
    struct arena mem = {0};
    bool was_sent = state_get(pass->t->state, TABLE_ID_ALERT,
                              alert_key(ALERT_PREFIX_NOTIFIED, alert->id, &mem));
    bool of_member = bytes_starts(series, bytes_str("member/"));
    bool of_workload =
        bytes_starts(series, bytes_str("service/")) || bytes_starts(series, bytes_str("volume/"));

    arena_deinit(&mem);
    if (of_workload && alert->row.since_ms < pass->a->minority_since_ms)
        return false;
    if ((of_member || (of_workload && !was_sent)) &&
        pass->t->now_us - pass->a->running_since_us >= EVALUATOR_GRACE)
        return true;
    return evaluator_can_resolve(&pass->a->evaluator, alert->id, pass->t->now_us);
}

static void update_active_alert(const struct pass *pass, struct alert *alert)
{
    int64_t now_ms = pass->t->wall_us / KITH_MS;

    if (!lookup_finding(pass, alert->id)) {
        if (!is_resolved(pass, alert))
            return;
        alert->row.over_ms = now_ms;
        write_row(pass, alert, ALERTS_RESOLVED_TTL);
    } else if (alert->expires_ms - now_ms < ALERT_ROW_TTL / KITH_MS / 2) {
        write_row(pass, alert, ALERT_ROW_TTL);
    }
}

static void update_rows(struct pass *pass)
{
    int64_t now_ms = pass->t->wall_us / KITH_MS;
    bool many = pass->rows_n > ALERTS_HIGH_WATER;

    for (uint32_t i = 0; i < pass->rows_n; i++) {
        struct alert *alert = &pass->rows[i];

        if (!alert->row.over_ms && is_evaluated_here(pass, alert))
            update_active_alert(pass, alert);
        else if (many && alert->row.over_ms &&
                 alert->row.over_ms + ALERTS_SHORT_TTL / KITH_MS < now_ms &&
                 is_evaluated_here(pass, alert))
            drop_row(pass, alert);
        pass->active += !alert->row.over_ms;
    }
}

/* Adopts the active alerts that this host now evaluates, including those raised by another host or before a restart. */
static void adopt_alerts(struct pass *pass)
{
    uint64_t *active = arena_array(&pass->mem, pass->rows_n, sizeof(*active));
    uint32_t n = 0;

    pass->evaluated_here = arena_array(&pass->mem, pass->rows_n, sizeof(*pass->evaluated_here));
    for (uint32_t i = 0; i < pass->rows_n; i++) {
        const struct alert_row *row = &pass->rows[i].row;

        pass->evaluated_here[i] =
            facts_is_evaluated_here(&pass->a->facts, pass->c, pass->t, row->series, &row->node);
        if (!row->over_ms && pass->evaluated_here[i])
            active[n++] = pass->rows[i].id;
    }
    evaluator_adopt(&pass->a->evaluator, active, n, pass->t->now_us);
}

/* ---- alerts over the limit ---- */

static int compare_by_severity(const void *a, const void *b)
{
    const struct alert *x = *(const struct alert *const *)a, *y = *(const struct alert *const *)b;

    if (x->row.severity != y->row.severity)
        return x->row.severity > y->row.severity ? -1 : 1;
    return x->id < y->id ? -1 : x->id > y->id;
}

/* Deletes this host's alerts beyond ALERTS_MAX. The order is deterministic, so all hosts agree on which those are. */
static void drop_excess(const struct pass *pass)
{
    struct arena mem = {0};
    const struct alert **order = arena_array(&mem, pass->active, sizeof(*order));
    uint32_t n = 0;

    for (uint32_t i = 0; i < pass->rows_n; i++) {
        if (!pass->rows[i].row.over_ms)
            order[n++] = &pass->rows[i];
    }
    qsort(order, n, sizeof(*order), compare_by_severity);
    for (uint32_t i = ALERTS_MAX; i < n; i++) {
        if (is_evaluated_here(pass, order[i]))
            drop_row(pass, order[i]);
    }
    arena_deinit(&mem);
}

/* ---- new alerts ---- */

static const struct alert *find_alert(const struct pass *pass, uint64_t id)
{
    uint32_t low = 0, high = pass->rows_n;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (pass->rows[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < pass->rows_n && pass->rows[low].id == id ? &pass->rows[low] : NULL;
}

static void raise_alert(const struct pass *pass, const struct finding *f)
{
    struct alert alert = {.id = f->id, .row = {.since_ms = pass->t->wall_us / KITH_MS}};
    struct arena mem = {0};

    if (evaluator_is_per_host(f->metric->series))
        alert.row.node = pass->c->self;
    wording_fill(&alert.row, f, node_name(&pass->c->catalog, &pass->c->self), &mem);
    write_row(pass, &alert, ALERT_ROW_TTL);
    arena_deinit(&mem);
}

/* Returns how many new alerts this host may write, so that the limit is barely exceeded if all hosts write
 * concurrently. */
static uint32_t new_alert_quota(const struct pass *pass)
{
    const struct members *members = pass->c->catalog.members;
    size_t hosts = members_alive_count(members) + members_dead_count(members);

    if (pass->rows_n >= ALERTS_MAX || !hosts)
        return 0;
    uint32_t part = (ALERTS_MAX - pass->rows_n) / (uint32_t)hosts;

    return part ? part : 1;
}

/* Raises the newly firing alerts of one severity while the quota lasts. Returns how many did not fit. */
static uint32_t raise_alerts(const struct pass *pass, enum alert_severity severity, uint32_t *left)
{
    uint32_t overflow = 0;

    for (uint32_t i = 0; i < pass->findings_n; i++) {
        const struct finding *f = &pass->findings[i];
        const struct alert *existing =
            f->firing && f->rule->severity == severity ? find_alert(pass, f->id) : NULL;

        if (!f->firing || f->rule->severity != severity || (existing && !existing->row.over_ms))
            continue;
        if (*left) {
            (*left)--;
            raise_alert(pass, f);
        } else {
            overflow++;
        }
    }
    return overflow;
}

static void publish_overflow(const struct pass *pass, uint32_t overflow)
{
    struct alert_more_row row = {.count = overflow};
    struct arena mem = {0};
    struct bytes key =
        bytes_str(arena_printf(&mem, "%s%s", ALERT_PREFIX_OVERFLOW, ulid_text(&pass->c->self).s));

    if (overflow != pass->a->overflow &&
        alert_row_put(pass->t, key, &alert_more_row_struct, &row, ALERTS_RESOLVED_TTL) == 0)
        pass->a->overflow = overflow;
    arena_deinit(&mem);
}

/* ---- the evaluation pass ---- */

static void run_pass(struct alerts *a, struct context *c, struct turn *t)
{
    struct pass pass = {.a = a, .c = c, .t = t};
    uint32_t metrics_n, left;
    const struct metric_value *metrics = facts_collect(&a->facts, c, t, &pass.mem, &metrics_n);

    if (!facts_is_minority(&c->catalog))
        a->minority_since_ms = 0;
    else if (!a->minority_since_ms)
        a->minority_since_ms = t->wall_us / KITH_MS;
    pass.rows = alert_rows_load(t->state, &pass.mem, &pass.rows_n);
    adopt_alerts(&pass);
    pass.findings = evaluator_step(&a->evaluator, a->rules.rules, a->rules.rules_n, metrics,
                                   metrics_n, &c->self, t->now_us, &pass.mem, &pass.findings_n);
    update_rows(&pass);
    if (pass.active > ALERTS_MAX)
        drop_excess(&pass);
    left = new_alert_quota(&pass);
    uint32_t overflow = raise_alerts(&pass, ALERT_SEVERITY_CRITICAL, &left);

    overflow += raise_alerts(&pass, ALERT_SEVERITY_WARNING, &left);
    publish_overflow(&pass, overflow);
    receivers_step(&a->receivers, &a->rules, c, t);
    arena_deinit(&pass.mem);
}

void alerts_tick(struct alerts *a, struct context *c, struct turn *t)
{
    if (!a->next_pass_us)
        a->next_pass_us = c->started_us + ALERTS_START_DELAY;
    if (t->now_us < a->next_pass_us)
        return;
    if (!a->running_since_us || t->now_us > a->next_pass_us + ALERTS_INTERVAL)
        a->running_since_us = t->now_us;
    a->next_pass_us = t->now_us + ALERTS_INTERVAL;
    if (c->leaving || c->halting || members_feature_level(c->catalog.members) < FEATURE_ALERTS)
        return;
    if (!a->rules_loaded)
        rules_load(&a->rules, t->state);
    a->rules_loaded = true;
    run_pass(a, c, t);
}

/* ---- for `kith events` ---- */

static void add_journal_event(struct turn *t, const struct row *row)
{
    int64_t now_ms = t->wall_us / KITH_MS;
    struct arena mem = {0};
    struct alert_row alert;
    struct wire_error err;

    if (alert_row_decode(&alert, row->value, &mem, &err) == 0) {
        if (alert.over_ms && now_ms - alert.over_ms < EVENT_MAX_AGE_MS)
            journal_add(t->journal, now_ms, "alert-over", alert.subject, BYTES_FMT,
                        BYTES_ARG(alert.rule));
        else if (!alert.over_ms && now_ms - alert.since_ms < EVENT_MAX_AGE_MS)
            journal_add(t->journal, now_ms, "alert", alert.subject, BYTES_FMT ": " BYTES_FMT,
                        BYTES_ARG(alert.rule), BYTES_ARG(alert.text));
    }
    arena_deinit(&mem);
}

void alerts_on_row(struct alerts *a, struct turn *t, const struct row *row)
{
    if (bytes_equal_str(row->key, ALERT_KEY_RULES))
        a->rules_loaded = false;
    else if (bytes_starts(row->key, bytes_str(ALERT_PREFIX)) && !(row->flags & ROW_TOMBSTONE))
        add_journal_event(t, row);
}
