#include "core/control/network/silent_hosts.h"

#include "core/control/catalog/service_status.h"
#include "lib/base/default_ports.h"

/* One probe can be lost, and the port of a frozen daemon stops responding once its backlog is full. The second port is
 * another one that firewalls pass. It needs no listener. */
static enum port_reach probe_kernel(struct lost_hosts *l, struct turn *t, const struct member *host,
                                    kith_time *at_us)
{
    enum port_reach reach =
        lost_hosts_probe_port(l, t, host, (struct bytes){0}, /* port= */ 0, at_us);
    kith_time next_us = KITH_NEVER;

    if (reach != REACH_NO_RESPONSE)
        return reach;
    reach = lost_hosts_probe_port(l, t, host, host->row->host, PORT_MESH_TLS, &next_us);
    *at_us = kith_time_min(*at_us, next_us);
    /* An overdue result shows only that this host has stalled. */
    return next_us > t->now_us ? reach : REACH_PENDING;
}

static void add_address(struct buf *list, struct bytes address)
{
    const struct bytes *known = (const void *)list->data;

    for (size_t k = 0; k < list->len / sizeof(*known); k++) {
        if (bytes_equal(known[k], address))
            return;
    }
    buf_append(list, &address, sizeof(address));
}

static void abort_mesh_connections(const struct context *c, struct turn *t,
                                   const struct member *host)
{
    struct bytes node = ulid_bytes(&host->id);
    struct buf list = {0};
    struct arena mem = {0};

    add_address(&list, host->row->host);
    for (const struct row *row = state_first(t->state, TABLE_ID_INSTANCE, node); row;
         row = state_next(t->state, row, node)) {
        const struct instance *i = catalog_instance_of(&c->catalog, row);

        if (i && instance_state_has_process((enum instance_state)i->state))
            add_address(&list, instance_decode(i, &mem)->addr);
    }
    effects_add(t->out,
                &(struct effect){
                    .kind = EFFECT_SILENT_HOST,
                    .silent_host = {.node = host->id,
                                    .addresses = (const void *)list.data,
                                    .addresses_n = (uint32_t)(list.len / sizeof(struct bytes))}});
    arena_deinit(&mem);
    buf_deinit(&list);
}

bool silent_hosts_watch(struct lost_hosts *l, const struct context *c, struct turn *t,
                        bool mesh_used, kith_time *at_us)
{
    bool changed = false;

    for (size_t k = 0; k < l->hosts_n; k++) {
        struct lost_host *h = &l->hosts[k];
        const struct member *m = members_get(c->catalog.members, &h->id);

        if (t->now_us < h->recheck_us) {
            *at_us = kith_time_min(*at_us, h->recheck_us);
            continue;
        }
        enum port_reach reach = m && m->row ? probe_kernel(l, t, m, at_us) : REACH_PENDING;
        bool silent = reach == REACH_NO_RESPONSE;

        if (reach == REACH_PENDING)
            continue;
        if (silent && !h->silent && mesh_used)
            abort_mesh_connections(c, t, m);
        if (silent && t->now_us >= h->lost_us + SILENT_HOSTS_SETTLED_US)
            h->recheck_us = t->now_us + SILENT_HOSTS_SETTLED_US;
        changed = changed || silent != h->silent;
        h->silent = silent;
    }
    return changed;
}
