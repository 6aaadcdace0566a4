#ifndef KITH_CONTROL_EDGES_H
#define KITH_CONTROL_EDGES_H
/*
 * The dependency edges in a service's specification, joined with the catalog: to the services that it needs, and to
 * those that it only wants. The latter are optional: they impose no order and may form cycles, so they are not part of
 * the catalog's graph.
 */
#include "core/control/catalog/catalog.h"

struct edge_view {
    struct bytes name;        /* of the other service, in the specification */
    const struct service *to; /* NULL: there is none of that name */
    enum on_loss on_loss;
    bool optional;
    bool held; /* it would close a cycle, and is not acted on */
};

static inline uint32_t edges_count(const struct service_spec *spec) /* which may be NULL */
{
    return spec ? spec->needs_n + spec->wants_n : 0;
}

/* Edge k of some version of `from`: its needs come first, then its wants. */
struct edge_view edges_at(const struct catalog *c, const struct service *from,
                          const struct service_spec *spec, uint32_t k);
enum on_loss edges_on_loss(const struct service_spec *spec, uint32_t k);           /* of need k */
enum on_loss edges_on_loss_of(const struct service_spec *spec, struct bytes need); /* by its name */

/* Why an edge is held out, for people: the cycle that it would close. */
void edges_tell_held(struct buf *out, const struct catalog *c, const struct service *from,
                     const struct service *to);

#endif
