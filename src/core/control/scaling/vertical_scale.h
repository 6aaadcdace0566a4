#ifndef KITH_CONTROL_VERTICAL_SCALE_H
#define KITH_CONTROL_VERTICAL_SCALE_H
/*
 * Vertical autoscaling: computes the resources to reserve per instance, within the bounds of `scale: {cpu: ..., memory:
 * ...}`. The input is the instances' estimated needs (metrics/forecast/capacity.h), which hosts report to the
 * coordinator (demand.h). A service is resized at most once a day, and changes of up to 10 % are ignored. Pure.
 */
#include "core/wire/gen/service.h"

/* since the last version was applied */
#define VERTICAL_SCALE_INTERVAL_MS (INT64_C(24) * 3600 * 1000)

struct instance_size { /* 0 means unknown */
    uint64_t cpu_millis, memory_bytes;
};

bool vertical_scale_is_enabled(const struct scale_spec *scale);

/* Stores the recommended size in *ret, with unchanged values copied from `spec`. Returns false if nothing changes. */
bool vertical_scale_recommend(const struct service_spec *spec, const struct instance_size *needs,
                              struct instance_size *ret);

#endif
