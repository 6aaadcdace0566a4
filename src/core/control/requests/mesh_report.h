#ifndef KITH_CONTROL_MESH_REPORT_H
#define KITH_CONTROL_MESH_REPORT_H
/*
 * Keeps a copy of the latest status from this host's mesh thread. It serves local requests about services, and yields
 * the request metrics for the history.
 */
#include "core/control/catalog/catalog.h"
#include "core/control/common/context.h"
#include "core/control/host/mesh_trust.h"
#include "core/wire/wire_metric.h"

#define MESH_REPORT_SERVICES     20u /* maximum number of services with metrics */
#define MESH_REPORT_SERIES       5u  /* series per service */
#define MESH_REPORT_MIN_INTERVAL (1500 * KITH_MS)

struct mesh_baseline {
    struct bytes service; /* owned */
    uint64_t requests, errors;
    uint32_t
        failed_samples; /* consecutive samples with requests, nearly all of which have failed */
    kith_time idle_us;  /* since the last sample with requests */
    /* Hashes of the endpoints at the last sample, and at the start of the last one with requests. */
    uint64_t endpoints, tried_endpoints;
    uint32_t p50_us, p95_us; /* last known values; the mesh reports them every MESH_WINDOW_MS */
};

struct mesh_baselines { /* counters at `sampled_us`, the baseline for rates */
    struct mesh_baseline items[MESH_REPORT_SERVICES];
    uint32_t n;
    kith_time sampled_us;
};

struct mesh_report { /* valid when zeroed */
    struct mesh_status status;
    bool has_status;
    struct arena mem;
    /* Baselines of mesh_report_sample() and mesh_report_sample_recent(). */
    struct mesh_baselines history, recent;
    kith_time received_us;
};

struct text_reply;

void mesh_report_deinit(struct mesh_report *m);
/* Stores an encoded struct mesh_status. Reports arrive once a second while something changes, so after a pause all
 * changes count as recent. Journals the start and end of fallbacks, and the start of load shedding. */
void mesh_report_update(struct mesh_report *m, struct bytes status, const struct turn *t);

/* Whether services are reachable through this host's mesh. */
enum mesh_trust_status mesh_report_state(const struct mesh_report *m);

/* Returns a service's mesh status, or the reason why it is unreachable on this host; NULL if it has no `mesh:`.
 * Allocates in `mem`, and borrows from `m` and `spec`. */
const struct mesh_info *mesh_report_describe(const struct mesh_report *m, const struct context *c,
                                             const struct service_spec *spec, struct arena *mem);

/* Adds mesh problems and canary status to `kith why`. */
void mesh_report_explain(struct text_reply *l, const struct mesh_report *m, const struct context *c,
                         const struct state *state, const struct service_spec *spec);

/* Writes service/NAME/requests, errors, latency_p50, p95 and p99 since the last call, for the first
 * MESH_REPORT_SERVICES services that received requests here. `ret` must hold MESH_REPORT_SERIES entries for each.
 * Allocates names in `mem`. Returns the count. */
uint32_t mesh_report_sample(struct mesh_report *m, kith_time now_us, struct metric_value *ret,
                            struct arena *mem);
/* Like mesh_report_sample(), with its own baseline and the last known latencies. Returns 0 until
 * MESH_REPORT_MIN_INTERVAL has passed since the previous sample. */
uint32_t mesh_report_sample_recent(struct mesh_report *m, kith_time now_us,
                                   struct metric_value *ret, struct arena *mem);

#endif
