#include "core/mesh/mesh.h"

#include "core/balance/balancer.h"
#include "core/mesh/canary_analysis.h"
#include "lib/base/ipaddr.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* ---- services ---- */

static struct mesh_service *find_in(const struct mesh_services *tree, struct bytes name)
{
    struct mesh_service key = {.name = name};

    return TREE_FIND(mesh_services, (struct mesh_services *)(uintptr_t)tree, &key);
}

struct mesh_service *mesh_find(const struct mesh *m, struct bytes name)
{
    return find_in(&m->services, name);
}

/* Also searches the excluded services. */
static struct mesh_service *find_any(const struct mesh *m, struct bytes name)
{
    struct mesh_service *s = mesh_find(m, name);

    return s ? s : find_in(&m->excluded, name);
}

static struct mesh_services *tree_of(struct mesh *m, const struct mesh_service *s)
{
    return s->refusal.len ? &m->excluded : &m->services;
}

static void remove_service(struct mesh *m, struct mesh_service *s)
{
    TREE_REMOVE(mesh_services, tree_of(m, s), s);
    arena_deinit(&s->mem);
    mem_free(s);
}

void mesh_deinit(struct mesh *m)
{
    struct mesh_service *s, *next;

    TREE_FOREACH_SAFE(s, mesh_services, &m->services, next)
    remove_service(m, s);
    TREE_FOREACH_SAFE(s, mesh_services, &m->excluded, next)
    remove_service(m, s);
    mesh_tls_deinit(&m->tls);
    mesh_relay_deinit(&m->relay);
    buf_deinit(&m->ingress.trusted);
    buf_deinit(&m->ingress.balancers);
    haproxy_https_deinit(&m->https);
}

/* ---- servers ---- */

static int compare_servers(const void *a, const void *b)
{
    const struct mesh_server *x = a, *y = b;

    return ulid_compare(&x->id, &y->id);
}

struct mesh_server *mesh_server(const struct mesh_service *s, const struct ulid *id)
{
    struct mesh_server key = {.id = *id};

    return s->servers_n ? bsearch(&key, s->servers, s->servers_n, sizeof(key), compare_servers)
                        : NULL;
}

void mesh_server_deleted(struct mesh_service *s, const struct ulid *id)
{
    struct mesh_server *server = mesh_server(s, id);

    if (server && server->applied == MESH_SERVER_DRAINING)
        server->applied = MESH_SERVER_ABSENT;
}

static bool has_tag(const struct bytes *tags, uint32_t n, struct bytes tag)
{
    uint32_t i = 0;

    while (i < n && !bytes_equal(tags[i], tag))
        i++;
    return i < n;
}

/* The 1-based index of the canary whose tag the endpoint has, or 0. */
static uint32_t canary_of(const struct mesh_spec *spec, const struct lookup_service *entry,
                          const struct lookup_endpoint *e)
{
    const struct bytes *tags = e->own_tags ? e->tags : entry->tags;
    uint32_t tags_n = e->own_tags ? e->tags_n : entry->tags_n;

    for (uint32_t i = 0; i < spec->traffic_n; i++) {
        if (has_tag(tags, tags_n, spec->traffic[i].tag))
            return i + 1;
    }
    return 0;
}

/* Moves the server to the backend of its port. Returns false if no route leads there. Certificates and the port map
 * go by the server's id, so each host derives the same one for that port. */
static bool assign_route_port(const struct mesh_service *s, struct mesh_server *server,
                              struct bytes port)
{
    uint64_t hash = balancer_hash(port.data, port.len);
    uint32_t index = 0;

    while (index < s->route_ports_n && !bytes_equal(s->route_ports[index], port))
        index++;
    if (index == s->route_ports_n)
        return false;
    server->canary = 1 + s->spec.traffic_n + index;
    for (size_t i = 0; i < sizeof(hash); i++)
        server->id.b[sizeof(server->id.b) - 1 - i] ^= (uint8_t)(hash >> 8 * i);
    return true;
}

/* During an update, each instance receives requests at the port of its own version. */
static struct version_port find_version_port(const struct lookup_mesh *settings,
                                             const struct lookup_endpoint *e)
{
    struct version_port ret = {0};

    for (uint32_t i = 0; i < settings->other_ports_n; i++) {
        if (ulid_equal(&settings->other_ports[i].version, &e->version))
            ret = settings->other_ports[i];
    }
    if (!ret.port_name.len)
        ret.port_name = settings->spec.port;
    return ret;
}

/* The endpoints that are healthy or in transition, in the order of their ids. Returns how many. */
static uint32_t list_endpoints(struct mesh_service *s, const struct lookup_mesh *settings,
                               const struct lookup_service *entry, struct mesh_server *list)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < entry->endpoints_n + entry->failing_n; i++) {
        bool healthy = i < entry->endpoints_n;
        const struct lookup_endpoint *e =
            healthy ? &entry->endpoints[i] : &entry->failing[i - entry->endpoints_n];

        if (!healthy && !e->in_transition)
            continue;
        /* HAProxy resolves no name for a server that is added at run time. */
        if (!e->port || ipaddr_scope(e->addr) == IPADDR_INVALID)
            continue;
        struct version_port own = find_version_port(settings, e);

        list[n++] = (struct mesh_server){
            .id = e->instance,
            .addr = arena_bytes(&s->mem, e->addr),
            .port = e->port,
            .tunneled = e->tunneled,
            .base_weight = e->weight,
            .canary = canary_of(&s->spec, entry, e),
            .wanted = healthy && !own.excluded,
            .in_transition = !healthy || own.excluded,
            .weight = MESH_WEIGHT,
        };
        if (!e->registration.len) {
            list[n - 1].node = e->node;
            list[n - 1].version = e->version;
        }
        if (own.port_name.len && !e->registration.len && e->port_name.len &&
            !bytes_equal(e->port_name, own.port_name) &&
            !assign_route_port(s, &list[n - 1], e->port_name))
            n--;
    }
    if (n)
        qsort(list, n, sizeof(*list), compare_servers);
    uint32_t kept = 0; /* remove duplicates */

    for (uint32_t i = 0; i < n; i++) {
        if (!kept || !ulid_equal(&list[kept - 1].id, &list[i].id))
            list[kept++] = list[i];
    }
    return kept;
}

/* Decides which servers are reached over TLS. Returns true if that changes for a server that HAProxy has. */
static bool update_tls_flags(const struct mesh *m, struct mesh_service *s)
{
    bool changed = false;

    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];
        const struct mesh_node *node = mesh_tls_find_node(&m->tls, &server->node);
        bool needs_tls = !server->tunneled && !ulid_is_zero(&server->node) &&
                         !ulid_equal(&server->node, &m->tls.authority.node);
        bool tls = m->tls.on && needs_tls && node && !node->inbound_closed;

        if (s->spec.require_tls && needs_tls) {
            bool healthy = server->wanted || server->lacks_tls;

            server->wanted = healthy && tls;
            server->lacks_tls = healthy && !tls;
        }
        changed = changed || (tls != server->tls && server->applied != MESH_SERVER_ABSENT);
        server->tls = tls;
    }
    return changed;
}

/* HAProxy has it as a server, or has its certificate and port. */
static bool is_known_to_haproxy(const struct mesh_server *server)
{
    return server->applied != MESH_SERVER_ABSENT || server->cert_renew_s;
}

/* Copies each server's state from the previous entry of the service. Servers that are no longer listed are kept as
 * unwanted while HAProxy knows them. */
static void inherit_server_state(struct mesh_service *s, const struct mesh_service *previous,
                                 uint32_t listed)
{
    s->servers_n = listed;
    for (uint32_t i = 0; i < previous->servers_n; i++) {
        const struct mesh_server *old = &previous->servers[i];
        struct mesh_server key = {.id = old->id}, *current = NULL;

        if (listed)
            current = bsearch(&key, s->servers, listed, sizeof(key), compare_servers);
        if (current) {
            current->haproxy_id = old->haproxy_id;
            current->applied_weight = old->applied_weight;
            current->applied_limit = old->applied_limit;
            current->applied = old->applied;
            current->failed = old->failed;
            current->old_workers_open = old->old_workers_open;
            current->cert_renew_s = old->cert_renew_s;
            current->recovered =
                old->recovered ||
                (!old->wanted && (old->applied != MESH_SERVER_ABSENT || old->failed));
        }
        if (current &&
            old->wanted) { /* otherwise reset the statistics: it is usually a new process */
            current->weight = old->weight;
            current->limit = old->limit;
            current->latency = old->latency;
            current->ejection = old->ejection;
            current->baseline_us = old->baseline_us;
            current->in_flight_milli = old->in_flight_milli;
            current->limit_used_ms = old->limit_used_ms;
            current->error_ppm = old->error_ppm;
        }
        if (current || !is_known_to_haproxy(old))
            continue;
        struct mesh_server *departed = &s->servers[s->servers_n++];

        *departed = *old;
        departed->addr = arena_bytes(&s->mem, old->addr);
        departed->wanted = departed->lacks_tls = departed->in_transition = false;
    }
    if (s->servers_n > listed)
        qsort(s->servers, s->servers_n, sizeof(*s->servers), compare_servers);
}

/* A backend with only ejected servers would respond with 503 until the next steering_update(). */
static void readmit_last_servers(struct mesh_service *s)
{
    bool has_weight[1 + MESH_SPEC_TRAFFIC_MAX_ITEMS + MESH_SPEC_ROUTES_MAX_ITEMS] = {0};

    for (uint32_t i = 0; i < s->servers_n; i++) {
        if (s->servers[i].wanted && s->servers[i].weight)
            has_weight[s->servers[i].canary] = true;
    }
    for (uint32_t i = 0; i < s->servers_n; i++) {
        if (s->servers[i].wanted && s->servers[i].base_weight && !has_weight[s->servers[i].canary])
            s->servers[i].weight = MESH_WEIGHT;
    }
}

struct numbering {
    struct mesh_server *server;
    bool fixed; /* HAProxy may know it by this number */
};

static int compare_haproxy_ids(const void *a, const void *b)
{
    const struct numbering *x = a, *y = b;

    if (x->server->haproxy_id != y->server->haproxy_id)
        return x->server->haproxy_id < y->server->haproxy_id ? -1 : 1;
    if (x->fixed != y->fixed)
        return x->fixed ? -1 : 1;
    return compare_servers(x->server, y->server);
}

/* A server's HAProxy id is a hash of its ULID, so that all hosts have the same ring for `balance: hash`. HAProxy
 * refuses duplicate ids, so on a collision a new server takes the next free id. */
static void assign_haproxy_ids(struct mesh_service *s)
{
    struct numbering *all = mem_alloc((s->servers_n + 1) * sizeof(*all));
    bool changed = false;

    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];

        all[i] = (struct numbering){server, server->haproxy_id != 0};
        if (!server->haproxy_id)
            server->haproxy_id =
                (uint32_t)(balancer_hash(server->id.b, sizeof(server->id.b)) % INT32_MAX) + 1;
        changed = changed || !all[i].fixed;
    }
    while (changed) {
        changed = false;
        qsort(all, s->servers_n, sizeof(*all), compare_haproxy_ids);
        for (uint32_t i = s->servers_n - 1; i > 0; i--) {
            if (all[i].server->haproxy_id != all[i - 1].server->haproxy_id)
                continue;
            all[i].server->haproxy_id = all[i].server->haproxy_id % INT32_MAX + 1;
            changed = true;
        }
    }
    mem_free(all);
}

static bool same_server_targets(const struct mesh_service *a, const struct mesh_service *b)
{
    for (uint32_t i = 0; i < a->servers_n; i++) {
        const struct mesh_server *current = &a->servers[i], *old = mesh_server(b, &current->id);

        if ((current->wanted || current->in_transition) && old && is_known_to_haproxy(old) &&
            (old->port != current->port || old->canary != current->canary ||
             old->tls != current->tls || !bytes_equal(old->addr, current->addr)))
            return false;
    }
    return true;
}

/* ---- applying updates from the registry ---- */

static bool same_spec(const struct mesh_spec *a, const struct mesh_spec *b)
{
    struct buf one = {0}, other = {0};

    mesh_spec_encode(&one, a);
    mesh_spec_encode(&other, b);
    bool same = bytes_equal(buf_bytes(&one), buf_bytes(&other));

    buf_deinit(&one);
    buf_deinit(&other);
    return same;
}

static bool same_traffic(const struct mesh_spec *a, const struct mesh_spec *b)
{
    bool same = a->traffic_n == b->traffic_n;

    for (uint32_t i = 0; same && i < a->traffic_n; i++)
        same = a->traffic[i].ppm == b->traffic[i].ppm &&
               bytes_equal(a->traffic[i].tag, b->traffic[i].tag);
    return same;
}

static void copy_spec(struct mesh_service *s, const struct mesh_spec *spec)
{
    struct buf text = {0};
    struct wire_error err;

    mesh_spec_encode(&text, spec);
    (void)mesh_spec_decode(&s->spec, arena_bytes(&s->mem, buf_bytes(&text)), &s->mem, &err);
    buf_deinit(&text);
}

static void copy_routes(struct mesh_service *s, const struct lookup_mesh *settings)
{
    struct buf all = {0};

    s->port_number = settings->port_number;
    s->passwords = arena_array(&s->mem, s->spec.routes_n, sizeof(*s->passwords));
    s->route_ports = arena_array(&s->mem, s->spec.routes_n, sizeof(*s->route_ports));
    for (uint32_t i = 0; i < s->spec.routes_n; i++) {
        struct bytes port = s->spec.routes[i].port;

        if (i < settings->passwords_n)
            s->passwords[i] = arena_bytes(&s->mem, settings->passwords[i]);
        if (port.len && !bytes_equal(port, s->spec.port) &&
            !has_tag(s->route_ports, s->route_ports_n, port))
            s->route_ports[s->route_ports_n++] = port;
        route_spec_encode(&all, &s->spec.routes[i]);
        buf_append(&all, s->passwords[i].data, s->passwords[i].len);
    }
    s->routes_stamp = all.len ? balancer_hash(all.data, all.len) : 0;
    buf_deinit(&all);
}

static void copy_callers(struct mesh_service *s, const struct lookup_mesh *settings)
{
    s->callers = arena_array(&s->mem, settings->callers_n, sizeof(*s->callers));
    s->callers_n = settings->callers_n;
    for (uint32_t i = 0; i < settings->callers_n; i++)
        s->callers[i] = (struct pair){arena_bytes(&s->mem, settings->callers[i].key),
                                      arena_bytes(&s->mem, settings->callers[i].value)};
}

/* A canary that any host has withdrawn is withdrawn here too. */
static void merge_withdrawals(struct mesh_service *s, const struct lookup_mesh *settings)
{
    struct mesh_service_stats *stats = &s->stats;
    size_t len =
        settings->why.len < sizeof(stats->why) ? settings->why.len : sizeof(stats->why) - 1;

    stats->withdrawn |= settings->withdrawn;
    if (!settings->withdrawn || stats->why[0] || !len)
        return;
    memcpy(stats->why, settings->why.data, len);
    stats->why[len] = '\0';
}

static bool same_callers(const struct mesh_service *a, const struct mesh_service *b)
{
    uint32_t i = 0;

    while (i < a->callers_n && i < b->callers_n &&
           bytes_equal(a->callers[i].key, b->callers[i].key) &&
           bytes_equal(a->callers[i].value, b->callers[i].value))
        i++;
    return a->callers_n == b->callers_n && i == a->callers_n;
}

static void keep_concurrency(struct mesh_service *s, const struct mesh_service *old,
                             uint32_t per_instance)
{
    s->per_instance = per_instance;
    if (!per_instance)
        return;
    s->concurrency = arena_alloc(&s->mem, sizeof(*s->concurrency));
    if (old->per_instance == per_instance)
        *s->concurrency = *old->concurrency;
}

static void copy_access_log(struct mesh_service *s, const struct mesh_service *old,
                            const struct lookup_mesh *settings)
{
    struct buf encoded = {0};

    if (ulid_is_zero(&settings->access_log))
        return;
    run_source_encode(&encoded, &settings->log_source);
    s->access_log = settings->access_log;
    s->log_source = arena_bytes(&s->mem, buf_bytes(&encoded));
    s->log_started = old->log_started;
    buf_deinit(&encoded);
}

/* Whether the servers that HAProxy uses, and those that it should use, have several versions. */
static bool has_mixed_versions(const struct mesh_service *s)
{
    const struct ulid *version = NULL;

    for (uint32_t i = 0; i < s->servers_n; i++) {
        const struct mesh_server *server = &s->servers[i];

        if (ulid_is_zero(&server->version) ||
            (!server->wanted && server->applied != MESH_SERVER_READY))
            continue;
        if (version && !ulid_equal(version, &server->version))
            return true;
        version = &server->version;
    }
    return false;
}

bool mesh_awaits_any_switch(struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &m->services) {
        if (mesh_awaits_switch(s))
            return true;
    }
    return false;
}

static void update_service(struct mesh *m, const struct lookup_service *entry,
                           const struct lookup_mesh *settings)
{
    struct mesh_service *previous = find_any(m, entry->name), none = {0};
    struct mesh_service *s = mem_alloc(sizeof(*s));

    s->name = arena_bytes(&s->mem, entry->name);
    s->address = arena_bytes(&s->mem, settings->address);
    s->relay_sni = arena_bytes(&s->mem, settings->relay);
    copy_spec(s, &settings->spec);
    copy_routes(s, settings);
    copy_callers(s, settings);
    const struct mesh_service *old = previous ? previous : &none;

    s->servers = arena_array(&s->mem, entry->endpoints_n + entry->failing_n + old->servers_n,
                             sizeof(*s->servers));
    inherit_server_state(s, old, list_endpoints(s, settings, entry, s->servers));
    (void)update_tls_flags(m, s);
    readmit_last_servers(s);
    assign_haproxy_ids(s);
    s->enforces_allow = old->enforces_allow;
    s->scales_to_zero = settings->scales_to_zero;
    bool same = same_spec(&s->spec, &old->spec) && same_callers(s, old) &&
                s->routes_stamp == old->routes_stamp && s->port_number == old->port_number &&
                s->scales_to_zero == old->scales_to_zero && bytes_equal(s->address, old->address) &&
                bytes_equal(s->relay_sni, old->relay_sni);

    if (same && old->refusal.len)
        s->refusal = arena_bytes(&s->mem, old->refusal);
    s->configured = old->configured && same && same_server_targets(s, old);
    s->loaded = old->loaded && s->configured;
    s->switched = mesh_awaits_switch(old) || (previous && !same && has_mixed_versions(s));
    keep_concurrency(s, old, settings->concurrency);
    copy_access_log(s, old, settings);
    s->stats = old->stats;
    s->stats.active = true;
    rollouts_set_version(&s->stats.rollout, &settings->version);
    /* A changed `traffic:` restarts the canary analysis. */
    if (!same_traffic(&s->spec, &old->spec)) {
        memset(s->stats.arms, 0, sizeof(s->stats.arms));
        s->stats.withdrawn = 0;
        s->stats.why[0] = '\0';
    }
    merge_withdrawals(s, settings);
    s->seen = true;
    m->needs_reload = m->needs_reload || (!s->configured && !s->refusal.len);
    if (previous)
        remove_service(m, previous);
    TREE_INSERT(mesh_services, tree_of(m, s), s);
}

/* After a full snapshot, removes the services that it did not include. */
static void drop_unseen(struct mesh *m, struct mesh_services *tree)
{
    struct mesh_service *s, *next;

    TREE_FOREACH_SAFE(s, mesh_services, tree, next)
    {
        if (s->seen)
            continue;
        remove_service(m, s);
        m->needs_reload = true;
    }
}

/* A full snapshot begins with e->full_begin and ends with e->full_end. `gateways` are gateways to another cluster,
 * which replace the service's endpoints. */
void mesh_apply_lookup(struct mesh *m, const struct effect_lookup *e)
{
    struct mesh_service *s;
    uint32_t next = 0; /* e->mesh has the same order as e->services */

    if (e->full_begin) {
        TREE_FOREACH (s, mesh_services, &m->services)
            s->seen = false;
        TREE_FOREACH (s, mesh_services, &m->excluded)
            s->seen = false;
    }
    for (uint32_t i = 0; i < e->services_n; i++) {
        const struct lookup_mesh *settings = next < e->mesh_n ? &e->mesh[next] : NULL;
        struct lookup_service entry = e->services[i];
        struct arena mem = {0};
        bool in_mesh = settings && bytes_equal(settings->service, entry.name);

        entry.name = mesh_relay_escape_name(entry.name, &mem);
        if (in_mesh && (settings->relay.len || settings->gateways_n)) {
            entry.endpoints = settings->gateways;
            entry.endpoints_n = settings->gateways_n;
        }
        next += in_mesh;
        if (in_mesh) {
            update_service(m, &entry, settings);
        } else if ((s = find_any(m, entry.name)) != NULL) {
            remove_service(m, s);
            m->needs_reload = true;
        }
        arena_deinit(&mem);
    }
    if (e->full_end) {
        drop_unseen(m, &m->services);
        drop_unseen(m, &m->excluded);
    }
}

void mesh_apply_trust(struct mesh *m, const struct effect_mesh_trust *e)
{
    struct mesh_service *s;

    m->needs_reload = mesh_tls_update(&m->tls, e) || m->needs_reload;
    TREE_FOREACH (s, mesh_services, &m->excluded)
        (void)update_tls_flags(m, s);
    TREE_FOREACH (s, mesh_services, &m->services) {
        if (!update_tls_flags(m, s))
            continue;
        s->configured = false;
        m->needs_reload = true;
    }
}
