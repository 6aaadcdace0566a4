#ifndef KITH_TEST_SHOP_H
#define KITH_TEST_SHOP_H
/* A stack for the tests of releases: a database, a migration, a site that awaits it, and a worker that does not. */
#include "core/control/endpoints/discovery_mesh.h"
#include "core/control/stacks/release_rows.h"
#include "lib/base/name_syntax.h"

#include "../commands/command_helpers.h"

#define SOON           (30 * KITH_SEC)
#define SHOP_PORT_BASE 1000u

struct shop {
    unsigned db, migration, web, worker, cache; /* versions; 0: the file lacks that service */
    unsigned extra_sites, extra_workers;
    unsigned snapshots; /* of db, with `copies` */
    uint64_t web_memory;
    bool renamed;     /* web is called site */
    bool renamed_db;  /* db is called store */
    bool uploads;     /* web writes to a volume */
    bool crashes;     /* web does */
    bool pauses;      /* a failure of web reverts nothing */
    bool unplaceable; /* cache fits nowhere */
    bool copies;      /* of db, on which the migration then depends */
    bool published;   /* web has a port */
    bool backup;      /* of web */
    bool routed;      /* web has a route */
    bool versioned;   /* its route and the target of its port show its version */
};

static inline struct service_spec shop_spec(struct world *w, const char *name, unsigned version,
                                            bool crashes)
{
    static const uint32_t backoff_ms[] = {100, 1000, 3000};
    struct service_spec spec = world_spec(name, 1, NULL);
    struct pair *env = arena_array(&w->kept, 2, sizeof(*env));

    env[0] = (struct pair){bytes_str("MODE"), bytes_str(crashes ? "crash" : "good")};
    env[1] = (struct pair){bytes_str("VERSION"), bytes_str(arena_printf(&w->kept, "%u", version))};
    spec.restart = (struct restart_policy){.backoff_ms = backoff_ms, .backoff_ms_n = 3};
    spec.env = env;
    spec.env_n = 2;
    spec.check.interval_ms = 3000;
    spec.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str(name)};
    spec.name = stack_full_name(&w->kept, spec.stack.name, spec.stack.service);
    spec.container.image = bytes_str("app");
    spec.network.mode = NETWORK_MODE_PRIVATE;
    return spec;
}

static inline void shop_mount(struct world *w, struct service_spec *spec, const char *volume)
{
    struct mount_spec *m = arena_alloc(&w->kept, sizeof(*m));

    *m = (struct mount_spec){
        .kind = MOUNT_KIND_VOLUME, .target = bytes_str("/srv"), .volume = bytes_str(volume)};
    spec->container.mounts = m;
    spec->container.mounts_n = 1;
}

/* Leaves the response in w->reply. */
static inline void shop_send(struct world *w, unsigned node, struct shop shop)
{
    struct start_dependency after = {bytes_str("shop-migrate"), START_CONDITION_COMPLETED, false};
    struct backup_spec backup = {.destination = bytes_str("/backups"),
                                 .interval_ms = 86400000,
                                 .password = bytes_str("backup")};
    struct service_spec specs[5] = {
        shop_spec(w, shop.renamed ? "site" : "web", shop.web, shop.crashes)};
    struct start_dependency on_db = {bytes_str("shop-db"), START_CONDITION_HEALTHY, false};
    struct copies_spec copies = {
        .count = 1, .interval_ms = 10000, .max_loss_ms = 60000, .snapshots = shop.snapshots};
    struct published_port port = {.port = 8080, .container_port = 80};
    struct route_spec route = {.names = &(struct ingress_name){.host = bytes_str("shop.example")},
                               .names_n = 1,
                               .compress = true};
    struct bundle bundles[5] = {0};
    uint32_t n = 1;

    specs[0].count += shop.extra_sites;
    specs[0].resources.memory_bytes = shop.web_memory;
    specs[0].depends_on = &after;
    specs[0].depends_on_n = shop.migration != 0;
    specs[0].rollback_ms = shop.pauses ? UINT32_MAX : 20000;
    specs[0].backup = shop.backup ? &backup : NULL;
    specs[0].network.publish = &port;
    specs[0].network.publish_n = shop.published;
    if (shop.versioned) {
        port.container_port = (uint16_t)(SHOP_PORT_BASE + shop.web);
        route.rate_limit.requests = shop.web;
    }
    if (shop.routed)
        specs[0].mesh = (struct mesh_spec){
            .kind = MESH_KIND_HTTP, .port = specs[0].ports->name, .routes = &route, .routes_n = 1};
    if (shop.uploads)
        shop_mount(w, &specs[0], "shop_uploads");
    if (shop.migration) {
        specs[n] = shop_spec(w, "migrate", shop.migration, false);
        specs[n].depends_on = &on_db;
        specs[n].depends_on_n = shop.copies;
        specs[n].rollback_ms = UINT32_MAX;
        specs[n++].on_exit = ON_EXIT_NEVER;
    }
    if (shop.worker) {
        specs[n] = shop_spec(w, "worker", shop.worker, false);
        specs[n++].count += shop.extra_workers;
    }
    if (shop.db) {
        specs[n] = shop_spec(w, shop.renamed_db ? "store" : "db", shop.db, false);
        specs[n].container.image = bytes_str(arena_printf(&w->kept, "postgres:%u", shop.db));
        specs[n].copies = shop.copies ? &copies : NULL;
        shop_mount(w, &specs[n++], "shop_orders");
    }
    if (shop.cache) {
        specs[n] = shop_spec(w, "cache", shop.cache, false);
        specs[n++].resources.memory_bytes = shop.unplaceable ? UINT64_C(1) << 45 : 0;
    }
    struct deployment deployment = {
        .stack = bytes_str("shop"), .remove_orphans = true, .bundles = bundles, .bundles_n = n};

    ask(w, node, WIRE_APPLY,
        &(struct apply){.specs = specs, .specs_n = n, .deployment = &deployment});
}

static inline bool runs(struct world *w, const char *service, unsigned version)
{
    char env[32];

    snprintf(env, sizeof(env), "VERSION=%u;", version);
    return world_with(w, service, env) > 0;
}

/* What that host gives its proxy for the service, in `mem`. */
static inline struct lookup_mesh routes_at(struct node *n, const char *service, struct arena *mem)
{
    struct effect_lookup e = {.services = &(struct lookup_service){.name = bytes_str(service)},
                              .services_n = 1};
    struct turn t = {.state = n->state};

    discovery_mesh_fill(&n->control->endpoints, &n->control->context, &t, &e, mem);
    return e.mesh_n ? e.mesh[0] : (struct lookup_mesh){0};
}

static inline bool gets_requests(const struct lookup_mesh *m, const struct instance *i)
{
    for (uint32_t k = 0; k < m->other_ports_n; k++) {
        if (m->other_ports[k].excluded && ulid_equal(&m->other_ports[k].version, instance_spec(i)))
            return false;
    }
    return true;
}

static inline void end_processes(struct world *w, const char *service, int status)
{
    for (struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        for (struct process *p = n->processes; p; p = p->next) {
            if (p->running && strcmp(p->service, service) == 0)
                shell_exit(n, p, status);
        }
    }
}

static inline void run_migration(struct world *w, unsigned version, int status)
{
    world_until(w, runs(w, "shop-migrate", version), SOON);
    world_pass(w, 10 * KITH_SEC);
    end_processes(w, "shop-migrate", status);
    world_pass(w, SOON);
}

static inline struct ulid shop_deploy(struct world *w, struct shop shop)
{
    shop_send(w, 0, shop);
    return accepted(w, "");
}

/* Deploys, and lets the migration succeed. */
static inline struct ulid shop_release(struct world *w, struct shop shop)
{
    struct ulid id = shop_deploy(w, shop);

    if (shop.migration)
        run_migration(w, shop.migration, 0);
    world_pass(w, 2 * SOON);
    return id;
}

static inline void heal_partition(struct world *w)
{
    for (unsigned a = 0; a < w->nodes_n; a++)
        memset(w->nodes[a].cut_from, 0, sizeof(w->nodes[a].cut_from));
    for (unsigned a = 0; a < w->nodes_n; a++)
        world_heal(w, a, a);
    world_pass(w, 10 * LATENCY);
    for (unsigned a = 0; a < w->nodes_n; a++)
        world_revive(w, a);
    world_pass(w, 10 * LATENCY);
}

#endif
