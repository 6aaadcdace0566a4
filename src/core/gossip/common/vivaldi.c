#include "core/gossip/common/vivaldi.h"

#define FIXED_ONE 65536 /* fixed-point 1.0 for errors, weights and unit vectors */
/* Divisor of each update to the position and the error (Vivaldi's c_c = c_e = 1/4). */
#define GAIN 4
/* Components below this limit can be squared and summed in 64 bits. */
#define SQUARE_MAX (UINT64_C(1) << 30)

static int64_t clamp_value(int64_t v, int64_t low, int64_t high)
{
    return v < low ? low : v > high ? high : v;
}

static uint64_t abs_value(int64_t v)
{
    return v < 0 ? 0 - (uint64_t)v : (uint64_t)v;
}

/* Integer square root, rounded down, computed bit by bit. */
static uint64_t square_root(uint64_t v)
{
    uint64_t root = 0, bit = UINT64_C(1) << 62;
    while (bit > v)
        bit >>= 2;
    for (; bit != 0; bit >>= 2) {
        if (v >= root + bit) {
            v -= root + bit;
            root = (root >> 1) + bit;
        } else {
            root >>= 1;
        }
    }
    return root;
}

/* Euclidean length. Long vectors lose their lowest bits, with a relative error below a millionth. */
static int64_t vector_length(const int64_t v[VIVALDI_AXES])
{
    uint64_t largest = 0, sum = 0;
    unsigned shift = 0;
    for (int i = 0; i < VIVALDI_AXES; i++)
        largest = abs_value(v[i]) > largest ? abs_value(v[i]) : largest;
    while (largest >> shift >= SQUARE_MAX)
        shift++;
    for (int i = 0; i < VIVALDI_AXES; i++)
        sum += (abs_value(v[i]) >> shift) * (abs_value(v[i]) >> shift);
    return (int64_t)(square_root(sum) << shift);
}

void vivaldi_init(struct vivaldi_self *self)
{
    *self = (struct vivaldi_self){
        .height = VIVALDI_HEIGHT_MIN * VIVALDI_SCALE,
        .error = (int64_t)VIVALDI_ERROR_MAX * FIXED_ONE / 1000,
    };
}

bool vivaldi_is_known(const struct coord *c)
{
    return c->error != 0;
}

static bool in_bounds(const struct coord *c)
{
    return abs_value(c->x) <= VIVALDI_AXIS_MAX && abs_value(c->y) <= VIVALDI_AXIS_MAX &&
           abs_value(c->z) <= VIVALDI_AXIS_MAX && c->height <= VIVALDI_AXIS_MAX;
}

/* Picks a random direction for two coinciding positions, and returns its length. */
static int64_t pick_random_direction(int64_t delta[VIVALDI_AXES], struct rng *rng)
{
    for (int i = 0; i < VIVALDI_AXES; i++)
        delta[i] = rng_between(rng, -FIXED_ONE, FIXED_ONE);
    delta[0] += delta[0] == 0;
    return vector_length(delta);
}

void vivaldi_update(struct vivaldi_self *self, const struct coord *remote, kith_time rtt_us,
                    struct rng *rng)
{
    if (!vivaldi_is_known(remote) || !in_bounds(remote))
        return;
    const int64_t other[VIVALDI_AXES] = {remote->x, remote->y, remote->z};
    int64_t rtt = clamp_value(rtt_us, 1, VIVALDI_RTT_MAX) * VIVALDI_SCALE;
    int64_t remote_error = (int64_t)remote->error * FIXED_ONE / 1000;
    int64_t delta[VIVALDI_AXES];
    for (int i = 0; i < VIVALDI_AXES; i++)
        delta[i] = self->axes[i] - other[i] * VIVALDI_SCALE;

    int64_t euclidean = vector_length(delta);
    int64_t heights = self->height + (int64_t)remote->height * VIVALDI_SCALE;
    int64_t distance = euclidean + heights;
    /* The less certain this position is relative to the remote one, the more the sample counts. */
    int64_t weight = self->error * FIXED_ONE / (self->error + remote_error);
    int64_t sample_error = (int64_t)abs_value(distance - rtt) * FIXED_ONE / rtt;
    sample_error = clamp_value(sample_error, 0, (int64_t)VIVALDI_ERROR_MAX * FIXED_ONE / 1000);
    self->error += (sample_error - self->error) * weight / FIXED_ONE / GAIN;
    self->error = clamp_value(self->error, (int64_t)VIVALDI_ERROR_MIN * FIXED_ONE / 1000,
                              (int64_t)VIVALDI_ERROR_MAX * FIXED_ONE / 1000);

    /* The spring pushes this peer away if the estimate was too short, and pulls it closer otherwise. */
    int64_t force = (rtt - distance) * weight / FIXED_ONE / GAIN;
    int64_t norm = euclidean == 0 ? pick_random_direction(delta, rng) : distance;
    const int64_t limit = VIVALDI_AXIS_MAX * VIVALDI_SCALE;
    for (int i = 0; i < VIVALDI_AXES; i++)
        self->axes[i] = clamp_value(
            self->axes[i] + force * (delta[i] * FIXED_ONE / norm) / FIXED_ONE, -limit, limit);
    self->height = clamp_value(self->height + force * (heights * FIXED_ONE / distance) / FIXED_ONE,
                               VIVALDI_HEIGHT_MIN * VIVALDI_SCALE, limit);
}

/* Rounds to the nearest microsecond. */
static int64_t round_to_us(int64_t scaled)
{
    return (scaled + (scaled < 0 ? -VIVALDI_SCALE / 2 : VIVALDI_SCALE / 2)) / VIVALDI_SCALE;
}

struct coord vivaldi_to_coord(const struct vivaldi_self *self)
{
    return (struct coord){
        .x = round_to_us(self->axes[0]),
        .y = round_to_us(self->axes[1]),
        .z = round_to_us(self->axes[2]),
        .height = (uint32_t)round_to_us(self->height),
        .error = (uint32_t)(self->error * 1000 / FIXED_ONE),
    };
}

static int64_t euclidean_distance(const struct coord *a, const struct coord *b)
{
    const int64_t delta[VIVALDI_AXES] = {a->x - b->x, a->y - b->y, a->z - b->z};
    return vector_length(delta);
}

uint64_t vivaldi_rtt_us(const struct coord *a, const struct coord *b)
{
    if (!vivaldi_is_known(a) || !vivaldi_is_known(b) || !in_bounds(a) || !in_bounds(b))
        return 0;
    uint64_t us = (uint64_t)euclidean_distance(a, b) + a->height + b->height;
    return us > 0 ? us : 1;
}

uint64_t vivaldi_moved_us(const struct coord *before, const struct coord *now)
{
    if (!in_bounds(before) || !in_bounds(now))
        return 0;
    return (uint64_t)euclidean_distance(before, now) +
           abs_value((int64_t)before->height - (int64_t)now->height);
}
