#ifndef KITH_CONTROL_RESIZING_H
#define KITH_CONTROL_RESIZING_H
/*
 * Computes the resources to reserve for one instance of a service, from the needs of its instances
 * (metrics/forecast/capacity.h, as the hosts report them to the coordinator, demand.h), within the bounds of `scale:
 * {cpu: ..., memory: ...}`. It is evaluated once a day, and changes of less than 10 % are ignored. Pure.
 */
#include "core/wire/gen/service.h"

#include <stdbool.h>

#define RESIZING_EVERY_MS (INT64_C(24) * 3600 * 1000) /* since the last version was applied */

struct instance_size { /* 0: not known */
    uint64_t cpu_millis, memory_bytes;
};

bool resizing_bounded(const struct scale_spec *scale);

/* What it is to have; what stays is as in `spec`. False: all stays. */
bool resizing_wanted(const struct service_spec *spec, const struct instance_size *needs,
                     struct instance_size *ret);

#endif
