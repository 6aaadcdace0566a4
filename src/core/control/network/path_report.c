#include "core/control/network/path_report.h"

#include "core/control/catalog/service_status.h"
#include "core/control/endpoints/ingress.h"
#include "core/control/network/host_subnets.h"

#define FIXED_ONE 1000u /* metric values are in thousandths */

enum series { TUNNEL, FORWARDING, MTU, NO_PATH, MESH_PORT, ADDRESS, CUT_OFF };

static const char *const series_names[PATH_REPORT_SERIES] = {
    [TUNNEL] = "kith/tunnel_blocked",  [FORWARDING] = "kith/forwarding_blocked",
    [MTU] = "kith/mtu_too_large",      [NO_PATH] = "kith/no_path",
    [MESH_PORT] = "kith/mesh_blocked", [ADDRESS] = "kith/address_lost",
    [CUT_OFF] = "kith/cut_off",
};

struct report {
    struct metric_value *metrics;
    uint32_t count;
    struct arena *mem;
};

static void add_cause(struct report *r, enum series series, struct bytes cause)
{
    struct metric_value *m = r->metrics;

    while (m < r->metrics + r->count && !bytes_equal_str(m->series, series_names[series]))
        m++;
    if (m == r->metrics + r->count)
        r->metrics[r->count++] = (struct metric_value){.series = bytes_str(series_names[series]),
                                                       .unit = METRIC_UNIT_COUNT};
    m->why = bytes_str(arena_printf(r->mem, BYTES_FMT "%s" BYTES_FMT, BYTES_ARG(m->why),
                                    m->value ? " and " : "", BYTES_ARG(cause)));
    m->value += FIXED_ONE;
}

static void add_broken_path(struct report *r, const struct context *c,
                            const struct host_subnet *host, enum path_fault fault)
{
    struct bytes name = node_name(&c->catalog, &host->node);

    if (fault != PATH_FAULT_TUNNEL)
        add_cause(r, fault == PATH_FAULT_MTU ? MTU : FORWARDING, name);
    else
        add_cause(r, tunnel_fallback_is_used(&c->network->fallback, &host->node) ? NO_PATH : TUNNEL,
                  bytes_str(arena_printf(r->mem, BYTES_FMT " (UDP port %u)", BYTES_ARG(name),
                                         host->row.port)));
}

static void add_broken_paths(struct report *r, const struct context *c, const struct turn *t)
{
    const struct network_status *status = &c->network->status;
    struct host_subnets hosts = host_subnets_read(&c->catalog, t->state, c->network->range, r->mem);

    for (uint32_t k = 0; k < hosts.count; k++) {
        for (uint32_t j = 0; j < status->broken_paths_n; j++) {
            if (hosts.items[k].valid && hosts.items[k].row.block == status->broken_paths[j].block)
                add_broken_path(r, c, &hosts.items[k], status->broken_paths[j].fault);
        }
    }
}

uint32_t path_report_collect(struct metric_value ret[PATH_REPORT_SERIES], const struct context *c,
                             const struct turn *t, struct arena *mem)
{
    const struct network *n = c->network;
    struct report r = {.metrics = ret, .mem = mem};

    if (n->status.broken_paths_n)
        add_broken_paths(&r, c, t);
    for (uint32_t k = 0; k < n->mesh_port.count; k++) {
        if (n->mesh_port.targets[k].failures >= MESH_PORT_FAILURES)
            add_cause(&r, MESH_PORT, node_name(&c->catalog, &n->mesh_port.targets[k].node));
    }
    if (n->status.address_lost)
        add_cause(&r, ADDRESS, bytes_str(c->host.bind));
    if (path_report_is_cut_off(c, t))
        add_cause(&r, CUT_OFF, bytes_str("those of the other hosts reach each other"));
    return r.count;
}

bool path_report_has_series(struct bytes series)
{
    for (size_t k = 0; k < PATH_REPORT_SERIES; k++) {
        if (bytes_equal_str(series, series_names[k]))
            return true;
    }
    return false;
}

bool path_report_is_cut_off(const struct context *c, const struct turn *t)
{
    const struct network *n = c->network;

    if (!n->status.broken_paths_n || n->status.reaches_peers || !c->catalog.uses_networks)
        return false;
    struct arena mem = {0};
    struct host_subnets hosts = host_subnets_read(&c->catalog, t->state, n->range, &mem);
    struct ingress_settings settings = ingress_effective_settings(t->state, &mem);
    bool has_substitute = false;

    for (uint32_t k = 0; k < hosts.count && !has_substitute; k++) {
        const struct member *m = members_get(c->catalog.members, &hosts.items[k].node);

        has_substitute = hosts.items[k].row.reaches_peers && m->state == MEMBER_STATE_ALIVE &&
                         !drains_has(&c->drains, &m->id) && ingress_selects_host(&settings, m);
    }
    arena_deinit(&mem);
    return has_substitute;
}
