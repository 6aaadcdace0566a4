#ifndef KITH_CONTROL_EDGES_H
#define KITH_CONTROL_EDGES_H
/*
 * The dependency edges in a service's specification, joined with the catalog: to the services that it needs, and to
 * those that it only wants or names in depends_on. The latter are optional: an instance runs and restarts without them,
 * and they may form cycles, so they are not part of the catalog's graph.
 */
#include "core/control/catalog/catalog.h"

struct edge_view {
    struct bytes name;        /* the target's name in the specification */
    const struct service *to; /* NULL if no service has that name */
    enum on_loss on_loss;
    bool optional;
    const struct start_dependency *start; /* its entry in depends_on, or NULL */
    bool ignored;                         /* ignored, because it would close a cycle */
};

static inline uint32_t edges_count(const struct service_spec *spec) /* `spec` may be NULL */
{
    return spec ? spec->needs_n + spec->wants_n + spec->depends_on_n : 0;
}

/* Edge k of `spec`, which is any version of `from`. Needs come first, then wants, then depends_on. */
struct edge_view edges_at(const struct catalog *c, const struct service *from,
                          const struct service_spec *spec, uint32_t k);
enum on_loss edges_loss_policy(const struct service_spec *spec, uint32_t k); /* by index */
/* by name */
enum on_loss edges_find_loss_policy(const struct service_spec *spec, struct bytes need);

/* How much a running service relies on the target of an edge. `kith debug impact` and the health scores both follow
 * it. */
enum edge_reliance {
    EDGE_RELIANCE_NONE, /* depends_on of something that need not keep serving, such as a migration */
    EDGE_RELIANCE_WEAK, /* it keeps running without it, degraded: `wants`, and any other depends_on */
    EDGE_RELIANCE_STRONG, /* `needs` */
};

enum edge_reliance edges_reliance(const struct catalog *c, const struct edge_view *e);

/* "needs", "wants" or "depends on". */
const char *edges_verb(const struct edge_view *e);

/* Explains to the user why an edge is ignored: prints the cycle that it would close. */
void edges_explain_ignored(struct buf *out, const struct catalog *c, const struct service *from,
                           const struct service *to);

#endif
