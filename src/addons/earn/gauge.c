#include "addons/earn/gauge.h"

#include "addons/earn/raw_json.h"

#include <string.h>

#define SAMPLES_MAX    12 /* Window of a level's moving average. */
#define SAMPLES_STEADY 4  /* With fewer samples, a change of the mean is noise, not demand. */
#define JUMP_FACTOR    4  /* A deviation above this multiple of the typical one is a jump. */
#define DRIFT_MAX_PPM  (10 * MILLION)
#define LEVEL_TTL_S    (90 * DAY_S)

static const struct stored_field mark_fields[] = {
    STORED_NUMBER_OF(gauge_mark, account, EARN_COUNT_MAX),
    STORED_NUMBER_OF(gauge_mark, at_s, TIMESTAMP_MAX_S),
    STORED_MONEY_OF(gauge_mark, earned),
    {0},
};

static const struct stored_field level_fields[] = {
    STORED_NUMBER_OF(level, units, UNITS_MAX),
    STORED_NUMBER_OF(level, measures, SAMPLES_MAX),
    STORED_NUMBER_OF(level, at_s, TIMESTAMP_MAX_S),
    STORED_MONEY_OF(level, hourly),
    {0},
};

const struct stored_field gauge_fields[] = {
    STORED_TEXT_OF(gauge, service),
    STORED_NUMBER_OF(gauge, step_millis, EARN_COUNT_MAX),
    STORED_NUMBER_OF(gauge, seen, 1),
    STORED_NUMBER_OF(gauge, units, UNITS_MAX),
    STORED_NUMBER_OF(gauge, changed_s, TIMESTAMP_MAX_S),
    STORED_NUMBER_OF(gauge, from_s, TIMESTAMP_MAX_S),
    STORED_NUMBER_OF(gauge, measured_s, TIMESTAMP_MAX_S),
    STORED_MONEY_OF(gauge, latest),
    STORED_NUMBER_OF(gauge, stray_ppm, MILLION),
    STORED_LIST_OF(gauge, marks, ACCOUNTS_MAX, mark_fields),
    STORED_LIST_OF(gauge, levels, CURVE_POINTS_MAX, level_fields),
    {0},
};

bool snapshot_account_is_idle(const struct earn_snapshot *s, size_t account)
{
    const struct account *a = &s->terms->accounts[account];

    return account_is_idle(a, &s->terms->pools[a->protocol], &s->statuses[a->protocol]);
}

/* ---- levels ---- */

static void evict_levels(struct gauge *g, int64_t now_s, size_t max)
{
    while (g->levels_n) {
        struct level *oldest = g->levels, *end = g->levels + g->levels_n;

        for (struct level *l = g->levels; l < end; l++)
            oldest = l->at_s < oldest->at_s ? l : oldest;
        if (g->levels_n <= max && now_s - oldest->at_s < LEVEL_TTL_S)
            return;
        memmove(oldest, oldest + 1, (size_t)(end - oldest - 1) * sizeof(*oldest));
        g->levels_n--;
    }
}

static size_t level_index(const struct gauge *g)
{
    size_t at = 0;

    while (at < g->levels_n && g->levels[at].units < g->units)
        at++;
    return at;
}

static struct level *find_or_add_level(struct gauge *g, int64_t now_s)
{
    evict_levels(g, now_s, CURVE_POINTS_MAX - 1);
    size_t at = level_index(g);

    if (at == g->levels_n || g->levels[at].units != g->units) {
        memmove(g->levels + at + 1, g->levels + at, (g->levels_n++ - at) * sizeof(*g->levels));
        g->levels[at] = (struct level){.units = g->units};
    }
    return &g->levels[at];
}

/* Returns the difference relative to the larger value. */
static int64_t relative_diff_ppm(money a, money b)
{
    money larger = a > b ? a : b, smaller = a > b ? b : a;

    return a == b ? 0 : smaller <= 0 ? MILLION : (int64_t)((larger - smaller) * MILLION / larger);
}

static void scale_levels(struct gauge *g, money from, money to)
{
    if (from <= 0 || to <= 0)
        return;
    money ppm = to * MILLION / from;

    ppm = ppm < DRIFT_MAX_PPM ? ppm : DRIFT_MAX_PPM;
    for (size_t i = 0; i < g->levels_n; i++)
        g->levels[i].hourly = money_clamp(g->levels[i].hourly * ppm / MILLION);
}

static void record_sample(struct gauge *g, money hourly, int64_t now_s)
{
    struct level *l = find_or_add_level(g, now_s);
    int64_t deviation_ppm = relative_diff_ppm(hourly, l->hourly),
            usual_ppm = JUMP_FACTOR * g->stray_ppm;
    bool same_level = g->measured_s && l->measures, jumped = deviation_ppm > usual_ppm;
    /* The mean from an earlier stay at this level counts as one sample. After a jump it is discarded. */
    int64_t weight = jumped ? 0 : same_level || !l->measures ? l->measures : 1;
    money mean = (l->hourly * weight + hourly) / (weight + 1);

    if (same_level && (jumped || weight >= SAMPLES_STEADY))
        scale_levels(g, l->hourly, mean);
    if (same_level) { /* Capped, so that one jump barely raises the noise estimate, but many do. */
        int64_t counts_ppm = g->stray_ppm && jumped ? usual_ppm : deviation_ppm;

        g->stray_ppm += (counts_ppm - g->stray_ppm) / (g->stray_ppm ? SAMPLES_MAX : 1);
    }
    l->hourly = mean;
    l->measures = weight + (weight < SAMPLES_MAX);
    l->at_s = g->measured_s = now_s;
    g->latest = hourly;
}

bool gauge_hourly(money *ret, const struct gauge *g)
{
    size_t at = level_index(g);
    bool has = at < g->levels_n && g->levels[at].units == g->units;

    *ret = has ? g->levels[at].hourly : 0;
    return g->measured_s && (has || !g->units);
}

bool gauge_build_curve(struct curve *ret, const struct gauge *g, unsigned scale, money rate)
{
    *ret = (struct curve){0};
    for (size_t i = 0; i < g->levels_n; i++) {
        worth hourly;

        if (!money_to_worth(&hourly, g->levels[i].hourly, scale, rate))
            return false;
        curve_add(ret, g->levels[i].units, hourly);
    }
    return rate > 0;
}

/* ---- measurements ---- */

static const struct gauge_mark *find_mark(const struct gauge *g, int64_t account)
{
    for (size_t i = 0; i < g->marks_n; i++) {
        if (g->marks[i].account == account)
            return &g->marks[i];
    }
    return NULL;
}

static void advance_measurement(struct gauge *g, enum protocol protocol,
                                const struct earn_snapshot *s)
{
    struct gauge_mark begun[ACCOUNTS_MAX], ended[ACCOUNTS_MAX];
    size_t n = 0;
    bool complete = true;
    money hourly = 0;

    for (size_t i = 0; i < s->terms->accounts_n; i++) {
        const struct account *a = &s->terms->accounts[i];
        const struct cashbook *b = &s->books[i];

        if (a->protocol != protocol || snapshot_account_is_idle(s, i))
            continue;
        if (!b->at_s || b->at_s < g->from_s) {
            complete = false;
            continue;
        }
        const struct gauge_mark *m = find_mark(g, a->id);

        ended[n] = (struct gauge_mark){a->id, b->at_s, b->earned};
        begun[n] = m ? *m : ended[n];
        int64_t span_s = b->at_s - begun[n].at_s;

        if (span_s > 0 && span_s >= s->terms->measure_s)
            hourly += (b->earned - begun[n].earned) * HOUR_S / span_s;
        else
            complete = false;
        n++;
    }
    if (complete && n)
        record_sample(g, money_clamp(hourly), s->now_s);
    memcpy(g->marks, complete ? ended : begun, n * sizeof(*begun));
    g->marks_n = n;
}

static void on_units_changed(struct gauge *g, const struct pool_terms *t, int64_t units,
                             int64_t now_s)
{
    bool new_nodes = units > g->units && !t->step_millis;

    if (g->seen) {
        g->changed_s = now_s;
        g->from_s = now_s + t->restart_s + (new_nodes ? t->vetting_s : 0);
    }
    g->seen = 1;
    g->units = units;
    g->marks_n = 0;
    g->latest = 0;
    g->measured_s = units ? 0 : now_s;
}

void gauge_update(struct gauge *g, enum protocol protocol, const struct earn_snapshot *s)
{
    const struct pool_terms *t = &s->terms->pools[protocol];
    const struct earn_pool_status *status = &s->statuses[protocol];
    int64_t units = t->service[0] ? status->units : 1;

    if (!bytes_equal_str(bytes_str(g->service), t->service) || g->step_millis != t->step_millis) {
        *g = (struct gauge){.step_millis = t->step_millis};
        text_sanitize(g->service, sizeof(g->service), bytes_str(t->service));
    }
    if ((status->exists || !t->service[0]) && (!g->seen || units != g->units))
        on_units_changed(g, t, units, s->now_s);
    if (!t->service[0] || (status->exists && status->healthy)) {
        advance_measurement(g, protocol, s);
        return;
    }
    /* Rounded up to a minute, so that the stored state does not change with every update. */
    int64_t next_s = (s->now_s / 60 + 1) * 60;

    g->from_s = g->from_s > next_s ? g->from_s : next_s;
    g->marks_n = 0;
}
