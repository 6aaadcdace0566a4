/* Renders the status and the earnings report as JSON. Amounts are strings with full precision, or null if unknown. */
#include "addons/earn/daemon/earn_serve.h"

#include "addons/earn/month_forecast.h"
#include "formats/view/rfc3339.h"

#include <string.h>

#define MOVES_SHOWN 10

enum sum { TODAY, MONTH, HELD, OWED, EXPECTED, LOW, HIGH, HOURLY, SUMS };

static const char *const sum_names[SUMS] = {"today",    "month",        "held",          "owed",
                                            "forecast", "forecast_low", "forecast_high", "hourly"};

struct sums {
    money values[SUMS];
    bool unknown[SUMS];
    bool no_data; /* for a protocol: none of its accounts has ever responded */
};

static json_t *buf_into_json(struct buf *text)
{
    json_t *ret = json_string(buf_cstr(text));

    buf_deinit(text);
    return ret;
}

json_t *money_json(money m, unsigned scale)
{
    struct buf text = {0};

    money_write(&text, m, scale);
    return buf_into_json(&text);
}

static json_t *time_json(int64_t at_s)
{
    return at_s ? json_string(rfc3339_text(at_s * 1000).s) : json_null();
}

static json_t *text_or_null(const char *text)
{
    json_t *ret = text && *text ? json_string(text) : NULL;

    return ret ? ret : json_null();
}

static void set_sums(json_t *object, const struct sums *s, unsigned scale)
{
    for (size_t i = 0; i < SUMS; i++)
        json_object_set_new(object, sum_names[i],
                            s->unknown[i] ? json_null() : money_json(s->values[i], scale));
}

/* ---- accounts ---- */

static const char *health_name(const struct reading *r)
{
    return r->health == NODE_BARRED    ? "disqualified"
           : r->health == NODE_AT_RISK ? "at risk"
                                       : "well";
}

json_t *snapshot_json(const struct account *a, const struct cashbook *b)
{
    const struct adapter *adapter = adapters[a->protocol];
    const struct reading *r = &b->last;
    unsigned scale = adapter->currency.scale;

    return json_pack(
        "{s:o,s:I,s:s,s:s,s:s,s:s,s:s,s:s,s:o,s:o,s:o,s:o,s:o,s:I,s:I,s:I,s:I,s:I,s:s,s:s}", "at",
        time_json(b->at_s), "number", (json_int_t)b->readings, "account", a->name, "protocol",
        adapter->name, "node", r->node, "host", b->host, "currency", adapter->currency.code,
        "quality", adapter->quality, "earned", money_json(b->earned, scale), "month",
        money_json(cashbook_month(b, month_of(b->at_s)), scale), "held", money_json(r->held, scale),
        "owed", money_json(r->owed, scale), "paid", money_json(r->paid, scale), "disk_bytes",
        (json_int_t)r->disk_bytes, "egress_bytes", (json_int_t)r->egress_bytes, "uptime_s",
        (json_int_t)r->uptime_s, "tasks", (json_int_t)r->tasks, "peers", (json_int_t)r->peers,
        "health", health_name(r), "remark", r->remark);
}

static struct sums sums_of_account(const struct earn_snapshot *s, size_t account)
{
    const struct cashbook *b = &s->books[account];
    unsigned scale = adapters[s->terms->accounts[account].protocol]->currency.scale;
    struct month_forecast f = month_forecast(b, scale, s->now_s);
    money month = cashbook_month(b, month_of(s->now_s));

    if (snapshot_account_is_idle(s, account) ||
        (!b->at_s && b->failures)) /* no further earnings are expected */
        f = (struct month_forecast){true, true, month, month, month};
    return (struct sums){
        .values = {cashbook_day(b, s->now_s / DAY_S), month, b->last.held, b->last.owed, f.expected,
                   f.low, f.high},
        .unknown = {[EXPECTED] = !f.known, [LOW] = !f.banded, [HIGH] = !f.banded, [HOURLY] = true}};
}

static json_t *account_json(const struct earn_snapshot *s, size_t account)
{
    const struct account *a = &s->terms->accounts[account];
    const struct cashbook *b = &s->books[account];
    const struct currency *c = &adapters[a->protocol]->currency;
    const char *outage = account_problem(s, account);
    const char *state = snapshot_account_is_idle(s, account) ? "resting"
                        : outage                             ? "disconnected"
                        : b->at_s                            ? health_name(&b->last)
                                                             : "new";
    struct sums sums = sums_of_account(s, account);
    json_t *ret =
        json_pack("{s:s,s:s,s:s,s:o,s:s,s:o,s:o,s:I,s:s}", "account", a->name, "protocol",
                  adapters[a->protocol]->name, "url", a->url, "host",
                  text_or_null(b->host[0] ? b->host : a->host), "state", state, "remark",
                  text_or_null(outage ? outage : b->last.remark), "polled", time_json(b->tried_s),
                  "took_ms", (json_int_t)b->took_ms, "currency", c->code);

    for (size_t i = 0; !b->at_s && i < SUMS; i++)
        sums.unknown[i] = true;
    set_sums(ret, &sums, c->scale);
    json_object_del(ret, sum_names[HOURLY]);
    return ret;
}

/* ---- protocols ---- */

static void append_unique(json_t *list, const char *text)
{
    const json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        if (strcmp(json_string_value(item), text) == 0)
            return;
    }
    if (*text)
        json_array_append_new(list, json_string(text));
}

/* Returns NULL if the protocol has no account. */
static json_t *protocol_json(const struct overview *o, enum protocol protocol, struct sums *ret)
{
    const struct earn_snapshot *s = o->snapshot;
    const struct adapter *adapter = adapters[protocol];
    json_t *hosts = json_array();
    json_int_t accounts = 0;
    bool responded = false;

    *ret = (struct sums){0};
    for (size_t i = 0; i < s->terms->accounts_n; i++) {
        if (s->terms->accounts[i].protocol != protocol)
            continue;
        struct sums one = sums_of_account(s, i);

        for (size_t k = 0; k < SUMS; k++) {
            ret->values[k] += one.values[k];
            ret->unknown[k] = ret->unknown[k] || one.unknown[k];
        }
        append_unique(hosts, s->books[i].host);
        accounts++;
        responded = responded || s->books[i].at_s;
    }
    for (size_t k = 0; !responded && k < SUMS; k++)
        ret->unknown[k] = true;
    ret->no_data = !responded;
    ret->unknown[HOURLY] = !gauge_hourly(&ret->values[HOURLY], &o->state->gauges[protocol]);
    json_t *object =
        json_pack("{s:s,s:I,s:o,s:o,s:s,s:o}", "protocol", adapter->name, "accounts", accounts,
                  "hosts", hosts, "service", text_or_null(s->terms->pools[protocol].service),
                  "currency", adapter->currency.code, "rate",
                  o->rates[protocol] ? money_json(o->rates[protocol], RATE_SCALE) : json_null());

    set_sums(object, ret, adapter->currency.scale);
    if (accounts)
        return object;
    json_decref(object);
    return NULL;
}

/* Converts `s` at `rate` and adds it to *total. Returns false, and adds nothing, if the rate is missing. */
static bool add_converted(struct sums *total, const struct sums *s, unsigned scale, money rate)
{
    worth values[SUMS];

    for (size_t k = 0; k < SUMS; k++) {
        if (!money_to_worth(&values[k], s->values[k], scale, rate))
            return false;
    }
    for (size_t k = 0; k < SUMS; k++) {
        total->values[k] += values[k];
        total->unknown[k] = total->unknown[k] || s->unknown[k];
    }
    return true;
}

static void set_protocols(json_t *status, const struct overview *o)
{
    json_t *all = json_array(), *missing = json_array(), *total = json_object();
    struct sums totals = {0}, one;
    bool has_total = false;

    for (int i = 0; i < PROTOCOLS; i++) {
        const struct currency *c = &adapters[i]->currency;

        if (json_array_append_new(all, protocol_json(o, (enum protocol)i, &one)) != 0 ||
            one.no_data)
            continue;
        if (add_converted(&totals, &one, c->scale, o->rates[i]))
            has_total = true;
        else
            json_array_append_new(missing, json_string(c->code));
    }
    for (size_t k = 0; !has_total && k < SUMS; k++)
        totals.unknown[k] = true;
    set_sums(total, &totals, WORTH_SCALE);
    json_object_set_new(status, "protocols", all);
    json_object_set_new(status, "total", total);
    json_object_set_new(status, "missing_rates", missing);
}

/* ---- the plan ---- */

static json_t *allocation_json(const struct overview *o, const struct allocation *a)
{
    int64_t size_class = desk_size_class(a->moved, o->proposal->capacity);

    return json_pack(
        "{s:I,s:o,s:o,s:o,s:I}", "points", (json_int_t)a->moved, "gain",
        money_json(a->gain, WORTH_SCALE), "cost", money_json(a->cost, WORTH_SCALE), "net",
        money_json(a->gain - a->cost, WORTH_SCALE), "confidence_percent",
        (json_int_t)(a->moved ? desk_confidence_ppm(o->state, size_class) / 10000 : 0));
}

static json_t *opportunities_json(const struct overview *o)
{
    json_t *all = json_array();

    for (size_t from = 0; from < PROTOCOLS; from++) {
        for (size_t to = 0; to < PROTOCOLS; to++) {
            struct allocation a = {0};

            if (from != to)
                a = allocation_between(o->proposal->pools, from, to);
            if (!a.moved)
                continue;
            json_t *one =
                json_pack("{s:s,s:s}", "from", adapters[from]->name, "to", adapters[to]->name);

            json_object_update_new(one, allocation_json(o, &a));
            json_array_append_new(all, one);
        }
    }
    return all;
}

static json_t *pool_json(const struct overview *o, size_t i)
{
    const struct proposal *p = o->proposal;
    const struct pool *pool = &p->pools[i];

    return json_pack("{s:s,s:s,s:I,s:I,s:I,s:I,s:I,s:I,s:o,s:o}", "protocol", adapters[i]->name,
                     "service", o->snapshot->terms->pools[i].service, "size",
                     (json_int_t)pool->size, "now", (json_int_t)pool->current, "best",
                     (json_int_t)p->best.units[i], "greedy", (json_int_t)p->greedy.units[i],
                     "least", (json_int_t)pool->min, "most", (json_int_t)pool->max, "hourly",
                     pool->curve.n ? money_json(curve_at(&pool->curve, pool->current), WORTH_SCALE)
                                   : json_null(),
                     "fixed", text_or_null(p->why_excluded[i]));
}

static json_t *plan_json(const struct overview *o)
{
    const struct proposal *p = o->proposal;
    json_t *pools = json_array();

    for (size_t i = 0; i < PROTOCOLS; i++) {
        if (o->snapshot->terms->pools[i].service[0])
            json_array_append_new(pools, pool_json(o, i));
    }
    return json_pack("{s:b,s:s,s:I,s:I,s:o,s:o,s:o,s:o}", "offered", p->verdict != VERDICT_REFUSED,
                     "why", p->why, "capacity", (json_int_t)p->capacity, "used",
                     (json_int_t)p->used, "pools", pools, "best", allocation_json(o, &p->best),
                     "greedy", allocation_json(o, &p->greedy), "opportunities",
                     opportunities_json(o));
}

json_t *reallocation_json(const struct reallocation *r)
{
    static const char *const states[] = {"none", "under way", "being put back", "done", "put back"};
    static const char *const outcomes[] = {NULL, "not known yet", "yes", "no"};
    struct buf steps = {0};

    for (const struct pool_step *s = r->steps; s < r->steps + r->steps_n; s++)
        buf_printf(&steps, "%s%s from %lld%s to %lld%s", steps.len ? ", " : "", s->service,
                   (long long)s->from, s->by_limit ? "m" : "", (long long)s->to,
                   s->by_limit ? "m" : "");
    return json_pack("{s:o,s:s,s:o,s:s,s:o,s:o}", "at", time_json(r->at_s), "state",
                     states[r->state], "steps", buf_into_json(&steps), "cause", r->cause,
                     "came_true", text_or_null(outcomes[r->trial]), "failure",
                     text_or_null(r->failure));
}

json_t *notice_json(const struct notice *n)
{
    return json_pack("{s:o,s:o,s:s,s:s,s:s}", "raised", time_json(n->raised_s), "cleared",
                     time_json(n->cleared_s), "kind", n->kind, "about", n->about, "text", n->text);
}

json_t *status_json(const struct overview *o)
{
    const struct earn_snapshot *s = o->snapshot;
    json_t *accounts = json_array(), *moves = json_array(), *alerts = json_array();
    /* The time is rounded down to a minute, because every change of the status causes a write. */
    json_t *status =
        json_pack("{s:I,s:s,s:s,s:o}", "at_s", (json_int_t)s->now_s / 60 * 60, "decider", o->host,
                  "currency", s->terms->currency, "rates_trouble", text_or_null(o->rates_error));

    for (size_t i = 0; i < s->terms->accounts_n; i++)
        json_array_append_new(accounts, account_json(s, i));
    for (size_t i = o->state->moves_n; i-- > 0 && json_array_size(moves) < MOVES_SHOWN;)
        json_array_append_new(moves, reallocation_json(&o->state->moves[i]));
    for (size_t i = o->notices->all_n; i-- > 0;) {
        if (!o->notices->all[i].cleared_s)
            json_array_append_new(alerts, notice_json(&o->notices->all[i]));
    }
    set_protocols(status, o);
    json_object_update_new(status, json_pack("{s:o,s:o,s:o,s:o}", "accounts", accounts, "plan",
                                             plan_json(o), "moves", moves, "alerts", alerts));
    return status;
}

/* ---- the report ---- */

static void add_period(json_t *rows, const struct overview *o, bool by_month, int64_t period)
{
    const struct earn_snapshot *s = o->snapshot;
    money sums[PROTOCOLS] = {0};

    for (size_t i = 0; i < s->terms->accounts_n; i++)
        sums[s->terms->accounts[i].protocol] +=
            (by_month ? cashbook_month : cashbook_day)(&s->books[i], period);
    for (size_t i = 0; i < PROTOCOLS; i++) {
        const struct currency *c = &adapters[i]->currency;
        struct buf name = {0};
        worth value;

        if (!sums[i])
            continue;
        (by_month ? month_write : day_write)(&name, period);
        json_array_append_new(rows,
                              json_pack("{s:o,s:s,s:o,s:s,s:o}", "period", buf_into_json(&name),
                                        "protocol", adapters[i]->name, "earned",
                                        money_json(sums[i], c->scale), "currency", c->code, "worth",
                                        money_to_worth(&value, sums[i], c->scale, o->rates[i])
                                            ? money_json(value, WORTH_SCALE)
                                            : json_null()));
    }
}

json_t *report_json(const struct overview *o)
{
    int64_t today = o->snapshot->now_s / DAY_S, month = month_of(o->snapshot->now_s);
    json_t *days = json_array(), *months = json_array();

    for (int64_t ago = BOOK_DAYS - 1; ago >= 0; ago--)
        add_period(days, o, /* by_month= */ false, today - ago);
    for (int64_t ago = BOOK_MONTHS - 1; ago >= 0; ago--)
        add_period(months, o, /* by_month= */ true, month - ago);
    return json_pack("{s:s,s:o,s:o}", "currency", o->snapshot->terms->currency, "days", days,
                     "months", months);
}
