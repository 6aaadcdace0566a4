#include "metrics/forecast/minutes.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define DAY_S  86400u
#define WEEK_S (7 * DAY_S)

#define KEEP      0.9998 /* forgetting factor, applied with each value */
#define PULL      10     /* regularizes towards predicting no change */
#define STEEPEST  20     /* clamp for a feature, in units of `scale` */
#define FARTHEST  8      /* clamp for a training target, in the same units */
#define LEAST     1e-6f
#define FORGOTTEN 30 /* a longer gap, in steps, resets the averages */

void minutes_init(struct minutes *m, uint32_t step_s, uint32_t ahead)
{
    assert(step_s > 0 && ahead > 0 && ahead <= MINUTES_AHEAD_MAX);
    unsigned parts = DAY_S / step_s;

    memset(m, 0, sizeof(*m));
    m->step_s = step_s;
    m->ahead = ahead;
    m->reach = 1.3f;
    profile_init(&m->day, DAY_S, parts < 96 && parts > 0 && DAY_S % parts == 0 ? parts : 96, 3,
                 .3f);
    profile_init(&m->week, WEEK_S, 168, 2, .4f);
}

static float root_of(double value)
{
    return value > 0 ? (float)sqrt(value) : 0;
}

static float within(float value, float most)
{
    return value > most ? most : value < -most ? -most : value;
}

void minutes_recall(struct minutes *m, uint64_t at_s, double value)
{
    profile_add(&m->day, at_s, root_of(value));
    profile_add(&m->week, at_s, root_of(value));
}

/* ---- learning ---- */

static void widen(struct minutes *m, float miss)
{
    float size = fabsf(miss);

    if (miss > m->reach * m->error)
        m->reach += .018f;
    else if (m->reach > .002f)
        m->reach -= .002f;
    m->error += (size - m->error) * (m->values < 100 ? 1 / ((float)m->values + 1) : .01f);
}

static void learn(struct minutes *m, uint64_t step, float root)
{
    const struct minutes_guess *then = &m->past[(step - m->ahead) % (MINUTES_AHEAD_MAX + 1)];
    double x[MINUTES_FEATURES];

    m->miss = 0;
    if (step <= m->ahead || then->step != (uint32_t)(step - m->ahead))
        return;
    for (unsigned i = 0; i < MINUTES_FEATURES; i++)
        x[i] = then->x[i];
    ridge_add(m->a, m->c, MINUTES_FEATURES, x, within((root - then->root) / then->scale, FARTHEST),
              KEEP);
    m->miss = root - then->guess;
    widen(m, m->miss);
}

/* ---- forecasting ---- */

static void begin(struct minutes *m, float root)
{
    m->root = m->quick = m->middle = m->slow = root;
    if (m->values == 0)
        m->scale = .05f * root;
}

static void follow(struct minutes *m, float root)
{
    if (m->values > 0)
        m->scale += (fabsf(root - m->root) - m->scale) *
                    (m->values < 100 ? 1 / ((float)m->values + 1) : .01f);
    if (!(m->scale > LEAST))
        m->scale = LEAST;
    m->quick += (root - m->quick) / 3;
    m->middle += (root - m->middle) / 8;
    m->slow += (root - m->slow) / 30;
}

/* Sets two features: the profile's level at the horizon minus its level now, and minus the current value. */
static void compare(const struct minutes *m, const struct profile *p, uint64_t at_s, float root,
                    float *x)
{
    float now, then;

    x[0] = x[1] = 0;
    if (!profile_read(p, at_s, &now) || !profile_read(p, at_s + m->ahead * m->step_s, &then))
        return;
    x[0] = then - now;
    x[1] = then - root;
}

static void guess(struct minutes *m, uint64_t step, float root)
{
    struct minutes_guess *g = &m->past[step % (MINUTES_AHEAD_MAX + 1)];
    uint64_t at_s = step * m->step_s + m->step_s / 2;
    double b[MINUTES_FEATURES], sum = 0;

    g->x[1] = m->quick - root;
    g->x[2] = m->middle - root;
    g->x[3] = m->slow - root;
    g->x[4] = m->root - root;
    compare(m, &m->day, at_s, root, &g->x[5]);
    compare(m, &m->week, at_s, root, &g->x[7]);
    for (unsigned i = 1; i < MINUTES_FEATURES; i++)
        g->x[i] = within(g->x[i] / m->scale, STEEPEST);
    g->x[0] = .3f;
    ridge_solve(m->a, m->c, MINUTES_FEATURES, PULL, b);
    for (unsigned i = 0; i < MINUTES_FEATURES; i++)
        sum += b[i] * g->x[i];
    g->step = (uint32_t)step;
    g->root = root;
    g->scale = m->scale;
    g->guess = root + (float)sum * m->scale;
    if (!(g->guess > 0))
        g->guess = 0;
    float high = g->guess + m->reach * m->error;

    m->next = (double)g->guess * g->guess;
    m->high = (double)high * high;
}

void minutes_add(struct minutes *m, uint64_t at_s, double value)
{
    uint64_t step = at_s / m->step_s;
    float root = root_of(value);

    if (step <= m->step)
        memset(m->past, 0, sizeof(m->past));
    if (m->step == 0 || step <= m->step || step - m->step > FORGOTTEN)
        begin(m, root);
    learn(m, step, root);
    follow(m, root);
    minutes_recall(m, at_s, value);
    guess(m, step, root);
    m->root = root;
    m->step = step;
    m->values++;
}
