#include "core/mesh/mesh.h"

#include "core/balance/draw.h"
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

static void drop(struct mesh *m, struct mesh_service *s)
{
    TREE_REMOVE(mesh_services, tree_of(m, s), s);
    arena_deinit(&s->mem);
    mem_free(s);
}

void mesh_deinit(struct mesh *m)
{
    struct mesh_service *s, *next;

    TREE_FOREACH_SAFE(s, mesh_services, &m->services, next)
    drop(m, s);
    TREE_FOREACH_SAFE(s, mesh_services, &m->excluded, next)
    drop(m, s);
    mesh_tls_deinit(&m->tls);
    mesh_relay_deinit(&m->relay);
    buf_deinit(&m->ingress.trusted);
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

void mesh_left(struct mesh_service *s, const struct ulid *id)
{
    struct mesh_server *server = mesh_server(s, id);

    if (server && server->told == MESH_TOLD_LEAVES)
        server->told = MESH_TOLD_NOTHING;
}

static bool has_tag(const struct bytes *tags, uint32_t n, struct bytes tag)
{
    uint32_t i = 0;

    while (i < n && !bytes_equal(tags[i], tag))
        i++;
    return i < n;
}

/* The 1-based index of the canary whose tag the endpoint has, or 0. */
static uint32_t trial_of(const struct mesh_spec *spec, const struct lookup_service *about,
                         const struct lookup_endpoint *e)
{
    const struct bytes *tags = e->own_tags ? e->tags : about->tags;
    uint32_t tags_n = e->own_tags ? e->tags_n : about->tags_n;

    for (uint32_t i = 0; i < spec->traffic_n; i++) {
        if (has_tag(tags, tags_n, spec->traffic[i].tag))
            return i + 1;
    }
    return 0;
}

/* The endpoints that are healthy or in transition, in the order of their ids. Returns how many. */
static uint32_t list_endpoints(struct mesh_service *s, const struct lookup_service *about,
                               struct mesh_server *list)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < about->endpoints_n + about->failing_n; i++) {
        bool healthy = i < about->endpoints_n;
        const struct lookup_endpoint *e =
            healthy ? &about->endpoints[i] : &about->failing[i - about->endpoints_n];

        if (!healthy && !e->in_transition)
            continue;
        /* HAProxy resolves no name for a server that is added at run time. */
        if (!e->port || ipaddr_scope(e->addr) == IPADDR_INVALID ||
            (s->spec.port.len && !e->registration.len && e->port_name.len &&
             !bytes_equal(e->port_name, s->spec.port)))
            continue;
        list[n++] = (struct mesh_server){
            .id = e->instance,
            .addr = arena_bytes(&s->mem, e->addr),
            .port = e->port,
            .tunneled = e->tunneled,
            .share = e->weight,
            .trial = trial_of(&s->spec, about, e),
            .wanted = healthy,
            .in_transition = !healthy,
            .weight = MESH_WEIGHT,
        };
        if (!e->registration.len) {
            list[n - 1].node = e->node;
            list[n - 1].version = e->version;
        }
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
static bool find_tls(const struct mesh *m, struct mesh_service *s)
{
    bool other = false;

    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];
        const struct mesh_node *node = mesh_tls_node(&m->tls, &server->node);
        bool tls = m->tls.on && !server->tunneled &&
                   !ulid_equal(&server->node, &m->tls.authority.node) && node && !node->shut;

        other = other || (tls != server->tls && server->told != MESH_TOLD_NOTHING);
        server->tls = tls;
    }
    return other;
}

/* HAProxy has it as a server, or has its certificate and port. */
static bool is_known_to_haproxy(const struct mesh_server *server)
{
    return server->told != MESH_TOLD_NOTHING || server->shown_until_s;
}

/* Copies each server's state from the previous entry of the service. Servers that are no longer listed are kept as
 * unwanted while HAProxy knows them. */
static void carry_over(struct mesh_service *s, const struct mesh_service *former, uint32_t listed)
{
    s->servers_n = listed;
    for (uint32_t i = 0; i < former->servers_n; i++) {
        const struct mesh_server *old = &former->servers[i];
        struct mesh_server key = {.id = old->id}, *now = NULL;

        if (listed)
            now = bsearch(&key, s->servers, listed, sizeof(key), compare_servers);
        if (now) {
            now->number = old->number;
            now->told_weight = old->told_weight;
            now->told_limit = old->told_limit;
            now->told = old->told;
            now->failed = old->failed;
            now->open_before = old->open_before;
            now->shown_until_s = old->shown_until_s;
            now->back =
                old->back || (!old->wanted && (old->told != MESH_TOLD_NOTHING || old->failed));
        }
        if (now && old->wanted) { /* otherwise reset the statistics: it is usually a new process */
            now->weight = old->weight;
            now->limit = old->limit;
            now->pace = old->pace;
            now->standing = old->standing;
            now->best_us = old->best_us;
            now->in_hand_milli = old->in_hand_milli;
            now->needed_ms = old->needed_ms;
            now->bad_ppm = old->bad_ppm;
        }
        if (now || !is_known_to_haproxy(old))
            continue;
        struct mesh_server *left = &s->servers[s->servers_n++];

        *left = *old;
        left->addr = arena_bytes(&s->mem, old->addr);
        left->wanted = left->in_transition = false;
    }
    if (s->servers_n > listed)
        qsort(s->servers, s->servers_n, sizeof(*s->servers), compare_servers);
}

/* A backend with only ejected servers would respond with 503 until the next steering_update(). */
static void readmit_last_servers(struct mesh_service *s)
{
    bool has_weight[1 + MESH_SPEC_TRAFFIC_MAX_ITEMS] = {0};

    for (uint32_t i = 0; i < s->servers_n; i++) {
        if (s->servers[i].wanted && s->servers[i].weight)
            has_weight[s->servers[i].trial] = true;
    }
    for (uint32_t i = 0; i < s->servers_n; i++) {
        if (s->servers[i].wanted && s->servers[i].share && !has_weight[s->servers[i].trial])
            s->servers[i].weight = MESH_WEIGHT;
    }
}

struct numbering {
    struct mesh_server *server;
    bool fixed; /* HAProxy may know it by this number */
};

static int compare_numbers(const void *a, const void *b)
{
    const struct numbering *x = a, *y = b;

    if (x->server->number != y->server->number)
        return x->server->number < y->server->number ? -1 : 1;
    if (x->fixed != y->fixed)
        return x->fixed ? -1 : 1;
    return compare_servers(x->server, y->server);
}

/* A number is a hash of the id, so that all hosts have the same ring for `balance: hash`. HAProxy refuses two servers
 * with one number, so a new server takes the next free one. */
static void number_servers(struct mesh_service *s)
{
    struct numbering *all = mem_alloc((s->servers_n + 1) * sizeof(*all));
    bool changed = false;

    for (uint32_t i = 0; i < s->servers_n; i++) {
        struct mesh_server *server = &s->servers[i];

        all[i] = (struct numbering){server, server->number != 0};
        if (!server->number)
            server->number =
                (uint32_t)(draw_hash(server->id.b, sizeof(server->id.b)) % INT32_MAX) + 1;
        changed = changed || !all[i].fixed;
    }
    while (changed) {
        changed = false;
        qsort(all, s->servers_n, sizeof(*all), compare_numbers);
        for (uint32_t i = s->servers_n - 1; i > 0; i--) {
            if (all[i].server->number != all[i - 1].server->number)
                continue;
            all[i].server->number = all[i].server->number % INT32_MAX + 1;
            changed = true;
        }
    }
    mem_free(all);
}

static bool same_place(const struct mesh_service *a, const struct mesh_service *b)
{
    for (uint32_t i = 0; i < a->servers_n; i++) {
        const struct mesh_server *now = &a->servers[i], *old = mesh_server(b, &now->id);

        if ((now->wanted || now->in_transition) && old && is_known_to_haproxy(old) &&
            (old->port != now->port || old->trial != now->trial || old->tls != now->tls ||
             !bytes_equal(old->addr, now->addr)))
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

static void copy_callers(struct mesh_service *s, const struct lookup_mesh *how)
{
    s->callers = arena_array(&s->mem, how->callers_n, sizeof(*s->callers));
    s->callers_n = how->callers_n;
    for (uint32_t i = 0; i < how->callers_n; i++)
        s->callers[i] = (struct pair){arena_bytes(&s->mem, how->callers[i].key),
                                      arena_bytes(&s->mem, how->callers[i].value)};
}

/* A canary that any host has withdrawn is withdrawn here too. */
static void take_verdict(struct mesh_service *s, const struct lookup_mesh *how)
{
    struct mesh_numbers *n = &s->numbers;
    size_t len = how->why.len < sizeof(n->why) ? how->why.len : sizeof(n->why) - 1;

    n->withdrawn |= how->withdrawn;
    if (!how->withdrawn || n->why[0] || !len)
        return;
    memcpy(n->why, how->why.data, len);
    n->why[len] = '\0';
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
                             uint32_t at_once)
{
    s->at_once = at_once;
    if (!at_once)
        return;
    s->concurrency = arena_alloc(&s->mem, sizeof(*s->concurrency));
    if (old->at_once == at_once)
        *s->concurrency = *old->concurrency;
}

static void take_service(struct mesh *m, const struct lookup_service *about,
                         const struct lookup_mesh *how)
{
    struct mesh_service *former = find_any(m, about->name), none = {0};
    struct mesh_service *s = mem_alloc(sizeof(*s));

    s->name = arena_bytes(&s->mem, about->name);
    s->address = arena_bytes(&s->mem, how->address);
    s->relay = arena_bytes(&s->mem, how->relay);
    copy_spec(s, &how->spec);
    copy_callers(s, how);
    const struct mesh_service *old = former ? former : &none;

    s->servers = arena_array(&s->mem, about->endpoints_n + about->failing_n + old->servers_n,
                             sizeof(*s->servers));
    carry_over(s, old, list_endpoints(s, about, s->servers));
    readmit_last_servers(s);
    number_servers(s);
    (void)find_tls(m, s);
    s->held = how->held;
    bool same = same_spec(&s->spec, &old->spec) && same_callers(s, old) && s->held == old->held &&
                bytes_equal(s->address, old->address) && bytes_equal(s->relay, old->relay);

    if (same && old->refusal.len)
        s->refusal = arena_bytes(&s->mem, old->refusal);
    s->configured = old->configured && same && same_place(s, old);
    s->answers = old->answers && s->configured;
    keep_concurrency(s, old, how->at_once);
    s->numbers = old->numbers;
    s->numbers.active = true;
    rollouts_take(&s->numbers.rollout, &how->version);
    /* A changed `traffic:` restarts the canary analysis. */
    if (!same_traffic(&s->spec, &old->spec)) {
        memset(s->numbers.arms, 0, sizeof(s->numbers.arms));
        s->numbers.withdrawn = 0;
        s->numbers.why[0] = '\0';
    }
    take_verdict(s, how);
    s->seen = true;
    m->renewed = m->renewed || (!s->configured && !s->refusal.len);
    if (former)
        drop(m, former);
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
        drop(m, s);
        m->renewed = true;
    }
}

void mesh_take(struct mesh *m, const struct effect_lookup *e)
{
    struct mesh_service *s;
    uint32_t next = 0; /* e->mesh has the same order as e->services */

    if (e->anew) {
        TREE_FOREACH (s, mesh_services, &m->services)
            s->seen = false;
        TREE_FOREACH (s, mesh_services, &m->excluded)
            s->seen = false;
    }
    for (uint32_t i = 0; i < e->services_n; i++) {
        const struct lookup_mesh *how = next < e->mesh_n ? &e->mesh[next] : NULL;
        struct lookup_service about = e->services[i];
        struct arena mem = {0};
        bool is_in = how && bytes_equal(how->service, about.name);

        about.name = mesh_relay_service(about.name, &mem);
        if (is_in && (how->relay.len || how->gates_n)) {
            about.endpoints = how->gates;
            about.endpoints_n = how->gates_n;
        }
        next += is_in;
        if (is_in) {
            take_service(m, &about, how);
        } else if ((s = find_any(m, about.name)) != NULL) {
            drop(m, s);
            m->renewed = true;
        }
        arena_deinit(&mem);
    }
    if (e->whole) {
        drop_unseen(m, &m->services);
        drop_unseen(m, &m->excluded);
    }
}

void mesh_trust(struct mesh *m, const struct effect_mesh_trust *e)
{
    struct mesh_service *s;

    m->renewed = mesh_tls_take(&m->tls, e) || m->renewed;
    TREE_FOREACH (s, mesh_services, &m->excluded)
        (void)find_tls(m, s);
    TREE_FOREACH (s, mesh_services, &m->services) {
        if (!find_tls(m, s))
            continue;
        s->configured = false;
        m->renewed = true;
    }
}
