#include "core/control/scaling/vertical_scale.h"

#define MIB                (UINT64_C(1) << 20)
#define CPU_STEP           10u /* millicores */
#define MIN_CHANGE_PERCENT 10u

bool vertical_scale_is_enabled(const struct scale_spec *scale)
{
    return scale->cpu_max || scale->memory_max;
}

/* Caps `needs` at `limit`, since no process can have used more, and then clamps it to the bounds. */
static uint64_t choose_amount(uint64_t current, uint64_t needs, uint64_t min, uint64_t max,
                              uint64_t limit, uint64_t step)
{
    uint64_t to = (needs + step - 1) / step * step;

    if (!max || !needs)
        return current;
    to = limit && to > limit ? limit : to;
    to = to < min ? min : to > max ? max : to;
    uint64_t delta = to > current ? to - current : current - to;
    bool out_of_bounds = current < min || current > max;

    return out_of_bounds || delta * 100 > current * MIN_CHANGE_PERCENT ? to : current;
}

bool vertical_scale_recommend(const struct service_spec *spec, const struct instance_size *needs,
                              struct instance_size *ret)
{
    const struct resources *current = &spec->resources;
    const struct scale_spec *bounds = &spec->scale;

    ret->cpu_millis = choose_amount(current->cpu_millis, needs->cpu_millis, bounds->cpu_min,
                                    bounds->cpu_max, spec->limits.cpu_millis, CPU_STEP);
    ret->memory_bytes =
        choose_amount(current->memory_bytes, needs->memory_bytes, bounds->memory_min,
                      bounds->memory_max, spec->limits.memory_bytes, MIB);
    return ret->cpu_millis != current->cpu_millis || ret->memory_bytes != current->memory_bytes;
}
