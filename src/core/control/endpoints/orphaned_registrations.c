#include "core/control/endpoints/orphaned_registrations.h"

/* Returns the port to probe, or 0 if the registration cannot be probed. */
static uint16_t port_of(const struct member *host, const struct registration *r)
{
    struct arena mem = {0};
    const struct registration_row *row = registration_read(r, &mem);
    bool on_host = host->row && bytes_equal(row->addr, host->row->host);
    uint16_t port = on_host && row->ports_n ? row->ports[0].port : 0;

    arena_deinit(&mem);
    return port;
}

/* Excludes hosts that announced a restart: those are probed as a whole (lost_hosts.h). */
static const struct member *find_dead_member(const struct context *c, const struct ulid *node)
{
    const struct member *m = members_get(c->catalog.members, node);

    return m && m->state == MEMBER_STATE_DEAD && !m->forgotten && !m->restarting ? m : NULL;
}

static void probe_registrations(struct endpoint_set *ep, const struct member *m,
                                struct lost_hosts *lost, kith_time lost_us, struct turn *t)
{
    const struct registration *r = registrations_first_on_node(ep, &m->id);
    kith_time ignored_us = KITH_NEVER; /* All ports share one timer. */

    for (; r; r = registrations_next_on_node(ep, r)) {
        uint16_t port = port_of(m, r);

        if (port &&
            (t->now_us < lost_us + ORPHANED_TIMEOUT || lost_hosts_is_port_open(lost, &m->id, port)))
            (void)lost_hosts_probe_port(lost, t, m, m->row->host, port, &ignored_us);
    }
}

void orphaned_reconcile(struct endpoint_set *ep, const struct context *c, struct lost_hosts *lost,
                        struct turn *t, kith_time *at_us)
{
    kith_time every_us =
        (kith_time)members_alive_count(c->catalog.members) * ORPHANED_INTERVAL / 10;
    bool any = false;

    if (every_us < ORPHANED_INTERVAL)
        every_us = ORPHANED_INTERVAL;
    for (size_t k = 0; k < lost->hosts_n; k++) {
        const struct member *m = find_dead_member(c, &lost->hosts[k].id);

        if (!m || !registrations_first_on_node(ep, &m->id))
            continue;
        any = true;
        if (t->now_us >= ep->orphan_probe_us)
            probe_registrations(ep, m, lost, lost->hosts[k].lost_us, t);
    }
    if (t->now_us >= ep->orphan_probe_us)
        ep->orphan_probe_us = t->now_us + kith_time_min(every_us, ORPHANED_INTERVAL_MAX);
    if (any)
        *at_us = kith_time_min(*at_us, ep->orphan_probe_us);
}

bool orphaned_is_reachable(const struct context *c, const struct registration *r, bool just_lost)
{
    const struct ulid *node = registration_node(r);
    const struct member *m = find_dead_member(c, node);
    uint16_t port = m ? port_of(m, r) : 0;

    return port && (lost_hosts_is_port_open(c->catalog.lost_hosts, node, port) ||
                    (just_lost && lost_hosts_is_recent(c->catalog.lost_hosts, node)));
}
