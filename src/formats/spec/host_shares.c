#include "formats/spec/host_shares.h"

#include "formats/spec/units.h"

#include <stdio.h>
#include <string.h>

#define DEVICES_MAX        16
#define CPU_FACTOR_DEFAULT 1500
#define CPU_FACTOR_MAX     10000
#define MEMORY_FACTOR_MAX  1200
#define DISK_FACTOR_MAX    1100
#define FACTOR_ONE         1000

/* NAME=COUNT[:MODEL] */
static int read_devices(struct resources *ret, struct bytes text, struct arena *mem,
                        struct buf *why)
{
    char name[RESOURCES_DEVICE_MAX + 1], model[RESOURCES_MODELS_MAX + 1] = "", rest;
    struct bytes *models = arena_array(mem, 1, sizeof *models);
    const char *s = arena_str(mem, text);
    unsigned count;
    int n = text.len > 0 ? sscanf(s, "%32[a-z0-9-]=%2u:%64[^ :]%c", name, &count, model, &rest) : 0;
    if (text.len == 0)
        return 0;
    const char *number = n >= 2 ? strchr(s, '=') + 1 : "";
    bool well_formed = n >= 2 && number[strspn(number, "0123456789")] == (n == 3 ? ':' : '\0') &&
                       strcspn(number, ":") <= 2;
    if (!well_formed || count < 1 || count > DEVICES_MAX) {
        buf_printf(
            why,
            "--devices \"%s\": expected one NAME=COUNT or NAME=COUNT:MODEL, such as gpu=4:A100, "
            "with at most %d\n",
            s, DEVICES_MAX);
        return 1;
    }
    *models = arena_bytes(mem, bytes_str(model));
    *ret = (struct resources){.device = arena_bytes(mem, bytes_str(name)),
                              .devices = count * 1000,
                              .models = models,
                              .models_n = n == 3};
    return 0;
}

/* Parses cpu=VALUE, memory=VALUE or disk=VALUE. Returns false for another name or an invalid value. */
static bool read_amount(struct bytes text, struct resources *amount, bool factors)
{
    static const char *const names[] = {"cpu=", "memory=", "disk="};
    uint64_t *const fields[] = {&amount->cpu_millis, &amount->memory_bytes, &amount->disk_bytes};
    for (size_t i = 0; i < 3; i++) {
        size_t len = strlen(names[i]);
        struct bytes value = bytes_of(text.data + len, text.len > len ? text.len - len : 0);
        if (!bytes_starts(text, bytes_str(names[i])))
            continue;
        return (factors || i == 0 ? units_parse_millis(value, fields[i])
                                  : units_parse_size(value, fields[i])) == 0;
    }
    return false;
}

/* Parses NAME=VALUE,NAME=VALUE. On failure, *ret_bad is the invalid part. */
static bool read_amounts(struct bytes text, struct resources *ret, bool factors,
                         struct bytes *ret_bad)
{
    while (text.len > 0) {
        const uint8_t *comma = memchr(text.data, ',', text.len);
        size_t len = comma != NULL ? (size_t)(comma - text.data) : text.len;
        *ret_bad = bytes_of(text.data, len);
        if (!read_amount(*ret_bad, ret, factors))
            return false;
        len += comma != NULL;
        text = bytes_of(text.data + len, text.len - len);
    }
    return true;
}

static bool is_valid_factor(uint64_t factor, uint64_t max)
{
    return factor >= FACTOR_ONE && factor <= max;
}

int host_shares_read(struct host_shares *ret, const struct config *c, struct arena *mem,
                     struct buf *why)
{
    struct resources factors = {.cpu_millis = CPU_FACTOR_DEFAULT, .memory_bytes = FACTOR_ONE};
    struct bytes bad = {0};
    *ret = (struct host_shares){0};
    if (read_devices(&ret->devices, c->devices, mem, why) != 0)
        return 1;
    if (!read_amounts(c->reserve, &ret->reserve, /* factors= */ false, &bad)) {
        buf_printf(why,
                   "--reserve: \"" BYTES_FMT
                   "\": expected cpu=0.5,memory=1GiB,disk=10GiB, or some of them\n",
                   BYTES_ARG(bad));
        return 1;
    }
    if (!read_amounts(c->overcommit, &factors, /* factors= */ true, &bad) ||
        !is_valid_factor(factors.cpu_millis, CPU_FACTOR_MAX) ||
        !is_valid_factor(factors.memory_bytes, MEMORY_FACTOR_MAX) ||
        (factors.disk_bytes != 0 && !is_valid_factor(factors.disk_bytes, DISK_FACTOR_MAX))) {
        buf_printf(
            why,
            "--overcommit \"" BYTES_FMT
            "\": expected cpu=1.5,memory=1.2,disk=1.1, or some of them: from 1 to 10, 1.2 and "
            "1.1\n",
            BYTES_ARG(c->overcommit));
        return 1;
    }
    ret->cpu_factor = factors.cpu_millis;
    ret->memory_factor = factors.memory_bytes;
    ret->disk_factor = factors.disk_bytes;
    return 0;
}

/* Leaves at least 1, because a capacity of 0 means unknown. */
static uint64_t subtract_reserve(uint64_t all, uint64_t reserved)
{
    return all == 0 ? 0 : reserved < all ? all - reserved : 1;
}

struct resources host_shares_apply(const struct host_shares *s, struct resources *capacity,
                                   uint64_t disk_bytes)
{
    capacity->cpu_millis = subtract_reserve(capacity->cpu_millis, s->reserve.cpu_millis);
    capacity->memory_bytes = subtract_reserve(capacity->memory_bytes, s->reserve.memory_bytes);
    capacity->disk_bytes = subtract_reserve(capacity->disk_bytes, s->reserve.disk_bytes);
    capacity->device = s->devices.device;
    capacity->devices = s->devices.devices;
    capacity->models = s->devices.models;
    capacity->models_n = s->devices.models_n;
    return (struct resources){
        .cpu_millis = capacity->cpu_millis * s->cpu_factor / FACTOR_ONE,
        .memory_bytes = capacity->memory_bytes / FACTOR_ONE * s->memory_factor,
        .disk_bytes =
            subtract_reserve(disk_bytes, s->reserve.disk_bytes) / FACTOR_ONE * s->disk_factor,
    };
}
