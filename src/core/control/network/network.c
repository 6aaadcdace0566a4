#include "core/control/network/network.h"

#include "core/control/catalog/service_status.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network_planner.h"
#include "core/network/network_range.h"
#include "core/state/hash.h"
#include "core/state/table_schema.h"
#include "lib/base/default_ports.h"

#include <string.h>

void network_start(struct network *n, struct context *c, const struct turn *t,
                   const struct event_start *start)
{
    const struct row *row = state_get(t->state, TABLE_ID_NETWORK, ulid_bytes(&c->self));
    struct network_row own;
    struct wire_error err;
    struct service *s;

    n->range = start->network_range.bits ? start->network_range : RANGE_DEFAULT;
    n->port = start->network_port ? start->network_port : PORT_WIREGUARD;
    memcpy(n->seed.b, start->sign_secret, sizeof(n->seed.b));
    n->replan_at_us = KITH_NEVER;
    n->dirty = true;
    n->active =
        row && network_row_decode(&own, row->value, &n->listeners_mem, &err) == 0 && own.range.bits;
    n->needs_tunnel = true; /* until the stored rows have been read */
    if (!n->active)
        return;
    for (uint32_t k = 0; k < own.tunneled_n; k++)
        tunnel_fallback_restore(&n->fallback, &own.tunneled[k]);
    /* Containers of an earlier version of a service may still have addresses. */
    SERVICES_FOREACH(s, &c->catalog)
    s->uses_network = true;
    c->catalog.uses_networks = true;
}

void network_deinit(struct network *n)
{
    keys_wipe(&n->seed, sizeof(n->seed));
    keys_wipe(&n->key, sizeof(n->key));
    arena_deinit(&n->plan_mem);
    arena_deinit(&n->status_mem);
    arena_deinit(&n->listeners_mem);
    arena_deinit(&n->loads_mem);
    buf_deinit(&n->problem);
    tunnel_fallback_deinit(&n->fallback);
    flapping_deinit(&n->flapping);
}

void network_mark_dirty(struct network *n, struct context *c)
{
    n->dirty = true;
    if (n->active || n->needs_tunnel || c->catalog.uses_networks)
        c->deadline_us = kith_time_min(c->deadline_us, n->not_before_us);
}

static bool lists_tunneled_hosts(const struct row *row)
{
    struct network_row decoded;
    struct arena mem = {0};
    struct wire_error err;
    bool lists = network_row_decode(&decoded, row->value, &mem, &err) == 0 && decoded.tunneled_n;

    arena_deinit(&mem);
    return lists;
}

void network_on_row(struct network *n, struct context *c, const struct row *row)
{
    if (row->table == TABLE_ID_NETWORK && !n->needs_tunnel)
        n->needs_tunnel = lists_tunneled_hosts(row);
    if (table_feeds(row->table, FEEDS_NETWORK))
        network_mark_dirty(n, c);
}

void network_on_applied(struct network *n, struct context *c, const struct network_status *status)
{
    arena_reset(&n->status_mem);
    network_status_copy(&n->status_mem, &n->status, status);
    network_mark_dirty(n, c);
    c->dirty = true; /* containers may wait for this plan */
}

void network_on_port_loads(struct network *n, const struct port_loads *loads)
{
    arena_reset(&n->loads_mem);
    port_loads_copy(&n->loads_mem, &n->loads, loads);
}

/* ---- paths to other hosts ---- */

void network_on_member(struct network *n, const struct turn *t, const struct member *before,
                       const struct member *now)
{
    if (!flapping_is_false_death(before, now))
        return;
    flapping_record(&n->flapping, &now->id, t->now_us);
    tunnel_fallback_on_sign_of_life(&n->fallback, &now->id, t->now_us);
}

void network_tick(struct network *n, struct context *c, struct turn *t, bool mesh_used)
{
    if (tunnel_fallback_tick(&n->fallback, c, t))
        network_mark_dirty(n, c);
    mesh_port_check_tick(&n->mesh_port, c, t, mesh_used);
}

bool network_on_check_result(struct network *n, struct context *c, struct turn *t,
                             const struct event_checked *e)
{
    bool changed = false;

    if (!ulid_is_zero(&e->instance))
        return false;
    if (!tunnel_fallback_on_check_result(&n->fallback, c, t, e, &changed))
        return mesh_port_check_on_result(&n->mesh_port, e);
    if (changed) {
        n->needs_tunnel = true;
        network_mark_dirty(n, c);
    }
    return true;
}

/* Updates `needs_tunnel`. Returns whether another host connects to this one through the tunnel. */
static bool review_tunneled_hosts(struct network *n, const struct context *c, const struct turn *t,
                                  struct arena *mem)
{
    struct host_subnets hosts = host_subnets_read(&c->catalog, t->state, n->range, mem);
    /* A kept address responds to neighbours directly, so they leave the tunnel. They still need that address. */
    bool is_tunneled = n->status.address_lost;
    uint32_t own_n;

    (void)tunnel_fallback_list(&n->fallback, mem, &own_n);
    n->needs_tunnel = own_n > 0 || is_tunneled;
    for (uint32_t k = 0; k < hosts.count; k++) {
        const struct host_subnet *h = &hosts.items[k];

        if (ulid_equal(&h->node, &c->self) ||
            members_get(c->catalog.members, &h->node)->state == MEMBER_STATE_LEFT)
            continue;
        for (uint32_t j = 0; j < h->row.tunneled_n; j++) {
            n->needs_tunnel = true;
            if (ulid_equal(&h->row.tunneled[j], &c->self))
                is_tunneled = true;
            else
                tunnel_fallback_on_hint(&n->fallback, &h->row.tunneled[j]);
        }
    }
    return is_tunneled;
}

/* ---- whether the cluster has private networks ---- */

static bool has_attached_instance(const struct catalog *c, const struct service *s)
{
    const struct instance *i;
    struct arena mem = {0};
    bool has = false;

    INSTANCES_FOREACH (i, service_instances(s))
        has = has || (instance_is_running(c, i) && instance_decode(i, &mem)->network.group);
    arena_deinit(&mem);
    return has;
}

static bool refresh_networked_flags(struct catalog *c)
{
    struct service *s;

    c->uses_networks = false;
    SERVICES_FOREACH(s, c)
    {
        if (s->uses_network)
            s->uses_network = spec_is_private(target_spec(c, s)) ||
                              spec_is_private(serving_spec(c, s)) || has_attached_instance(c, s);
        c->uses_networks = c->uses_networks || s->uses_network;
    }
    return c->uses_networks;
}

/* ---- this host's row ---- */

/* Finds a member whose address is inside the private range. Such a host would become unreachable, because the
 * nftables rules drop packets from the range that arrive on other links. */
static const struct member *find_member_in_range(const struct catalog *c,
                                                 struct network_range range)
{
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        uint32_t address;

        if (m->row && !m->forgotten && ipv4_parse(&address, m->row->host) &&
            range_has(range, address))
            return m;
    }
    return NULL;
}

static void find_problem(struct network *n, const struct member *conflict, uint32_t block,
                         struct buf *out)
{
    struct ipv4_text base = ipv4_text(n->range.base);

    if (conflict)
        buf_printf(out,
                   "the address of host " BYTES_FMT " is in the private range %s/%u; start every "
                   "kithd with another --network-range",
                   BYTES_ARG(conflict->row->name), base.s, n->range.bits);
    else if (!block)
        buf_printf(out,
                   "all %u blocks of the private range %s/%u are in use; `kith host rm` hosts that "
                   "are gone, or start every kithd with a larger --network-range",
                   (unsigned)range_block_count(n->range), base.s, n->range.bits);
    else
        buf_append(out, n->status.problem.data, n->status.problem.len);
}

/* Hosts with different ranges cannot reach each other. Reports a problem if most live hosts have another range than
 * this one; in a tie, the older claim wins. This lets a changed --network-range take effect. */
static void compare_ranges(const struct network *n, const struct catalog *c,
                           const struct host_subnets *hosts, int64_t claimed_ms, struct buf *out)
{
    const struct host_subnet *other = NULL;
    uint32_t same = 0, different = 0;

    for (uint32_t k = 0; k < hosts->count; k++) {
        const struct host_subnet *h = &hosts->items[k];
        bool equal = range_equal(h->row.range, n->range);

        if (!h->row.range.bits || ulid_equal(&h->node, &c->self) || !node_is_alive(c, &h->node))
            continue;
        same += equal;
        different += !equal;
        if (!equal && (!other || h->row.claimed_ms < other->row.claimed_ms))
            other = h;
    }
    if (other &&
        (different > same + 1 || (different == same + 1 && other->row.claimed_ms <= claimed_ms)))
        buf_printf(out,
                   "its private range %s/%u differs from %s/%u of host " BYTES_FMT
                   "; start every kithd with the same --network-range",
                   ipv4_text(n->range.base).s, n->range.bits, ipv4_text(other->row.range.base).s,
                   other->row.range.bits, BYTES_ARG(node_name(c, &other->node)));
}

static void put_row(struct network *n, struct context *c, struct turn *t, struct network_row row)
{
    const struct row *stored = state_get(t->state, TABLE_ID_NETWORK, ulid_bytes(&c->self));
    struct buf value = {0};

    row.listeners = n->listeners;
    network_row_encode(&value, &row);
    if (!row.range.bits && !row.listeners.items_n)
        (void)state_delete(t->state, TABLE_ID_NETWORK, ulid_bytes(&c->self), /* major= */ 0);
    else if (!stored || !bytes_equal(stored->value, buf_bytes(&value)))
        (void)state_put(t->state, TABLE_ID_NETWORK, ulid_bytes(&c->self), buf_bytes(&value),
                        /* major= */ 0, /* expires_ms= */ 0);
    buf_deinit(&value);
}

void network_on_listeners(struct network *n, struct context *c, struct turn *t,
                          const struct port_listeners *listeners)
{
    arena_reset(&n->listeners_mem);
    port_listeners_copy(&n->listeners_mem, &n->listeners, listeners);
    if (n->active)
        network_mark_dirty(n, c);
    else if (members_feature_level(c->catalog.members) >= FEATURE_NETWORKS)
        put_row(n, c, t, (struct network_row){0});
}

static void put_row_and_log(struct network *n, struct context *c, struct turn *t,
                            const struct network_row *row)
{
    put_row(n, c, t, *row);
    if (bytes_equal(row->problem, buf_bytes(&n->problem)))
        return;
    buf_reset(&n->problem);
    buf_append(&n->problem, row->problem.data, row->problem.len);
    c->dirty = true;
    if (row->problem.len)
        effect_log(t->out, LOG_ERROR_, "private networks do not work on this host: " BYTES_FMT,
                   BYTES_ARG(row->problem));
    else
        effect_log(t->out, LOG_INFO_, "private networks work on this host again");
}

/* Keeps or claims a block and updates this host's row. Returns the block, or 0 if there is none. */
static uint32_t claim_block(struct network *n, struct context *c, struct turn *t, struct arena *mem)
{
    struct host_subnets hosts = host_subnets_read(&c->catalog, t->state, n->range, mem);
    const struct host_subnet *own = host_subnets_find(&hosts, &c->self);
    const struct member *conflict = find_member_in_range(&c->catalog, n->range);
    struct network_row row = {.range = n->range,
                              .key = n->key.public_key,
                              .port = n->port,
                              .answers_probes = n->status.answers_probes,
                              .reaches_peers = n->status.reaches_peers,
                              .ipv6_problem = n->status.ipv6_problem,
                              .host_addresses = n->status.host_addresses,
                              .host_addresses_n = n->status.host_addresses_n,
                              .ports_in_use = n->status.ports_in_use,
                              .ports_in_use_n = n->status.ports_in_use_n};
    struct buf problem = {0};

    row.tunneled = tunnel_fallback_list(&n->fallback, mem, &row.tunneled_n);
    if (own && !n->status.number) { /* the client tunnel outlives a restart of the daemon */
        row.host_addresses = own->row.host_addresses;
        row.host_addresses_n = own->row.host_addresses_n;
    }
    if (own && own->valid && !conflict) {
        row.block = own->row.block;
        row.claimed_ms = own->row.claimed_ms;
    } else if (!conflict) {
        row.block = host_subnets_pick_block(&hosts, &c->catalog, n->range, mem);
        row.claimed_ms = row.block ? t->wall_us / KITH_MS : 0;
        if (own && own->row.block && range_equal(own->row.range, n->range))
            effect_log(t->out, LOG_WARN_,
                       "another host claimed the block %s/24 earlier; containers with private "
                       "networks on this host restart with new addresses",
                       ipv4_text(own->row.block).s);
    }
    find_problem(n, conflict, row.block, &problem);
    if (!problem.len)
        compare_ranges(n, &c->catalog, &hosts, row.claimed_ms, &problem);
    row.problem = buf_bytes(&problem);
    put_row_and_log(n, c, t, &row);
    buf_deinit(&problem);
    return row.block;
}

/* ---- the plan ---- */

static uint64_t hash_names(const struct network_plan *plan)
{
    struct buf text = {0};

    for (uint32_t k = 0; k < plan->names_n; k++) {
        if (plan->names[k].kind == PLAN_NAME_KIND_SERVICE)
            plan_name_encode(&text, &plan->names[k]);
    }
    uint64_t hash = hash64(buf_bytes(&text));

    buf_deinit(&text);
    return hash;
}

static void send_plan(struct network *n, struct context *c, struct turn *t,
                      struct network_plan *plan)
{
    struct buf encoded = {0};

    network_plan_encode(&encoded, plan);
    uint64_t hash = hash64(buf_bytes(&encoded));

    buf_deinit(&encoded);
    if (n->plan.number && hash == n->plan_hash)
        return;
    plan->number = n->plan.number + 1;
    arena_reset(&n->plan_mem);
    network_plan_copy(&n->plan_mem, &n->plan, plan);
    n->plan_hash = hash;
    n->names_hash = hash_names(plan);
    n->not_before_us = t->now_us + NETWORK_DEBOUNCE_US + plan->running_n * KITH_MS / 100;
    plan->secret = n->key.secret;
    effects_add(t->out, &(struct effect){.kind = EFFECT_NETWORK, .network = *plan});
    keys_wipe(&plan->secret, sizeof(plan->secret));
    c->dirty = true;
}

static void derive_key(struct network *n)
{
    struct key32 secret;

    keys_mac(&secret, bytes_of(n->seed.b, sizeof(n->seed.b)), "kith wireguard", (struct bytes){0});
    keys_curve_pair_from_secret(&n->key, &secret);
    keys_wipe(&secret, sizeof(secret));
}

/* A live host with a broken tunnel may accept no direct connection either, which needs another remedy. */
static void recheck_broken_tunnels(struct network *n, const struct host_subnets *hosts,
                                   kith_time now_us)
{
    for (uint32_t k = 0; k < n->status.broken_paths_n; k++) {
        const struct broken_path *path = &n->status.broken_paths[k];

        for (uint32_t j = 0; path->fault == PATH_FAULT_TUNNEL && j < hosts->count; j++) {
            if (hosts->items[j].valid && hosts->items[j].row.block == path->block)
                tunnel_fallback_on_sign_of_life(&n->fallback, &hosts->items[j].node, now_us);
        }
    }
}

static void update_plan(struct network *n, struct network_planner *p, bool is_tunneled)
{
    struct context *c = p->context;
    struct network_plan plan = {
        .range = n->range,
        .port = n->port,
        .behind_nat = is_tunneled || !hostaddr_has(&c->host, bytes_str(c->host.advertised)),
    };

    if (is_tunneled && !ipv4_parse(&plan.inbound_address, bytes_str(c->host.bind)))
        plan.inbound_address = 0;
    if (key32_is_zero(&n->key.public_key))
        derive_key(n);
    n->active = true;
    plan.block = claim_block(n, c, p->turn, p->mem);
    struct host_subnets hosts = host_subnets_read(&c->catalog, p->turn->state, n->range, p->mem);
    struct private_services services =
        private_services_read(&c->catalog, p->turn, n->range, p->mem);

    recheck_broken_tunnels(n, &hosts, p->turn->now_us);
    private_services_record(&services, c, p->turn);
    p->hosts = &hosts;
    p->services = &services;
    if (plan.block)
        network_planner_fill(p, &plan);
    p->hosts = NULL;
    p->services = NULL;
    n->replan_at_us = p->replan_at_us;
    c->mesh_check_due = c->mesh_check_due || p->uses_mesh != n->uses_mesh;
    n->uses_mesh = p->uses_mesh;
    send_plan(n, c, p->turn, &plan);
}

/* The row changes last, so that a restarted daemon knows that there is something to remove. */
static void tear_down_network(struct network *n, struct context *c, struct turn *t)
{
    send_plan(n, c, t, &(struct network_plan){.range = n->range});
    n->uses_mesh = false;
    if (n->status.number != n->plan.number)
        return;
    put_row(n, c, t, (struct network_row){0});
    buf_reset(&n->problem);
    n->active = false;
}

kith_time network_reconcile(struct network *n, struct lost_hosts *lost_hosts,
                            const struct endpoint_set *endpoints, struct context *c, struct turn *t)
{
    if (!n->active && !n->needs_tunnel && !c->catalog.uses_networks)
        return KITH_NEVER;
    if (!n->dirty && t->now_us < n->replan_at_us)
        return n->replan_at_us;
    if (t->now_us < n->not_before_us)
        return n->not_before_us;
    struct arena mem = {0};

    n->dirty = false;
    n->replan_at_us = KITH_NEVER;
    bool is_tunneled = n->needs_tunnel && review_tunneled_hosts(n, c, t, &mem);

    if (refresh_networked_flags(&c->catalog) || n->needs_tunnel)
        update_plan(n,
                    &(struct network_planner){.context = c,
                                              .turn = t,
                                              .lost_hosts = lost_hosts,
                                              .endpoints = endpoints,
                                              .mem = &mem,
                                              .replan_at_us = KITH_NEVER},
                    is_tunneled);
    else if (n->active)
        tear_down_network(n, c, t);
    arena_deinit(&mem);
    return n->replan_at_us;
}
