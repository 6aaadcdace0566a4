#include "core/control/alerts/alerts.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/alert_text.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/state/journal.h"

#include <stdlib.h>
#include <string.h>

#define EVENT_MAX_AGE_MS 60000 /* an older change was only replicated late, and gets no event */
/* Longer than that, so that a new cause does not repeat the event. */
#define CAUSE_INTERVAL_MS 65000
#define UNCONFIRMED_TIME  (10 * KITH_SEC) /* three times what a new verdict takes */

void alerts_deinit(struct alerts *a)
{
    evaluator_deinit(&a->evaluator);
    alert_inputs_deinit(&a->inputs);
    rule_set_deinit(&a->rules);
    notifier_deinit(&a->notifier);
    rule_change_deinit(&a->change);
}

/* One evaluation pass over all rules and alerts. */
struct eval_pass {
    struct alerts *alerts;
    struct context *context;
    struct turn *turn;
    struct arena mem;
    const struct alert_match *matches;
    uint32_t matches_n;
    struct alert *rows;
    bool *evaluated_here; /* per row: this host evaluates it */
    uint32_t rows_n, active_n;
};

static int compare_id_to_match(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = ((const struct alert_match *)b)->id;

    return x < y ? -1 : x > y;
}

static const struct alert_match *find_match(const struct eval_pass *pass, uint64_t id)
{
    return pass->matches_n ? bsearch(&id, pass->matches, pass->matches_n, sizeof(*pass->matches),
                                     compare_id_to_match)
                           : NULL;
}

static void write_row(const struct eval_pass *pass, const struct alert *alert, kith_time keep_us)
{
    struct arena mem = {0};

    (void)alert_row_put(pass->turn, alert_key(ALERT_PREFIX, alert->id, &mem), &alert_row_struct,
                        &alert->row, keep_us);
    arena_deinit(&mem);
}

static void drop_row(const struct eval_pass *pass, const struct alert *alert)
{
    struct arena mem = {0};

    (void)state_delete(pass->turn->state, TABLE_ID_ALERT, alert_key(ALERT_PREFIX, alert->id, &mem),
                       /* major= */ 0);
    arena_deinit(&mem);
}

static bool is_evaluated_here(const struct eval_pass *pass, const struct alert *alert)
{
    return pass->evaluated_here[alert - pass->rows];
}

/* ---- existing alerts ---- */

static bool is_absence_of(const struct eval_pass *pass, const struct alert *alert,
                          const struct ulid *node, struct arena *mem)
{
    struct bytes name = node_name(&pass->context->catalog, node);

    return bytes_equal_str(alert->row.series,
                           arena_printf(mem, "member/" BYTES_FMT "/gone", BYTES_ARG(name)));
}

/* A host that has reached nobody withdraws all its verdicts when any other host returns (failure_quorum.h). Those that
 * are still down count as alive until they are found dead again. */
static bool is_unconfirmed_return(const struct eval_pass *pass, const struct alert *alert,
                                  struct arena *mem)
{
    const struct members *members = pass->context->catalog.members;

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state != MEMBER_STATE_ALIVE || pass->turn->wall_us < m->changed_wall_us ||
            pass->turn->wall_us >= m->changed_wall_us + UNCONFIRMED_TIME)
            continue;
        const struct row *verdict =
            state_get(pass->turn->state, TABLE_ID_VERDICT, ulid_bytes(&m->id));

        if (verdict && verdict->version.major >= m->incarnation &&
            is_absence_of(pass, alert, &m->id, mem))
            return true;
    }
    return false;
}

/* Returns whether an alert whose condition is false here is resolved. After a takeover, that normally takes
 * EVALUATOR_GRACE. But a healed partition brings the other side's outdated alerts, which must be resolved before
 * they are sent. */
static bool is_resolved(const struct eval_pass *pass, const struct alert *alert)
{
    struct bytes series = alert->row.series;
    struct arena mem = {0};
    bool was_sent = state_get(pass->turn->state, TABLE_ID_ALERT,
                              alert_key(ALERT_PREFIX_NOTIFIED, alert->id, &mem));
    /* A host that returns often evaluates the alert about its own absence, and needs no grace to know it is back. */
    bool is_refuted = is_absence_of(pass, alert, &pass->context->self, &mem);
    bool is_member_alert = bytes_starts(series, bytes_str("member/"));
    bool is_unconfirmed = is_member_alert && is_unconfirmed_return(pass, alert, &mem);
    bool is_workload_alert =
        bytes_starts(series, bytes_str("service/")) || bytes_starts(series, bytes_str("volume/"));

    arena_deinit(&mem);
    if (is_workload_alert && alert->row.since_ms < pass->alerts->minority_since_ms)
        return false;
    if (alert->row.flapping && evaluator_false_for_us(&pass->alerts->evaluator, alert->id,
                                                      pass->turn->now_us) < ALERTS_FLAP_TIME)
        return false;
    if (is_refuted || is_unconfirmed)
        return is_refuted;
    if ((is_member_alert || (is_workload_alert && !was_sent)) &&
        pass->turn->now_us - pass->alerts->running_since_us >= EVALUATOR_GRACE)
        return true;
    return evaluator_can_resolve(&pass->alerts->evaluator, alert->id, pass->turn->now_us);
}

/* The cause of an alert can change, and its remedy with it. It may contain an age, so the rate is limited. */
static bool update_cause(struct eval_pass *pass, struct alert *alert,
                         const struct alert_match *match)
{
    const struct context *c = pass->context;
    int64_t written_ms = alert->expires_ms - ALERT_ROW_TTL / KITH_MS;
    struct bytes before = alert->row.text;

    if (!match->metric->why.len || pass->turn->wall_us / KITH_MS - written_ms < CAUSE_INTERVAL_MS)
        return false;
    alert_text_fill(&alert->row, match, node_name(&c->catalog, &c->self), &pass->mem);
    return !bytes_equal(alert->row.text, before);
}

static void update_active_alert(struct eval_pass *pass, struct alert *alert)
{
    int64_t now_ms = pass->turn->wall_us / KITH_MS;
    const struct alert_match *match = find_match(pass, alert->id);

    if (!match) {
        if (!is_resolved(pass, alert))
            return;
        alert->row.resolved_ms = now_ms;
        write_row(pass, alert, ALERTS_RESOLVED_TTL);
    } else if (update_cause(pass, alert, match) ||
               alert->expires_ms - now_ms < ALERT_ROW_TTL / KITH_MS / 2) {
        write_row(pass, alert, ALERT_ROW_TTL);
    }
}

static void update_rows(struct eval_pass *pass)
{
    int64_t now_ms = pass->turn->wall_us / KITH_MS;
    bool above_high_water = pass->rows_n > ALERTS_HIGH_WATER;

    for (uint32_t i = 0; i < pass->rows_n; i++) {
        struct alert *alert = &pass->rows[i];

        if (!alert->row.resolved_ms && is_evaluated_here(pass, alert))
            update_active_alert(pass, alert);
        else if (above_high_water && alert->row.resolved_ms &&
                 alert->row.resolved_ms + ALERTS_SHORT_TTL / KITH_MS < now_ms &&
                 is_evaluated_here(pass, alert))
            drop_row(pass, alert);
        pass->active_n += !alert->row.resolved_ms;
    }
}

/* Adopts the active alerts that this host now evaluates, including those raised by another host or before a restart. */
static void adopt_alerts(struct eval_pass *pass)
{
    uint64_t *active = arena_array(&pass->mem, pass->rows_n, sizeof(*active));
    uint32_t n = 0;

    pass->evaluated_here = arena_array(&pass->mem, pass->rows_n, sizeof(*pass->evaluated_here));
    for (uint32_t i = 0; i < pass->rows_n; i++) {
        const struct alert_row *row = &pass->rows[i].row;

        pass->evaluated_here[i] = alert_inputs_can_evaluate(&pass->alerts->inputs, pass->context,
                                                            pass->turn, row->series, &row->node);
        if (!row->resolved_ms && pass->evaluated_here[i])
            active[n++] = pass->rows[i].id;
    }
    evaluator_adopt(&pass->alerts->evaluator, active, n, pass->turn->now_us);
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
static void drop_excess(const struct eval_pass *pass)
{
    struct arena mem = {0};
    const struct alert **order = arena_array(&mem, pass->active_n, sizeof(*order));
    uint32_t n = 0;

    for (uint32_t i = 0; i < pass->rows_n; i++) {
        if (!pass->rows[i].row.resolved_ms)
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

static const struct alert *find_alert(const struct eval_pass *pass, uint64_t id)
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

/* Each host measures the requests that it sends to a service. The service's coordinator may see none of them, and
 * must not resolve the alert of another host. */
static bool is_measured_only_here(const struct eval_pass *pass, struct bytes series)
{
    return evaluator_is_per_host(series) ||
           (bytes_starts(series, bytes_str("service/")) &&
            !alert_inputs_can_evaluate(&pass->alerts->inputs, pass->context, pass->turn, series,
                                       &(struct ulid){0}));
}

/* `previous` is the resolved alert with the same id, or NULL. */
static void raise_alert(const struct eval_pass *pass, const struct alert_match *f,
                        const struct alert *previous)
{
    int64_t now_ms = pass->turn->wall_us / KITH_MS;
    bool flapping = previous && previous->row.resolved_ms > now_ms - ALERTS_FLAP_TIME / KITH_MS;
    struct alert alert = {.id = f->id, .row = {.since_ms = now_ms, .flapping = flapping}};
    struct arena mem = {0};

    if (is_measured_only_here(pass, f->metric->series))
        alert.row.node = pass->context->self;
    alert_text_fill(&alert.row, f, node_name(&pass->context->catalog, &pass->context->self), &mem);
    write_row(pass, &alert, ALERT_ROW_TTL);
    arena_deinit(&mem);
}

/* Returns how many new alerts this host may write, so that the limit is barely exceeded if all hosts write
 * concurrently. */
static uint32_t new_alert_quota(const struct eval_pass *pass)
{
    const struct members *members = pass->context->catalog.members;
    size_t hosts = members_alive_count(members) + members_dead_count(members);

    if (pass->rows_n >= ALERTS_MAX || !hosts)
        return 0;
    uint32_t part = (ALERTS_MAX - pass->rows_n) / (uint32_t)hosts;

    return part ? part : 1;
}

/* Raises the newly firing alerts of one severity while the quota lasts. Returns how many did not fit. An unknown
 * value keeps an alert as it is, so a pending one waits for the next measurement. */
static uint32_t raise_alerts(const struct eval_pass *pass, enum alert_severity severity,
                             uint32_t *quota_left)
{
    uint32_t overflow = 0;

    for (uint32_t i = 0; i < pass->matches_n; i++) {
        const struct alert_match *f = &pass->matches[i];

        if (!f->firing || f->rule->severity != severity || f->metric->value == METRIC_UNKNOWN)
            continue;
        const struct alert *existing = find_alert(pass, f->id);

        if (existing && !existing->row.resolved_ms)
            continue;
        if (*quota_left) {
            (*quota_left)--;
            raise_alert(pass, f, existing);
        } else {
            overflow++;
        }
    }
    return overflow;
}

static void publish_overflow(const struct eval_pass *pass, uint32_t overflow)
{
    struct alert_overflow_row row = {.count = overflow};
    struct arena mem = {0};
    struct bytes key = bytes_str(
        arena_printf(&mem, "%s%s", ALERT_PREFIX_OVERFLOW, ulid_text(&pass->context->self).s));

    if (overflow != pass->alerts->overflow_count &&
        alert_row_put(pass->turn, key, &alert_overflow_row_struct, &row, ALERTS_RESOLVED_TTL) == 0)
        pass->alerts->overflow_count = overflow;
    arena_deinit(&mem);
}

/* ---- the evaluation pass ---- */

static void run_pass(struct alerts *a, struct context *c, struct turn *t)
{
    struct eval_pass pass = {.alerts = a, .context = c, .turn = t};
    uint32_t metrics_n, quota_left;
    const struct metric_value *metrics =
        alert_inputs_collect(&a->inputs, c, t, &pass.mem, &metrics_n);

    if (!alert_inputs_in_minority(&c->catalog))
        a->minority_since_ms = 0;
    else if (!a->minority_since_ms)
        a->minority_since_ms = t->wall_us / KITH_MS;
    pass.rows = alert_rows_load(t->state, &pass.mem, &pass.rows_n);
    adopt_alerts(&pass);
    pass.matches = evaluator_step(&a->evaluator, a->rules.rules, a->rules.rules_n, metrics,
                                  metrics_n, &c->self, t->now_us, &pass.mem, &pass.matches_n);
    update_rows(&pass);
    if (pass.active_n > ALERTS_MAX)
        drop_excess(&pass);
    quota_left = new_alert_quota(&pass);
    uint32_t overflow = raise_alerts(&pass, ALERT_SEVERITY_CRITICAL, &quota_left);

    overflow += raise_alerts(&pass, ALERT_SEVERITY_WARNING, &quota_left);
    publish_overflow(&pass, overflow);
    notifier_step(&a->notifier, &a->rules, c, t);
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
        rule_set_load(&a->rules, t->state);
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
        if (alert.resolved_ms && now_ms - alert.resolved_ms < EVENT_MAX_AGE_MS)
            journal_add(t->journal, now_ms, "alert-over", alert.subject, BYTES_FMT,
                        BYTES_ARG(alert.rule));
        else if (!alert.resolved_ms && now_ms - alert.since_ms < EVENT_MAX_AGE_MS)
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
