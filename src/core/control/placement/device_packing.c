#include "core/control/placement/device_packing.h"

static bool same_kind(const struct device_demand *a, const struct device_demand *b)
{
    return a->cpu_millis == b->cpu_millis && a->devices == b->devices && a->models == b->models;
}

void demand_mix_add(struct demand_mix *mix, const struct device_demand *demand, uint32_t count)
{
    uint32_t rarest = 0;

    for (uint32_t k = 0; k < mix->n; k++) {
        if (same_kind(&mix->kinds[k], demand)) {
            mix->counts[k] += count;
            return;
        }
        if (mix->counts[k] < mix->counts[rarest])
            rarest = k;
    }
    if (mix->n < DEMAND_KINDS_MAX)
        rarest = mix->n++;
    else
        /* Inherit the count, or a frequent kind that arrives in small batches would always be evicted again. */
        count += mix->counts[rarest];
    mix->kinds[rarest] = *demand;
    mix->counts[rarest] = count;
}

static bool model_fits(const struct free_resources *host, const struct device_demand *want)
{
    return !want->models || (want->models & host->model);
}

/* Counts the devices that have at least `devices` thousandths free. */
static uint32_t count_free_units(const struct free_resources *host, uint32_t devices)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < host->units_n; k++)
        n += host->units[k] >= devices;
    return n;
}

static bool devices_fit(const struct free_resources *host, const struct device_demand *want)
{
    if (want->devices <= DEVICE_WHOLE)
        return !want->devices ||
               (model_fits(host, want) && count_free_units(host, want->devices) > 0);
    return model_fits(host, want) &&
           count_free_units(host, DEVICE_WHOLE) >= want->devices / DEVICE_WHOLE;
}

bool device_packing_fits(const struct free_resources *host, const struct device_demand *want)
{
    return host->cpu_millis >= want->cpu_millis && host->memory_bytes >= want->memory_bytes &&
           devices_fit(host, want);
}

/* A summary of a host's free devices, computed once for all kinds of demand. */
struct device_summary {
    uint32_t total, largest; /* free thousandths: the sum, and the maximum on one device */
    uint32_t whole;
    uint32_t partial_n;
    uint16_t partial[DEVICES_PER_HOST_MAX]; /* free thousandths of partly reserved devices */
};

static struct device_summary summarize_devices(const struct free_resources *host)
{
    struct device_summary ret = {0};

    for (uint32_t k = 0; k < host->units_n; k++) {
        uint16_t left = host->units[k];

        ret.total += left;
        ret.largest = left > ret.largest ? left : ret.largest;
        if (left == DEVICE_WHOLE)
            ret.whole++;
        else if (left > 0)
            ret.partial[ret.partial_n++] = left;
    }
    return ret;
}

/* Thousandths that this kind cannot use. */
static uint32_t count_unusable(const struct free_resources *host,
                               const struct device_summary *units, const struct device_demand *kind)
{
    bool fractional = kind->devices < DEVICE_WHOLE;
    uint32_t unusable = 0;

    if (!kind->devices || host->cpu_millis < kind->cpu_millis || !model_fits(host, kind) ||
        (fractional ? units->largest < kind->devices : units->whole < kind->devices / DEVICE_WHOLE))
        return units->total;
    for (uint32_t k = 0; k < units->partial_n; k++) {
        if (!fractional || units->partial[k] < kind->devices)
            unusable += units->partial[k];
    }
    return unusable;
}

uint64_t device_fragmentation(const struct free_resources *host, const struct demand_mix *mix)
{
    struct device_summary units = summarize_devices(host);
    uint64_t sum = 0;

    if (!units.total)
        return 0;
    for (uint32_t k = 0; k < mix->n; k++)
        sum += (uint64_t)count_unusable(host, &units, &mix->kinds[k]) * mix->counts[k];
    return sum;
}

static bool has_equal_predecessor(const struct free_resources *host, uint32_t unit)
{
    for (uint32_t k = 0; k < unit; k++) {
        if (host->units[k] == host->units[unit])
            return true;
    }
    return false;
}

/* Reserves a fraction of the device that leaves the least fragmentation. */
static uint64_t reserve_fraction(struct free_resources *host, const struct device_demand *want,
                                 const struct demand_mix *mix, uint32_t *ret_units)
{
    uint64_t min_cost = 0;
    uint32_t best = DEVICES_PER_HOST_MAX;

    for (uint32_t k = 0; k < host->units_n; k++) {
        if (host->units[k] < want->devices || has_equal_predecessor(host, k))
            continue;
        host->units[k] = (uint16_t)(host->units[k] - want->devices);
        uint64_t after = device_fragmentation(host, mix);

        host->units[k] = (uint16_t)(host->units[k] + want->devices);
        if (best < DEVICES_PER_HOST_MAX &&
            (after > min_cost || (after == min_cost && host->units[k] >= host->units[best])))
            continue;
        best = k;
        min_cost = after;
    }
    if (best == DEVICES_PER_HOST_MAX) /* it does not fit */
        return device_fragmentation(host, mix);
    host->units[best] = (uint16_t)(host->units[best] - want->devices);
    *ret_units = 1u << best;
    return min_cost;
}

uint64_t device_packing_reserve(struct free_resources *host, const struct device_demand *want,
                                const struct demand_mix *mix, uint32_t *ret_units)
{
    uint32_t whole = want->devices / DEVICE_WHOLE;

    host->cpu_millis -= want->cpu_millis;
    host->memory_bytes -= want->memory_bytes;
    *ret_units = 0;
    if (want->devices % DEVICE_WHOLE)
        return reserve_fraction(host, want, mix, ret_units);
    for (uint32_t k = 0; whole > 0 && k < host->units_n; k++) {
        if (host->units[k] < DEVICE_WHOLE)
            continue;
        host->units[k] = 0;
        *ret_units |= 1u << k;
        whole--;
    }
    return device_fragmentation(host, mix);
}

int64_t device_packing_cost(uint64_t before, uint64_t after)
{
    return 100 * ((int64_t)after - (int64_t)before) + (int64_t)after;
}
