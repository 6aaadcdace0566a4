#include "earn/curve.h"

/* Counted from 1: number 0 is the origin. */
static struct curve_point point(const struct curve *c, size_t number)
{
    return number ? c->points[number - 1] : (struct curve_point){0};
}

static worth on_line(struct curve_point a, struct curve_point b, int64_t units)
{
    money at = a.hourly + (money)(b.hourly - a.hourly) * (units - a.units) / (b.units - a.units);

    return at > WORTH_MOST ? WORTH_MOST : at < -WORTH_MOST ? -WORTH_MOST : (worth)at;
}

void curve_add(struct curve *c, int64_t units, worth hourly)
{
    struct curve_point added = {units, hourly};

    if (units <= point(c, c->n).units || c->n == CURVE_POINTS_MAX)
        return;
    while (c->n && point(c, c->n).hourly < on_line(point(c, c->n - 1), added, point(c, c->n).units))
        c->n--;
    c->points[c->n++] = added;
}

worth curve_at(const struct curve *c, int64_t units)
{
    size_t number = 1;

    if (!c->n)
        return 0;
    while (number < c->n && point(c, number).units < units)
        number++;
    return on_line(point(c, number - 1), point(c, number), units);
}
