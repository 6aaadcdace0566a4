#include "core/control/network/mesh_port_check.h"

#include "core/control/catalog/mesh_ca_rows.h"
#include "core/control/catalog/service_status.h"
#include "lib/base/default_ports.h"
#include "lib/base/ipaddr.h"

#include <stdlib.h>

/* Check results are matched to their module by number. */
#define CHECK_NUMBER_BASE (UINT64_C(1) << 58)

struct node_list { /* sorted, without duplicates */
    struct ulid *items;
    uint32_t count;
};

static int compare_nodes(const void *a, const void *b)
{
    return ulid_compare(a, b);
}

/* Lists the other hosts with an instance that the mesh reaches through their mesh port. Borrows `storage`. */
static struct node_list list_mesh_hosts(const struct catalog *c, struct buf *storage)
{
    const struct service *s;
    const struct instance *i;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = s->uses_network ? NULL : serving_spec(c, s);

        if (!spec || spec->mesh.kind == MESH_KIND_NONE)
            continue;
        INSTANCES_FOREACH (i, service_instances(s)) {
            if (instance_is_healthy(c, i) && !ulid_equal(instance_node(i), &c->self))
                buf_append(storage, instance_node(i), sizeof(struct ulid));
        }
    }
    struct node_list list = {(struct ulid *)(void *)storage->data, 0};
    size_t n = storage->len / sizeof(*list.items);

    if (n > 1)
        qsort(list.items, n, sizeof(*list.items), compare_nodes);
    for (size_t k = 0; k < n; k++) {
        if (!list.count || !ulid_equal(&list.items[list.count - 1], &list.items[k]))
            list.items[list.count++] = list.items[k];
    }
    return list;
}

/* Whether the host takes part in path checks, and has announced that it listens. */
static bool can_check(const struct member *host, const struct state *state)
{
    if (!host || !host->row || host->state != MEMBER_STATE_ALIVE ||
        host->row->feature_level < FEATURE_PATH_CHECKS)
        return false;
    return mesh_ca_accepts_tls(state, &host->id) &&
           ipaddr_scope(host->row->host) != IPADDR_LOOPBACK;
}

static void start_check(struct mesh_port_check *m, const struct context *c, struct turn *t,
                        struct mesh_port_target target)
{
    const struct member *host = members_get(c->catalog.members, &target.node);

    for (uint32_t k = 0; k < m->count; k++) {
        if (ulid_equal(&m->targets[k].node, &target.node))
            return;
    }
    if (!can_check(host, t->state))
        return;
    target.check_number = CHECK_NUMBER_BASE + ++m->checks;
    m->targets[m->count++] = target;
    effects_add(t->out, &(struct effect){.kind = EFFECT_CHECK,
                                         .check = {.number = target.check_number,
                                                   .kind = CHECK_KIND_TCP,
                                                   .addr = host->row->host,
                                                   .port = PORT_MESH_TLS,
                                                   .timeout_ms = MESH_PORT_TIMEOUT / KITH_MS}});
}

void mesh_port_check_tick(struct mesh_port_check *m, const struct context *c, struct turn *t,
                          bool used)
{
    if (t->now_us < m->next_us)
        return;
    uint32_t previous_n = m->count;

    m->count = 0;
    if (!used)
        return;
    struct buf storage = {0};
    struct node_list hosts = list_mesh_hosts(&c->catalog, &storage);

    m->next_us = t->now_us + MESH_PORT_INTERVAL;
    for (uint32_t k = 0; k < previous_n && hosts.count; k++) {
        if (m->targets[k].failures && bsearch(&m->targets[k].node, hosts.items, hosts.count,
                                              sizeof(*hosts.items), compare_nodes))
            start_check(m, c, t, m->targets[k]);
    }
    for (uint32_t k = 0; k < hosts.count && m->count < MESH_PORT_TARGETS; k++)
        start_check(m, c, t,
                    (struct mesh_port_target){.node = hosts.items[m->cursor++ % hosts.count]});
    buf_deinit(&storage);
}

bool mesh_port_check_on_result(struct mesh_port_check *m, const struct event_checked *e)
{
    for (uint32_t k = 0; k < m->count; k++) {
        if (m->targets[k].check_number == e->number) {
            m->targets[k].failures = e->ok ? 0 : m->targets[k].failures + 1;
            return true;
        }
    }
    return false;
}
