#include "core/control/services/edges.h"

#include "core/control/catalog/service_status.h"
#include "lib/graph/cycles.h"

#define CYCLE_ENDS ((size_t)3) /* names printed at each end of a long cycle */

enum on_loss edges_loss_policy(const struct service_spec *spec, uint32_t k)
{
    return k < spec->on_loss_n ? spec->on_loss[k] : ON_LOSS_IGNORE;
}

enum on_loss edges_find_loss_policy(const struct service_spec *spec, struct bytes need)
{
    for (uint32_t k = 0; k < spec->needs_n; k++) {
        if (bytes_equal(spec->needs[k], need))
            return edges_loss_policy(spec, k);
    }
    return ON_LOSS_IGNORE;
}

struct edge_view edges_at(const struct catalog *c, const struct service *from,
                          const struct service_spec *spec, uint32_t k)
{
    struct edge_view e = {.optional = k >= spec->needs_n};

    if (k < spec->needs_n + spec->wants_n) {
        e.name = e.optional ? spec->wants[k - spec->needs_n] : spec->needs[k];
    } else {
        e.start = &spec->depends_on[k - spec->needs_n - spec->wants_n];
        e.name = e.start->service;
    }
    e.to = catalog_find(c, e.name);
    if (e.optional)
        return e;
    e.on_loss = edges_loss_policy(spec, k);
    e.ignored = e.to && graph_edge_state(c->graph, &from->id, &e.to->id) == GRAPH_HELD;
    return e;
}

enum edge_reliance edges_reliance(const struct catalog *c, const struct edge_view *e)
{
    if (!e->start)
        return e->optional ? EDGE_RELIANCE_WEAK : EDGE_RELIANCE_STRONG;
    /* An optional one may be missing, such as a service of an inactive profile. */
    bool should_serve =
        e->to ? !e->to->row.skipped && service_must_keep_serving(c, e->to) : !e->start->optional;

    return should_serve && e->start->condition != START_CONDITION_COMPLETED ? EDGE_RELIANCE_WEAK
                                                                            : EDGE_RELIANCE_NONE;
}

const char *edges_verb(const struct edge_view *e)
{
    return e->start ? "depends on" : e->optional ? "wants" : "needs";
}

void edges_explain_ignored(struct buf *out, const struct catalog *c, const struct service *from,
                           const struct service *to)
{
    struct arena mem = {0};
    struct graph_ids path = graph_cycle_path(c->graph, &from->id, &to->id, &mem);
    size_t omitted = path.count > 2 * CYCLE_ENDS + 1 ? path.count - 2 * CYCLE_ENDS : 0;

    buf_str(out, "it would close the cycle ");
    for (size_t k = 0; k < path.count; k++) {
        const struct service *s = catalog_get(c, &path.ids[k]);
        struct bytes name = s && s->has_row ? s->row.name : bytes_str("?");

        if (k < CYCLE_ENDS || k >= CYCLE_ENDS + omitted)
            buf_printf(out, "%s" BYTES_FMT, k ? " -> " : "", BYTES_ARG(name));
        else if (k == CYCLE_ENDS)
            buf_printf(out, " -> (%zu more)", omitted);
    }
    buf_str(out, ", of which it was applied last");
    arena_deinit(&mem);
}
