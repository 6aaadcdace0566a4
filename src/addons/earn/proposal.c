#include "addons/earn/proposal.h"

#include "addons/earn/raw_json.h"

#include <inttypes.h>

#define SET_REASON(to, ...) text_sanitize_printf(to, REMARK_SIZE, __VA_ARGS__)

static int64_t min_of(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t max_of(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* ---- pools ---- */

/* Totals over a pool's accounts. */
struct holdings {
    money withheld;
    int64_t slots; /* Instances beyond this number have no account to measure them. */
};

static struct holdings holdings_of(const struct earn_snapshot *s, enum protocol protocol)
{
    struct holdings ret = {0};

    for (size_t i = 0; i < s->terms->accounts_n; i++) {
        const struct account *a = &s->terms->accounts[i];

        if (a->protocol != protocol)
            continue;
        ret.withheld += snapshot_account_is_idle(s, i) ? 0 : s->books[i].last.held;
        ret.slots = max_of(ret.slots, a->slot < 0 ? UNITS_MAX : a->slot + 1);
    }
    return ret;
}

static void set_costs(struct pool *p, const struct pool_terms *t, worth withheld, int64_t horizon_s)
{
    if (t->step_millis) { /* A new CPU limit restarts all nodes, but removes none. */
        p->restart_cost = (worth)((money)max_of(curve_at(&p->curve, p->current), 0) *
                                  min_of(t->restart_s, horizon_s) / horizon_s);
        return;
    }
    p->startup_loss_ppm = min_of(t->vetting_s + t->restart_s, horizon_s) * MILLION / horizon_s;
    if (p->current && withheld > 0)
        p->removal_cost = (worth)((money)withheld * HOUR_S / horizon_s / p->current);
}

/* Fills in *p as far as possible. Returns why the pool is excluded, or NULL. */
static const char *make_pool(struct pool *p, enum protocol protocol, const struct gauge *g,
                             const struct earn_snapshot *s, money rate)
{
    const struct pool_terms *t = &s->terms->pools[protocol];
    const struct earn_pool_status *status = &s->statuses[protocol];
    unsigned scale = adapters[protocol]->currency.scale;
    struct holdings totals = holdings_of(s, protocol);
    worth withheld = 0;

    *p = (struct pool){.size = t->size};
    if (!status->exists)
        return t->service[0] ? "its service is not running, or has no count or limit to change"
                             : "it has no service";
    p->current = p->min = p->max = status->units;
    if (!gauge_build_curve(&p->curve, g, scale, rate) ||
        !money_to_worth(&withheld, totals.withheld, scale, rate))
        return "its rate is missing";
    if (!status->healthy)
        return "not all of its instances are healthy";
    if (!g->measured_s || !g->levels_n)
        return "it is still being measured";
    if (g->changed_s && s->now_s - g->changed_s < s->terms->hold_s)
        return "it was changed a short while ago";
    int64_t largest = g->levels[g->levels_n - 1].units;
    int64_t reach =
        min_of(largest + max_of(largest / 4, 1), t->step_millis ? UNITS_MAX : totals.slots);

    p->min = min_of(p->current, max_of(t->least, t->step_millis ? 1 : 0));
    p->max = max_of(p->current, min_of(t->most, reach));
    set_costs(p, t, withheld, s->terms->horizon_s);
    return NULL;
}

/* ---- checks ---- */

static size_t moves_this_hour(const struct desk *d, int64_t now_s)
{
    size_t n = 0;

    for (size_t i = 0; i < d->moves_n; i++)
        n += now_s - d->moves[i].at_s < HOUR_S;
    return n;
}

static bool has_recent_failure(const struct desk *d, const struct earn_snapshot *s)
{
    const struct reallocation *last = d->moves_n ? &d->moves[d->moves_n - 1] : NULL;

    return last && last->state != MOVE_DONE && s->now_s - last->at_s < s->terms->hold_s;
}

static enum verdict decide_verdict(struct proposal *p, const struct desk *d,
                                   const struct earn_snapshot *s)
{
    const struct terms *t = s->terms;
    worth net = p->best.gain - p->best.cost;

    if (!p->best.moved)
        SET_REASON(p->why, "no other allocation is known to earn more");
    else if (net <= t->threshold)
        SET_REASON(p->why, "the net gain is not above the threshold");
    else if ((money)net * MILLION <= (money)p->hourly * t->gain_ppm)
        SET_REASON(p->why, "the net gain is too small relative to current earnings");
    else if (moves_this_hour(d, s->now_s) >= MOVES_PER_HOUR_MAX)
        SET_REASON(p->why, "there were %d reallocations in the last hour already",
                   MOVES_PER_HOUR_MAX);
    if (p->why[0])
        return VERDICT_REFUSED;
    if (!t->automatic)
        SET_REASON(p->why, "auto is off");
    else if (p->confidence_ppm < t->confidence_ppm || !p->confidence_ppm)
        SET_REASON(p->why,
                   "too few proposals of this size have proved accurate to apply it automatically");
    else if (has_recent_failure(d, s))
        SET_REASON(p->why,
                   "the last reallocation failed, so automatic reallocation is paused for a while");
    return p->why[0] ? VERDICT_OFFERED : VERDICT_AUTOMATIC;
}

void proposal_make(struct proposal *ret, const struct desk *d, const struct earn_snapshot *s,
                   const money rates[PROTOCOLS])
{
    int64_t now[PROTOCOLS];

    *ret = (struct proposal){0};
    for (int i = 0; i < PROTOCOLS; i++) {
        struct pool *p = &ret->pools[i];

        ret->why_excluded[i] = make_pool(p, (enum protocol)i, &d->gauges[i], s, rates[i]);
        now[i] = p->current;
        ret->used += p->current * p->size;
        ret->hourly += curve_at(&p->curve, p->current);
    }
    ret->capacity = s->terms->capacity ? s->terms->capacity : ret->used;
    ret->best = ret->greedy = allocation_evaluate(ret->pools, now);
    if (ret->used > min_of(ret->capacity, CAPACITY_POINTS_MAX)) {
        SET_REASON(ret->why, "the pools have %" PRId64 " points, and the capacity is %" PRId64,
                   ret->used, min_of(ret->capacity, CAPACITY_POINTS_MAX));
        return;
    }
    ret->best = allocation_best(ret->pools, ret->capacity);
    ret->greedy = allocation_greedy(ret->pools);
    if (ret->best.moved)
        ret->confidence_ppm =
            desk_confidence_ppm(d, desk_size_class(ret->best.moved, ret->capacity));
    ret->verdict = decide_verdict(ret, d, s);
}

bool proposal_allows(const struct proposal *p, const struct earn_snapshot *s,
                     const int64_t units[PROTOCOLS], char why[REMARK_SIZE])
{
    int64_t used = 0;
    bool changes = false;

    why[0] = 0;
    for (size_t i = 0; i < PROTOCOLS && !why[0]; i++) {
        const struct pool_terms *t = &s->terms->pools[i];
        int64_t min_units = max_of(t->least, t->step_millis ? 1 : 0);

        used += units[i] * t->size;
        if (units[i] == p->pools[i].current)
            continue;
        changes = true;
        if (!s->statuses[i].exists)
            SET_REASON(why, "%s cannot be changed: %s", adapters[i]->name, p->why_excluded[i]);
        else if (units[i] < min_units || units[i] > t->most)
            SET_REASON(why, "%s may have from %" PRId64 " to %" PRId64 " units", adapters[i]->name,
                       min_units, t->most);
    }
    if (!why[0] && !changes)
        SET_REASON(why, "that is already the current allocation");
    if (!why[0] && used > p->capacity)
        SET_REASON(why, "that would be %" PRId64 " points, and the capacity is %" PRId64, used,
                   p->capacity);
    return !why[0];
}

/* ---- applying ---- */

static void add_step(struct reallocation *r, size_t protocol, int64_t units, const struct desk *d,
                     const struct earn_snapshot *s)
{
    const struct pool_terms *t = &s->terms->pools[protocol];
    const struct earn_pool_status *status = &s->statuses[protocol];
    struct pool_step step = {.protocol = (int64_t)protocol,
                             .by_limit = t->step_millis != 0,
                             .from = t->step_millis ? status->limit_millis : status->units,
                             .to = t->step_millis ? units * t->step_millis : units,
                             .units = units};

    text_sanitize(step.service, sizeof(step.service), bytes_str(t->service));
    step.gained = -d->gauges[protocol].latest;
    reallocation_add(r, &step);
}

struct reallocation *proposal_begin(const struct proposal *p, struct desk *d,
                                    const struct earn_snapshot *s, const int64_t *units)
{
    struct reallocation *r = desk_add_move(d);
    struct buf cause = {0};

    if (units) {
        buf_str(&cause, "requested with `kith earn move`");
    } else {
        units = p->best.units;
        r->trial = PREDICTION_OPEN;
        r->promised = p->best.gain;
        r->size_class = desk_size_class(p->best.moved, p->capacity);
        buf_str(&cause, "to earn ");
        money_write(&cause, p->best.gain - p->best.cost, WORTH_SCALE);
        buf_printf(&cause, " %s an hour more", s->terms->currency);
    }
    for (size_t i = 0; i < PROTOCOLS; i++) {
        if (units[i] != p->pools[i].current)
            add_step(r, i, units[i], d, s);
    }
    reallocation_begin(r, buf_cstr(&cause), s->now_s);
    buf_deinit(&cause);
    return r;
}
