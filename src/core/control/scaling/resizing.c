#include "core/control/scaling/resizing.h"

#define MIB      (UINT64_C(1) << 20)
#define CPU_STEP 10u /* millicores */
#define MATTERS  10u

bool resizing_bounded(const struct scale_spec *scale)
{
    return scale->cpu_max || scale->memory_max;
}

/* Caps `needs` at `limit`, since no process can have used more, and then clamps it to the bounds. */
static uint64_t choose(uint64_t is, uint64_t needs, uint64_t least, uint64_t most, uint64_t limit,
                       uint64_t step)
{
    uint64_t to = (needs + step - 1) / step * step;

    if (!most || !needs)
        return is;
    to = limit && to > limit ? limit : to;
    to = to < least ? least : to > most ? most : to;
    uint64_t apart = to > is ? to - is : is - to;
    bool out = is < least || is > most;

    return out || apart * 100 > is * MATTERS ? to : is;
}

bool resizing_wanted(const struct service_spec *spec, const struct instance_size *needs,
                     struct instance_size *ret)
{
    const struct resources *is = &spec->resources;
    const struct scale_spec *by = &spec->scale;

    ret->cpu_millis = choose(is->cpu_millis, needs->cpu_millis, by->cpu_min, by->cpu_max,
                             spec->limits.cpu_millis, CPU_STEP);
    ret->memory_bytes = choose(is->memory_bytes, needs->memory_bytes, by->memory_min,
                               by->memory_max, spec->limits.memory_bytes, MIB);
    return ret->cpu_millis != is->cpu_millis || ret->memory_bytes != is->memory_bytes;
}
