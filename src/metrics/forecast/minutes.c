#include "metrics/forecast/minutes.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define DAY_S  86400u
#define WEEK_S (7 * DAY_S)

#define FORGETTING    0.9998 /* forgetting factor, applied with each value */
#define LAMBDA        10     /* regularizes towards predicting no change */
#define FEATURE_LIMIT 20     /* clamp for a feature, in units of `scale` */
#define TARGET_LIMIT  8      /* clamp for a training target, in the same units */
#define SCALE_FLOOR   1e-6f
#define GAP_MAX       30 /* a longer gap, in steps, resets the averages */

void minutes_init(struct minutes *m, uint32_t step_s, uint32_t ahead)
{
    assert(step_s > 0 && ahead > 0 && ahead <= MINUTES_AHEAD_MAX);
    unsigned parts = DAY_S / step_s;

    memset(m, 0, sizeof(*m));
    m->step_s = step_s;
    m->ahead = ahead;
    m->p90_factor = 1.3f;
    profile_init(&m->day, DAY_S, parts < 96 && parts > 0 && DAY_S % parts == 0 ? parts : 96, 3,
                 .3f);
    profile_init(&m->week, WEEK_S, 168, 2, .4f);
}

static float root_of(double value)
{
    return value > 0 ? (float)sqrt(value) : 0;
}

static float clamp_abs(float value, float limit)
{
    return value > limit ? limit : value < -limit ? -limit : value;
}

void minutes_preload(struct minutes *m, uint64_t at_s, double value)
{
    profile_add(&m->day, at_s, root_of(value));
    profile_add(&m->week, at_s, root_of(value));
}

/* ---- learning ---- */

static void update_error_bound(struct minutes *m, float residual)
{
    float size = fabsf(residual);

    if (residual > m->p90_factor * m->error)
        m->p90_factor += .018f;
    else if (m->p90_factor > .002f)
        m->p90_factor -= .002f;
    m->error += (size - m->error) * (m->values_n < 100 ? 1 / ((float)m->values_n + 1) : .01f);
}

static void train_model(struct minutes *m, uint64_t step, float root)
{
    const struct minutes_prediction *pred =
        &m->pending[(step - m->ahead) % (MINUTES_AHEAD_MAX + 1)];
    double x[MINUTES_FEATURES];

    m->residual = 0;
    if (step <= m->ahead || pred->step != (uint32_t)(step - m->ahead))
        return;
    for (unsigned i = 0; i < MINUTES_FEATURES; i++)
        x[i] = pred->x[i];
    ridge_add(m->xtx, m->xty, MINUTES_FEATURES, x,
              clamp_abs((root - pred->root) / pred->scale, TARGET_LIMIT), FORGETTING);
    m->residual = root - pred->predicted;
    update_error_bound(m, m->residual);
}

/* ---- forecasting ---- */

static void reset_averages(struct minutes *m, float root)
{
    m->root = m->fast = m->medium = m->slow = root;
    if (m->values_n == 0)
        m->scale = .05f * root;
}

static void update_averages(struct minutes *m, float root)
{
    if (m->values_n > 0)
        m->scale += (fabsf(root - m->root) - m->scale) *
                    (m->values_n < 100 ? 1 / ((float)m->values_n + 1) : .01f);
    if (!(m->scale > SCALE_FLOOR))
        m->scale = SCALE_FLOOR;
    m->fast += (root - m->fast) / 3;
    m->medium += (root - m->medium) / 8;
    m->slow += (root - m->slow) / 30;
}

/* Sets two features: the profile's level at the horizon minus its level now, and minus the current value. */
static void set_profile_features(const struct minutes *m, const struct profile *p, uint64_t at_s,
                                 float root, float *x)
{
    float now, then;

    x[0] = x[1] = 0;
    if (!profile_read(p, at_s, &now) || !profile_read(p, at_s + m->ahead * m->step_s, &then))
        return;
    x[0] = then - now;
    x[1] = then - root;
}

static void make_prediction(struct minutes *m, uint64_t step, float root)
{
    struct minutes_prediction *pred = &m->pending[step % (MINUTES_AHEAD_MAX + 1)];
    uint64_t at_s = step * m->step_s + m->step_s / 2;
    double b[MINUTES_FEATURES], sum = 0;

    pred->x[1] = m->fast - root;
    pred->x[2] = m->medium - root;
    pred->x[3] = m->slow - root;
    pred->x[4] = m->root - root;
    set_profile_features(m, &m->day, at_s, root, &pred->x[5]);
    set_profile_features(m, &m->week, at_s, root, &pred->x[7]);
    for (unsigned i = 1; i < MINUTES_FEATURES; i++)
        pred->x[i] = clamp_abs(pred->x[i] / m->scale, FEATURE_LIMIT);
    pred->x[0] = .3f;
    ridge_solve(m->xtx, m->xty, MINUTES_FEATURES, LAMBDA, b);
    for (unsigned i = 0; i < MINUTES_FEATURES; i++)
        sum += b[i] * pred->x[i];
    pred->step = (uint32_t)step;
    pred->root = root;
    pred->scale = m->scale;
    pred->predicted = root + (float)sum * m->scale;
    if (!(pred->predicted > 0))
        pred->predicted = 0;
    float high = pred->predicted + m->p90_factor * m->error;

    m->predicted = (double)pred->predicted * pred->predicted;
    m->p90 = (double)high * high;
}

void minutes_add(struct minutes *m, uint64_t at_s, double value)
{
    uint64_t step = at_s / m->step_s;
    float root = root_of(value);

    if (step <= m->step)
        memset(m->pending, 0, sizeof(m->pending));
    if (m->step == 0 || step <= m->step || step - m->step > GAP_MAX)
        reset_averages(m, root);
    train_model(m, step, root);
    update_averages(m, root);
    minutes_preload(m, at_s, value);
    make_prediction(m, step, root);
    m->root = root;
    m->step = step;
    m->values_n++;
}
