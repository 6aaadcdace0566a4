#include "core/control/placement/devices.h"

/* A model bit that matches no host. */
#define NO_KIND (UINT64_C(1) << 63)

static struct bytes model_of(const struct resources *capacity)
{
    return capacity->models_n ? capacity->models[0] : (struct bytes){0};
}

static uint64_t kind_of(struct device_kinds *kinds, const struct resources *capacity)
{
    for (uint32_t k = 0; k < kinds->n; k++) {
        if (bytes_equal(kinds->items[k]->device, capacity->device) &&
            bytes_equal(model_of(kinds->items[k]), model_of(capacity)))
            return UINT64_C(1) << k;
    }
    if (kinds->n < DEVICE_KINDS_MAX)
        kinds->items[kinds->n++] = capacity;
    return UINT64_C(1) << (kinds->n - 1);
}

struct free_resources devices_from_capacity(struct device_kinds *kinds,
                                            const struct resources *capacity)
{
    uint32_t units = capacity->devices / DEVICE_WHOLE;
    struct free_resources ret = {
        .cpu_millis = capacity->cpu_millis ? capacity->cpu_millis : UINT64_MAX / 2,
        .memory_bytes = capacity->memory_bytes ? capacity->memory_bytes : UINT64_MAX / 2,
        .units_n = (uint8_t)(units < DEVICES_PER_HOST_MAX ? units : DEVICES_PER_HOST_MAX),
    };

    for (uint32_t k = 0; k < ret.units_n; k++)
        ret.units[k] = DEVICE_WHOLE;
    if (ret.units_n)
        ret.model = kind_of(kinds, capacity);
    return ret;
}

static bool is_model_allowed(const struct resources *wants, struct bytes model)
{
    bool ret = !wants->models_n;

    for (uint32_t k = 0; k < wants->models_n && !ret; k++)
        ret = bytes_equal(wants->models[k], model);
    return ret;
}

struct device_demand devices_make_demand(const struct device_kinds *kinds,
                                         const struct resources *wants)
{
    struct device_demand ret = {.cpu_millis = wants->cpu_millis,
                                .memory_bytes = wants->memory_bytes,
                                .devices = wants->devices};

    for (uint32_t k = 0; wants->devices && k < kinds->n; k++) {
        if (bytes_equal(kinds->items[k]->device, wants->device) &&
            is_model_allowed(wants, model_of(kinds->items[k])))
            ret.models |= UINT64_C(1) << k;
    }
    if (wants->devices && !ret.models)
        ret.models = NO_KIND;
    return ret;
}

uint32_t devices_choose(const struct free_resources *left, const struct device_demand *want)
{
    static const struct demand_mix none;
    struct free_resources copy = *left;
    struct device_demand devices = {.devices = want->devices, .models = want->models};
    uint32_t units = 0;

    if (want->devices && device_packing_fits(&copy, &devices))
        (void)device_packing_reserve(&copy, &devices, &none, &units);
    return units;
}

void devices_reserve(struct free_resources *left, const struct device_demand *want, uint32_t units)
{
    uint32_t each = want->devices < DEVICE_WHOLE ? want->devices : DEVICE_WHOLE;

    left->cpu_millis -= want->cpu_millis < left->cpu_millis ? want->cpu_millis : left->cpu_millis;
    left->memory_bytes -=
        want->memory_bytes < left->memory_bytes ? want->memory_bytes : left->memory_bytes;
    for (uint32_t k = 0; k < left->units_n; k++) {
        if (units >> k & 1)
            left->units[k] = (uint16_t)(left->units[k] > each ? left->units[k] - each : 0);
    }
}

void devices_release(struct free_resources *left, const struct device_demand *want)
{
    uint32_t each = want->devices < DEVICE_WHOLE ? want->devices : DEVICE_WHOLE;
    uint32_t n = (want->devices + DEVICE_WHOLE - 1) / DEVICE_WHOLE;

    left->cpu_millis += want->cpu_millis;
    left->memory_bytes += want->memory_bytes;
    for (uint32_t k = 0; n > 0 && k < left->units_n; k++) {
        if (left->units[k] + each > DEVICE_WHOLE)
            continue;
        left->units[k] = (uint16_t)(left->units[k] + each);
        n--;
    }
}

void devices_print_amount(struct buf *out, struct bytes name, uint64_t devices)
{
    if (devices % DEVICE_WHOLE)
        buf_printf(out, "%llu.%02llu ", (unsigned long long)(devices / DEVICE_WHOLE),
                   (unsigned long long)(devices % DEVICE_WHOLE / 10));
    else
        buf_printf(out, "%llu ", (unsigned long long)(devices / DEVICE_WHOLE));
    buf_append(out, name.data, name.len);
}
