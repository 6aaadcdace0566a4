#include "core/control/alerts/alerts.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/wording.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/state/journal.h"

#include <stdlib.h>
#include <string.h>

#define NEWS_MS 60000 /* an older change was only replicated late, and gets no event */

void alerts_deinit(struct alerts *a)
{
    evaluator_deinit(&a->judge);
    facts_deinit(&a->facts);
    rules_deinit(&a->rules);
    receivers_deinit(&a->receivers);
}

/* One evaluation pass over all rules and alerts. */
struct look {
    struct alerts *a;
    struct context *c;
    struct turn *t;
    struct arena mem;
    const struct finding *found;
    uint32_t found_n;
    struct alert *rows;
    bool *mine; /* per row: this host evaluates it */
    uint32_t rows_n, lasting;
};

static int by_id(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = ((const struct finding *)b)->id;

    return x < y ? -1 : x > y;
}

static const struct finding *find(const struct look *l, uint64_t id)
{
    return l->found_n ? bsearch(&id, l->found, l->found_n, sizeof(*l->found), by_id) : NULL;
}

static void write_row(const struct look *l, const struct alert *one, kith_time keep_us)
{
    struct arena mem = {0};

    (void)alert_row_put(l->t, alert_key(ALERT_PREFIX, one->id, &mem), &alert_row_struct, &one->row,
                        keep_us);
    arena_deinit(&mem);
}

static void drop_row(const struct look *l, const struct alert *one)
{
    struct arena mem = {0};

    (void)state_delete(l->t->state, TABLE_ID_ALERT, alert_key(ALERT_PREFIX, one->id, &mem),
                       /* major= */ 0);
    arena_deinit(&mem);
}

static bool is_mine(const struct look *l, const struct alert *one)
{
    return l->mine[one - l->rows];
}

/* ---- existing alerts ---- */

/* Returns whether an alert whose condition is false here is resolved. After a takeover, that normally takes
 * EVALUATOR_GRACE. But a healed partition brings the other side's outdated alerts, which must be resolved before
 * they are sent. */
static bool is_resolved(const struct look *l, const struct alert *one)
{
    struct bytes series = one->row.series;
    struct arena mem = {0};
    bool was_sent =
        state_get(l->t->state, TABLE_ID_ALERT, alert_key(ALERT_PREFIX_TOLD, one->id, &mem));
    bool of_member = bytes_starts(series, bytes_str("member/"));
    bool of_workload =
        bytes_starts(series, bytes_str("service/")) || bytes_starts(series, bytes_str("volume/"));

    arena_deinit(&mem);
    if (of_workload && one->row.since_ms < l->a->minority_ms)
        return false;
    if ((of_member || (of_workload && !was_sent)) &&
        l->t->now_us - l->a->steady_us >= EVALUATOR_SURE)
        return true;
    return evaluator_is_sure(&l->a->judge, one->id, l->t->now_us);
}

static void look_at_lasting(const struct look *l, struct alert *one)
{
    int64_t now_ms = l->t->wall_us / KITH_MS;

    if (!find(l, one->id)) {
        if (!is_resolved(l, one))
            return;
        one->row.over_ms = now_ms;
        write_row(l, one, ALERTS_OVER);
    } else if (one->expires_ms - now_ms < ALERT_KEEP / KITH_MS / 2) {
        write_row(l, one, ALERT_KEEP);
    }
}

static void look_at_rows(struct look *l)
{
    int64_t now_ms = l->t->wall_us / KITH_MS;
    bool many = l->rows_n > ALERTS_MANY;

    for (uint32_t i = 0; i < l->rows_n; i++) {
        struct alert *one = &l->rows[i];

        if (!one->row.over_ms && is_mine(l, one))
            look_at_lasting(l, one);
        else if (many && one->row.over_ms && one->row.over_ms + ALERTS_SHORT / KITH_MS < now_ms &&
                 is_mine(l, one))
            drop_row(l, one);
        l->lasting += !one->row.over_ms;
    }
}

/* Adopts the active alerts that this host now evaluates, including those raised by another host or before a restart. */
static void take_over(struct look *l)
{
    uint64_t *lasting = arena_array(&l->mem, l->rows_n, sizeof(*lasting));
    uint32_t n = 0;

    l->mine = arena_array(&l->mem, l->rows_n, sizeof(*l->mine));
    for (uint32_t i = 0; i < l->rows_n; i++) {
        const struct alert_row *row = &l->rows[i].row;

        l->mine[i] = facts_judges(&l->a->facts, l->c, l->t, row->series, &row->node);
        if (!row->over_ms && l->mine[i])
            lasting[n++] = l->rows[i].id;
    }
    evaluator_take_over(&l->a->judge, lasting, n, l->t->now_us);
}

/* ---- alerts over the limit ---- */

static int by_gravity(const void *a, const void *b)
{
    const struct alert *x = *(const struct alert *const *)a, *y = *(const struct alert *const *)b;

    if (x->row.severity != y->row.severity)
        return x->row.severity > y->row.severity ? -1 : 1;
    return x->id < y->id ? -1 : x->id > y->id;
}

/* Deletes this host's alerts beyond ALERTS_MAX. The order is deterministic, so all hosts agree on which those are. */
static void take_back(const struct look *l)
{
    struct arena mem = {0};
    const struct alert **order = arena_array(&mem, l->lasting, sizeof(*order));
    uint32_t n = 0;

    for (uint32_t i = 0; i < l->rows_n; i++) {
        if (!l->rows[i].row.over_ms)
            order[n++] = &l->rows[i];
    }
    qsort(order, n, sizeof(*order), by_gravity);
    for (uint32_t i = ALERTS_MAX; i < n; i++) {
        if (is_mine(l, order[i]))
            drop_row(l, order[i]);
    }
    arena_deinit(&mem);
}

/* ---- new alerts ---- */

static const struct alert *row_of(const struct look *l, uint64_t id)
{
    uint32_t low = 0, high = l->rows_n;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (l->rows[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < l->rows_n && l->rows[low].id == id ? &l->rows[low] : NULL;
}

static void begin(const struct look *l, const struct finding *f)
{
    struct alert one = {.id = f->id, .row = {.since_ms = l->t->wall_us / KITH_MS}};
    struct arena mem = {0};

    if (evaluator_is_own(f->figure->series))
        one.row.node = l->c->self;
    wording_fill(&one.row, f, node_name(&l->c->catalog, &l->c->self), &mem);
    write_row(l, &one, ALERT_KEEP);
    arena_deinit(&mem);
}

/* Returns how many new alerts this host may write, so that the limit is barely exceeded if all hosts write
 * concurrently. */
static uint32_t share(const struct look *l)
{
    const struct members *members = l->c->catalog.members;
    size_t hosts = members_alive(members) + members_dead(members);

    if (l->rows_n >= ALERTS_MAX || !hosts)
        return 0;
    uint32_t part = (ALERTS_MAX - l->rows_n) / (uint32_t)hosts;

    return part ? part : 1;
}

static uint32_t begin_all(const struct look *l, enum alert_severity severity, uint32_t *left)
{
    uint32_t more = 0;

    for (uint32_t i = 0; i < l->found_n; i++) {
        const struct finding *f = &l->found[i];
        const struct alert *held =
            f->holds && f->rule->severity == severity ? row_of(l, f->id) : NULL;

        if (!f->holds || f->rule->severity != severity || (held && !held->row.over_ms))
            continue;
        if (*left) {
            (*left)--;
            begin(l, f);
        } else {
            more++;
        }
    }
    return more;
}

static void tell_more(const struct look *l, uint32_t more)
{
    struct alert_more_row row = {.count = more};
    struct arena mem = {0};
    struct bytes key =
        bytes_str(arena_printf(&mem, "%s%s", ALERT_PREFIX_MORE, ulid_text(&l->c->self).s));

    if (more != l->a->more &&
        alert_row_put(l->t, key, &alert_more_row_struct, &row, ALERTS_OVER) == 0)
        l->a->more = more;
    arena_deinit(&mem);
}

/* ---- the evaluation pass ---- */

static void look(struct alerts *a, struct context *c, struct turn *t)
{
    struct look l = {.a = a, .c = c, .t = t};
    uint32_t figures_n, left;
    const struct metric_value *figures = facts_now(&a->facts, c, t, &l.mem, &figures_n);

    if (!facts_is_minority(&c->catalog))
        a->minority_ms = 0;
    else if (!a->minority_ms)
        a->minority_ms = t->wall_us / KITH_MS;
    l.rows = alert_rows(t->state, &l.mem, &l.rows_n);
    take_over(&l);
    l.found = evaluator_step(&a->judge, a->rules.rules, a->rules.rules_n, figures, figures_n,
                             &c->self, t->now_us, &l.mem, &l.found_n);
    look_at_rows(&l);
    if (l.lasting > ALERTS_MAX)
        take_back(&l);
    left = share(&l);
    uint32_t more = begin_all(&l, ALERT_SEVERITY_CRITICAL, &left);

    more += begin_all(&l, ALERT_SEVERITY_WARNING, &left);
    tell_more(&l, more);
    receivers_step(&a->receivers, &a->rules, c, t);
    arena_deinit(&l.mem);
}

void alerts_look(struct alerts *a, struct context *c, struct turn *t)
{
    if (!a->next_us)
        a->next_us = c->started_us + ALERTS_FIRST;
    if (t->now_us < a->next_us)
        return;
    if (!a->steady_us || t->now_us > a->next_us + ALERTS_STEP)
        a->steady_us = t->now_us;
    a->next_us = t->now_us + ALERTS_STEP;
    if (c->leaving || c->halting || members_feature(c->catalog.members) < FEATURE_ALERTS)
        return;
    if (!a->rules_known)
        rules_load(&a->rules, t->state);
    a->rules_known = true;
    look(a, c, t);
}

/* ---- for `kith events` ---- */

static void tell_event(struct turn *t, const struct row *row)
{
    int64_t now_ms = t->wall_us / KITH_MS;
    struct arena mem = {0};
    struct alert_row says;
    struct wire_error err;

    if (alert_row_decode(&says, row->value, &mem, &err) == 0) {
        if (says.over_ms && now_ms - says.over_ms < NEWS_MS)
            journal_add(t->journal, now_ms, "alert-over", says.subject, BYTES_FMT,
                        BYTES_ARG(says.rule));
        else if (!says.over_ms && now_ms - says.since_ms < NEWS_MS)
            journal_add(t->journal, now_ms, "alert", says.subject, BYTES_FMT ": " BYTES_FMT,
                        BYTES_ARG(says.rule), BYTES_ARG(says.text));
    }
    arena_deinit(&mem);
}

void alerts_row(struct alerts *a, struct turn *t, const struct row *row)
{
    if (bytes_equal_str(row->key, ALERT_KEY_RULES))
        a->rules_known = false;
    else if (bytes_starts(row->key, bytes_str(ALERT_PREFIX)) && !(row->flags & ROW_TOMBSTONE))
        tell_event(t, row);
}
