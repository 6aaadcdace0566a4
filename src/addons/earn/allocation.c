#include "addons/earn/allocation.h"

#include "lib/base/mem.h"

#include <assert.h>

static worth gain_of(const struct pool *p, int64_t units)
{
    return curve_at(&p->curve, units) - curve_at(&p->curve, p->current);
}

static worth cost_of(const struct pool *p, int64_t units)
{
    worth gain = gain_of(p, units);

    if (units < p->current)
        return p->restart_cost + p->removal_cost * (p->current - units);
    if (units > p->current)
        return p->restart_cost +
               (gain > 0 ? (worth)((money)gain * p->startup_loss_ppm / MILLION) : 0);
    return 0;
}

struct allocation allocation_evaluate(const struct pool pools[PROTOCOLS],
                                      const int64_t units[PROTOCOLS])
{
    struct allocation ret = {0};
    int64_t added = 0, removed = 0;

    for (size_t i = 0; i < PROTOCOLS; i++) {
        int64_t points = (units[i] - pools[i].current) * pools[i].size;

        ret.units[i] = units[i];
        ret.gain += gain_of(&pools[i], units[i]);
        ret.cost += cost_of(&pools[i], units[i]);
        added += points > 0 ? points : 0;
        removed -= points < 0 ? points : 0;
    }
    ret.moved = added > removed ? added : removed;
    return ret;
}

/* ---- the optimum ---- */

/* The optimum for one pool and all later ones, given a number of points above their minimums. */
struct cell {
    worth net;
    int64_t changed; /* Points changed. */
    int64_t units;   /* of this pool */
};

static void fill_row(struct cell *row, const struct cell *next_row, const struct pool *p,
                     int64_t spare)
{
    for (int64_t units = p->min; units <= p->max; units++) {
        int64_t needed = (units - p->min) * p->size;
        int64_t changed = (units > p->current ? units - p->current : p->current - units) * p->size;
        worth net = gain_of(p, units) - cost_of(p, units);

        for (int64_t points = needed; points <= spare; points++) {
            const struct cell *rest = &next_row[points - needed];
            struct cell c = {net + rest->net, changed + rest->changed, units};

            if (units == p->min || c.net > row[points].net ||
                (c.net == row[points].net && c.changed <= row[points].changed))
                row[points] = c;
        }
    }
}

struct allocation allocation_best(const struct pool pools[PROTOCOLS], int64_t capacity)
{
    int64_t spare = capacity, units[PROTOCOLS];

    for (size_t i = 0; i < PROTOCOLS; i++)
        spare -= pools[i].min * pools[i].size;
    assert(spare >= 0 && capacity <= CAPACITY_POINTS_MAX);
    size_t width = (size_t)spare + 1;
    struct cell *table = mem_alloc((PROTOCOLS + 1) * width * sizeof(*table));

    for (size_t i = PROTOCOLS; i-- > 0;)
        fill_row(table + i * width, table + (i + 1) * width, &pools[i], spare);
    for (size_t i = 0; i < PROTOCOLS; i++) {
        units[i] = table[i * width + (size_t)spare].units;
        spare -= (units[i] - pools[i].min) * pools[i].size;
    }
    mem_free(table);
    return allocation_evaluate(pools, units);
}

/* ---- moves between two pools ---- */

/* Takes `removed` units from one pool, and gives the other as many as fit into the freed points. Changes nothing if
 * none fits. */
static struct allocation shift_units(const struct pool pools[PROTOCOLS], size_t from, size_t to,
                                     int64_t removed)
{
    int64_t added = removed * pools[from].size / pools[to].size, units[PROTOCOLS];

    added = added < pools[to].max - pools[to].current ? added : pools[to].max - pools[to].current;
    for (size_t i = 0; i < PROTOCOLS; i++)
        units[i] = pools[i].current;
    units[from] -= added ? removed : 0;
    units[to] += added;
    return allocation_evaluate(pools, units);
}

struct allocation allocation_between(const struct pool pools[PROTOCOLS], size_t from, size_t to)
{
    struct allocation best = shift_units(pools, from, to, 0);

    for (int64_t removed = 1; removed <= pools[from].current - pools[from].min; removed++) {
        struct allocation a = shift_units(pools, from, to, removed);

        if (!best.moved || a.gain - a.cost > best.gain - best.cost)
            best = a;
    }
    return best;
}

static bool earns_more(const struct pool *a, const struct pool *b)
{
    return (money)curve_at(&a->curve, a->current) * b->current * b->size >
           (money)curve_at(&b->curve, b->current) * a->current * a->size;
}

struct allocation allocation_greedy(const struct pool pools[PROTOCOLS])
{
    const struct pool *worst = NULL, *best = NULL;
    struct allocation stay = shift_units(pools, 0, 1, 0);

    for (const struct pool *p = pools; p < pools + PROTOCOLS; p++) {
        if (p->current > p->min && (!worst || earns_more(worst, p)))
            worst = p;
        if (p->current && p->current < p->max && (!best || earns_more(p, best)))
            best = p;
    }
    if (!worst || !best || worst == best)
        return stay;
    int64_t tenth = (worst->current + 9) / 10, spare = worst->current - worst->min;
    struct allocation a = shift_units(pools, (size_t)(worst - pools), (size_t)(best - pools),
                                      tenth < spare ? tenth : spare);

    return a.gain > a.cost ? a : stay;
}

/* Counted from 1: number 0 is the origin. */
static struct curve_point point_at(const struct curve *c, size_t number)
{
    return number ? c->points[number - 1] : (struct curve_point){0};
}

static worth interpolate_at(struct curve_point a, struct curve_point b, int64_t units)
{
    money at = a.hourly + (money)(b.hourly - a.hourly) * (units - a.units) / (b.units - a.units);

    return at > WORTH_MAX ? WORTH_MAX : at < -WORTH_MAX ? -WORTH_MAX : (worth)at;
}

void curve_add(struct curve *c, int64_t units, worth hourly)
{
    struct curve_point added = {units, hourly};

    if (units <= point_at(c, c->n).units || c->n == CURVE_POINTS_MAX)
        return;
    while (c->n && point_at(c, c->n).hourly <
                       interpolate_at(point_at(c, c->n - 1), added, point_at(c, c->n).units))
        c->n--;
    c->points[c->n++] = added;
}

worth curve_at(const struct curve *c, int64_t units)
{
    size_t number = 1;

    if (!c->n)
        return 0;
    while (number < c->n && point_at(c, number).units < units)
        number++;
    return interpolate_at(point_at(c, number - 1), point_at(c, number), units);
}
