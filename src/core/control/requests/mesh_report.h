#ifndef KITH_CONTROL_MESH_TOLD_H
#define KITH_CONTROL_MESH_TOLD_H
/*
 * The latest report of this host's mesh thread about each service. It is used for local requests about the service, and
 * for the history.
 */
#include "core/control/catalog/catalog.h"
#include "core/control/common/context.h"
#include "core/control/host/mesh_trust.h"
#include "core/wire/wire_metric.h"

#define MESH_TOLD_SERVICES 20u /* whose figures go into the history, */
#define MESH_TOLD_EACH     5u  /* so many series of each */
#define MESH_TOLD_LATELY   (1500 * KITH_MS)

struct mesh_count {
    struct bytes service; /* on the heap */
    uint64_t requests, errors;
    uint32_t p50_us, p95_us; /* the last that were known: the mesh says them every MESH_WINDOW_MS */
};

struct mesh_counts { /* as they were then: rates count from there */
    struct mesh_count items[MESH_TOLD_SERVICES];
    uint32_t n;
    kith_time at_us;
};

struct mesh_told { /* a zeroed one is valid: nothing was said */
    struct mesh_status status;
    bool heard;
    struct arena mem;
    struct mesh_counts history, lately; /* when the history was told last; some seconds ago */
    kith_time said_us;
};

struct lines;

void mesh_told_deinit(struct mesh_told *m);
/* struct mesh_status, encoded. It comes once a second while something changes: after a pause all of it is new. Where a
 * fallback begins or ends to answer is an event. */
void mesh_told_take(struct mesh_told *m, struct bytes status, const struct turn *t);

/* Whether services are reached through it. */
enum mesh_trust_works mesh_told_works(const struct mesh_told *m);

/* About a service: what was said, or why nobody reaches it here. NULL: it has no `mesh:`. In mem. */
const struct mesh_info *mesh_told_of(const struct mesh_told *m, const struct context *c,
                                     const struct service_spec *spec, struct arena *mem);

/* For `kith why`: what is not as it is to be. */
void mesh_told_explain(struct lines *l, const struct mesh_told *m, const struct context *c,
                       const struct state *state, const struct service_spec *spec);

/* Into `ret`, which has room for all: service/NAME/requests, errors, latency_p50, p95 and p99, of the first services
 * that were asked for something here; names in mem. Returns how many. */
uint32_t mesh_told_metrics(struct mesh_told *m, kith_time now_us, struct metric_value *ret,
                           struct arena *mem);
/* The same of the last MESH_TOLD_LATELY or a little more; once each, and 0 in between. Latencies are the last known. */
uint32_t mesh_told_lately(struct mesh_told *m, kith_time now_us, struct metric_value *ret,
                          struct arena *mem);

#endif
