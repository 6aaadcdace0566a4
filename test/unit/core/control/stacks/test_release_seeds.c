/*
 * Random deploys, rollbacks and faults on two to four simulated hosts, judged by the processes that run. KITH_SEED
 * gives the first seed, and KITH_SEEDS their number. With -DKITH_PLANT, each invariant has to catch its fault.
 */
#include "lib/base/plant.h"

#include "core/wire/gen/secret.h"
#include "shop.h"

#include <stdlib.h>

#define SEEDS       6
#define PLANT_SEEDS 400
#define STEPS       14
#define VERSIONS    (STEPS + 3)

enum invariant {
    ONE_MIGRATION,
    MIGRATION_FIRST,
    SITE_RECOVERS,
    ONE_RELEASE,
    ONE_WRITER,
    BACKUP_STAYS,
    ROLLBACK_POSSIBLE,
    RELEASE_ENDS,
    VISITORS_UNAFFECTED,
    INVARIANTS
};

static const char *const invariant_texts[INVARIANTS] = {
    "migrations never overlap, and none succeeds twice for one deploy",
    "no version starts before its migration has succeeded",
    "an unfinished or failed release does not keep the site from restarting",
    "after the faults, the live release runs",
    "a service and its renamed successor never write together",
    "an automatic rollback keeps the backups",
    "the last successful releases can be rolled back to",
    "every release ends without a client",
    "visitors reach a healthy site, and only with the route and port of its own version",
};

struct story {
    struct world *w;
    struct rng rng;
    struct shop file;
    unsigned newest;              /* the last version number that was used */
    unsigned web_of[VERSIONS];    /* by version of the migration */
    unsigned successes[VERSIONS]; /* likewise */
    bool may_start[VERSIONS];     /* by version of web */
    bool partitioned, was_partitioned, renames_in_partitions;
    unsigned broken; /* a bit for each invariant */
};

static unsigned draw(struct story *s, unsigned below)
{
    return (unsigned)rng_below(&s->rng, below);
}

static void expect(struct story *s, enum invariant which, bool holds)
{
    if (!holds && !(s->broken & 1u << which))
        world_say(s->w, "BROKEN: %s", invariant_texts[which]);
    s->broken |= (unsigned)!holds << which;
}

static unsigned version_in(const char *env)
{
    return (unsigned)strtoul(strstr(env, "VERSION=") + strlen("VERSION="), NULL, 10);
}

/* The migration needs no database, so both halves of two hosts may run it. */
static bool is_lock_waived(const struct story *s)
{
    return s->w->nodes_n == 2 && s->was_partitioned;
}

static void check_processes(struct story *s)
{
    unsigned migrations = 0, writers = 0;

    for (const struct node *n = s->w->nodes; n < s->w->nodes + s->w->nodes_n; n++) {
        for (const struct process *p = n->processes; p; p = p->next) {
            if (p->running &&
                (strcmp(p->service, "shop-web") == 0 || strcmp(p->service, "shop-site") == 0)) {
                writers++;
                if (!s->may_start[version_in(p->env)])
                    world_say(s->w, "%s runs with %s", p->service, p->env);
                expect(s, MIGRATION_FIRST, s->may_start[version_in(p->env)]);
            }
            migrations += p->running && strcmp(p->service, "shop-migrate") == 0;
        }
    }
    expect(s, ONE_MIGRATION, migrations <= 1 || is_lock_waived(s));
    expect(s, ONE_WRITER, writers <= 1 || !s->file.uploads);
}

/* ---- what visitors get ---- */

static struct story *watched;

static unsigned version_run_by(const struct node *n, const struct instance *i, struct arena *mem)
{
    const struct service_spec *spec =
        version_spec(n->state, &i->service->id, instance_spec(i), mem);

    return spec ? (unsigned)strtoul(arena_str(mem, spec->env[1].value), NULL, 10) : 0;
}

/* Each version has another rate limit, so no two can share the route. */
static void check_route(struct node *n, const char *name, struct arena *mem)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct service *site = catalog_find(c, bytes_str(name));
    struct lookup_mesh m = routes_at(n, name, mem);
    const struct instance *i;
    bool is_healthy = false, is_reached = false;

    INSTANCES_FOREACH (i, service_instances(m.spec.routes_n ? site : NULL)) {
        if (!instance_is_healthy(c, i) || !version_run_by(n, i, mem))
            continue;
        is_healthy = true;
        is_reached |= gets_requests(&m, i);
        expect(watched, VISITORS_UNAFFECTED,
               gets_requests(&m, i) ==
                   (m.spec.routes->rate_limit.requests == version_run_by(n, i, mem)));
    }
    expect(watched, VISITORS_UNAFFECTED, is_reached == is_healthy);
}

static void check_port(struct node *n, const char *name, const struct plan_port *port,
                       struct arena *mem)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(catalog_find(c, bytes_str(name)))) {
        unsigned version = instance_is_healthy(c, i) ? version_run_by(n, i, mem) : 0;

        for (uint32_t k = 0; version && k < port->backends_n; k++) {
            if (port->backends[k] == instance_decode(i, mem)->network.address)
                expect(watched, VISITORS_UNAFFECTED,
                       port->container_port == SHOP_PORT_BASE + version);
        }
    }
}

static bool check_effect(struct node *n, const struct effect *e)
{
    static const char *const names[] = {"shop-web", "shop-site"};
    struct arena mem = {0};

    for (size_t k = 0; k < 2; k++) {
        if (e->kind == EFFECT_LOOKUP)
            check_route(n, names[k], &mem);
        if (e->kind == EFFECT_NETWORK && e->network.ports_n)
            check_port(n, names[k], e->network.ports, &mem);
    }
    arena_deinit(&mem);
    return false;
}

/* ---- steps ---- */

static void wake_up(struct node *n, uint64_t argument)
{
    (void)n;
    (void)argument;
}

static void watch_for(struct story *s, kith_time duration_us)
{
    world_timer(s->w->nodes, duration_us, wake_up, 0);
    for (kith_time end_us = s->w->now_us + duration_us; s->w->now_us < end_us && !s->broken;) {
        world_step(s->w);
        check_processes(s);
    }
}

static void complete_migrations(struct story *s)
{
    for (unsigned version = 1; version <= s->newest; version++) {
        if (!runs(s->w, "shop-migrate", version))
            continue;
        world_say(s->w, "MIGRATED %u", version);
        for (unsigned earlier = 1; earlier <= version; earlier++) /* migrations are cumulative */
            s->may_start[s->web_of[earlier]] = true;
        expect(s, ONE_MIGRATION, ++s->successes[version] == 1 || is_lock_waived(s));
    }
    end_processes(s->w, "shop-migrate", 0);
    watch_for(s, 5 * LATENCY); /* a result that a power failure destroys may be repeated */
}

static void edit_and_deploy(struct story *s, unsigned host)
{
    struct shop *file = &s->file;
    unsigned version = ++s->newest;

    if (draw(s, 3) || file->crashes) {
        file->web = version;
        file->crashes = !draw(s, 5);
        file->renamed ^= !draw(s, 4) && (!s->partitioned || s->renames_in_partitions);
    }
    file->worker = draw(s, 2) ? version : file->worker;
    file->extra_workers = draw(s, 4) ? file->extra_workers : draw(s, 2);
    file->migration = file->migration ? version : 0;
    file->cache = draw(s, 4) ? 0 : version;
    file->unplaceable = !draw(s, 6);
    s->web_of[version] = file->web;
    s->may_start[file->web] |= !file->migration;
    shop_send(s->w, host, *file);
    world_say(
        s->w,
        "DEPLOY %u at %u: web %u (crashes %d, renamed %d), worker %u, cache %u (unplaceable %d): %s",
        version, host, file->web, file->crashes, file->renamed, file->worker, file->cache,
        file->unplaceable, s->w->reply_kind == WIRE_CHANGED ? "accepted" : "refused");
}

static void toggle_partition(struct story *s, unsigned host)
{
    struct world *w = s->w;

    world_say(w, s->partitioned ? "HEAL" : "ISOLATE %u", host);
    s->was_partitioned = true;
    s->partitioned = !s->partitioned;
    if (!s->partitioned) {
        heal_partition(w);
        return;
    }
    for (unsigned k = 0; k < w->nodes_n; k++)
        w->nodes[host].cut_from[k] = w->nodes[k].cut_from[host] = k != host;
    watch_for(s, 2 * KITH_SEC); /* until the failure detector notices */
    world_isolate(w, host);
}

static void reboot_host(struct story *s, unsigned host)
{
    world_say(s->w, "POWER OFF %u", host);
    world_power_off(s->w, host);
    watch_for(s, draw(s, 30) * KITH_SEC);
    world_restart_empty(s->w, host);
    watch_for(s, 5 * LATENCY);
}

static void take_step(struct story *s)
{
    unsigned host = draw(s, s->w->nodes_n), kind = draw(s, 16);
    struct bytes stack = bytes_str("shop");

    if (kind < 5) {
        edit_and_deploy(s, host);
    } else if (kind < 9) {
        complete_migrations(s);
    } else if (kind < 11) {
        end_processes(s->w, kind == 9 ? "shop-migrate" : "shop-web", 1);
    } else if (kind < 13 || (kind == 13 && s->partitioned)) {
        toggle_partition(s, host);
    } else if (kind == 13) {
        reboot_host(s, host);
    } else if (kind == 14) {
        world_say(s->w, "CANCEL at %u", host);
        ask(s->w, host, WIRE_CANCEL_RELEASE, &(struct cancel_release){.stack = stack});
    } else {
        world_say(s->w, "ROLL BACK at %u", host);
        ask(s->w, host, WIRE_ROLL_BACK_RELEASE, &(struct roll_back_release){.stack = stack});
    }
    watch_for(s, draw(s, 2) ? draw(s, 8) * LATENCY : draw(s, 30) * KITH_SEC);
}

static struct releases read_releases(const struct story *s)
{
    return releases_read(s->w->nodes[0].state, bytes_str("shop"), &s->w->kept);
}

static void let_release_end(struct story *s)
{
    kith_time end_us = s->w->now_us + RELEASE_PROGRESS_DEADLINE + 10 * KITH_MIN;

    for (unsigned quiet = 0; quiet < 3 && s->w->now_us < end_us && !s->broken;) {
        complete_migrations(s);
        watch_for(s, 20 * KITH_SEC);
        quiet = release_is_open(read_releases(s).items) ? 0 : quiet + 1;
    }
    expect(s, RELEASE_ENDS, s->broken || !release_is_open(read_releases(s).items));
}

/* A revert keeps the count and the desired state that its release found, which a concurrent one may have set. */
static bool is_reported_drift(const struct story *s, const struct releases *all,
                              const struct release_service *e)
{
    const struct release_row *live = releases_find_live(all);
    struct ulid_text id = ulid_text(&live->id);
    const struct release_list *shown = world_question(
        s->w, 0, WIRE_GET_RELEASES, &(struct get_releases){live->stack, bytes_str(id.s)});
    struct bytes drift = shown->releases->services[e - live->services].drift;

    return live != all->items && drift.len && !bytes_equal_str(drift, "removed");
}

static void check_live_release(struct story *s)
{
    struct releases all = read_releases(s);
    const struct release_row *live = releases_find_live(&all);
    uint32_t successful = 0;

    expect(s, ONE_RELEASE, world_running(s->w, "shop-web") + world_running(s->w, "shop-site") == 1);
    for (const struct release_row *r = all.items; r < all.items + all.count; r++) {
        if (r->stage != RELEASE_STAGE_LIVE || ++successful > RELEASES_PROTECTED)
            continue;
        for (const struct release_service *e = r->services; e < r->services + r->services_n; e++) {
            const struct service_spec *spec =
                version_spec(s->w->nodes[0].state, &e->id, &e->version, &s->w->kept);
            const char *name = arena_str(&s->w->kept, e->name);

            if (e->role != RELEASE_ROLE_DEPLOYED)
                continue;
            if (!spec)
                world_say(s->w, "release %u lacks its version of %s", r->number, name);
            expect(s, ROLLBACK_POSSIBLE, spec != NULL);
            /* The unplaceable cache becomes live if it is updated in place, but cannot be created again. */
            if (!spec || (spec->resources.memory_bytes && !world_running(s->w, name)))
                continue;
            if (r != live)
                continue;
            const char *env =
                arena_printf(&s->w->kept, "VERSION=" BYTES_FMT ";", BYTES_ARG(spec->env[1].value));

            world_say(s->w, "release %u has %u of %s with %s", r->number, e->count, name, env);
            expect(s, ONE_RELEASE,
                   world_with(s->w, name, env) == world_running(s->w, name) &&
                       (world_running(s->w, name) == e->count || is_reported_drift(s, &all, e)));
        }
    }
}

static void add_backup_password(struct world *w)
{
    struct turn t = world_begin(w->nodes);
    struct buf value = {0};

    secret_row_encode(&value, &(struct secret_row){.set_ms = 1});
    assert_int_equal(
        state_put(t.state, TABLE_ID_SECRET, bytes_str("backup"), buf_bytes(&value), 1, 0), 0);
    buf_deinit(&value);
    world_finish(w->nodes, &t);
}

/* A last deploy adds a backup and fails. The site has to survive a crash during it, and a restart after it. */
static void check_failed_deploy(struct story *s)
{
    struct world *w = s->w;
    bool renamed = world_running(w, "shop-site") > 0;
    const char *site = renamed ? "shop-site" : "shop-web";
    unsigned version = ++s->newest;

    world_say(w, "LAST DEPLOY");
    add_backup_password(w);
    shop_deploy(w, (struct shop){.migration = version,
                                 .web = version,
                                 .worker = version,
                                 .renamed = renamed,
                                 .routed = true,
                                 .versioned = true,
                                 .uploads = s->file.uploads,
                                 .backup = s->file.uploads});
    watch_for(s, 10 * KITH_SEC);
    end_processes(w, site, 1);
    watch_for(s, SOON);
    expect(s, SITE_RECOVERS, s->broken || world_running(w, site) == 1);
    end_processes(w, "shop-migrate", 1);
    watch_for(s, KITH_SEC);
    struct ulid restart = change(w, CHANGE(RESTART, site, ));

    watch_for(s, SOON);
    expect(s, SITE_RECOVERS, s->broken || state_of(w, 0, restart) == COMMAND_STATE_DONE);
    expect(s, BACKUP_STAYS, world_service(w, 0, site)->has_backup == s->file.uploads);
}

static void print_story(const struct story *s)
{
    const struct stack_list *stacks =
        world_question(s->w, 0, WIRE_GET_STACKS, &(struct get_stacks){bytes_str("shop")});
    struct releases all = read_releases(s);

    printf("%s%u hosts, migration %u, uploads %d\n", buf_cstr(&s->w->log), s->w->nodes_n,
           s->file.migration, s->file.uploads);
    for (const struct release_row *r = all.items; r < all.items + all.count; r++)
        printf("release %u (" BYTES_FMT ") %s " BYTES_FMT " " BYTES_FMT "\n", r->number,
               BYTES_ARG(r->description), release_stage_name(r->stage),
               BYTES_ARG(r->failed_service), BYTES_ARG(r->failure));
    for (uint32_t k = 0; k < stacks->stacks->services_n; k++) {
        const struct stack_service *one = &stacks->stacks->services[k];

        printf(BYTES_FMT " %u/%u " BYTES_FMT " " BYTES_FMT "\n", BYTES_ARG(one->name), one->ready,
               one->desired, BYTES_ARG(one->state), BYTES_ARG(one->waiting_for));
    }
}

/* Returns the broken invariants. */
static unsigned run_seed(uint64_t seed, bool explain)
{
    struct story s = {.w = world_new(2 + (unsigned)(seed % 3)), .newest = 1, .may_start[1] = true};

    rng_seed(&s.rng, seed);
    s.file = (struct shop){.migration = draw(&s, 4) > 0, .web = 1, .worker = 1};
    s.file.uploads = draw(&s, 2);
    s.renames_in_partitions = seed < 3000 || seed > 9000; /* the regressions keep their stories */
    s.file.published = seed % 2;
    s.file.routed = s.file.versioned = true;
    s.w->on_effect = check_effect;
    watched = &s;
    world_trait(s.w, "shop-web", TRAIT_DEAF); /* a slow shutdown exposes a second writer */
    shop_release(s.w, s.file);
    for (int step = 0; step < STEPS && !s.broken; step++)
        take_step(&s);
    if (s.partitioned)
        toggle_partition(&s, 0);
    let_release_end(&s);
    if (!s.broken)
        check_live_release(&s);
    if (!s.broken)
        check_failed_deploy(&s);
    if (s.broken && explain)
        print_story(&s);
    world_free(s.w);
    watched = NULL;
    return s.broken;
}

#ifdef KITH_PLANT
int kith_plant;

static void run_seeds(void **state)
{
    (void)state;
    static const int faults[INVARIANTS] = {
        PLANT_NO_MIGRATION_LOCK, PLANT_START_BEFORE_MIGRATION, PLANT_FAILED_MIGRATION_BLOCKS,
        PLANT_DEPLOYS_MIX,       PLANT_WRITERS_OVERLAP,        PLANT_ROLLBACK_DROPS_BACKUP,
        PLANT_RELEASE_COLLECTED, PLANT_NO_RELEASE_DEADLINE,    PLANT_TARGET_SERVES};

    for (unsigned which = 0; which < INVARIANTS; which++) {
        unsigned seed = 1;

        kith_plant = faults[which];
        while (seed <= PLANT_SEEDS && !(run_seed(seed, /* explain= */ false) & 1u << which))
            seed++;
        if (seed > PLANT_SEEDS)
            fail_msg("no seed breaks: %s", invariant_texts[which]);
        print_message("seed %u breaks: %s\n", seed, invariant_texts[which]);
    }
}
#else
/* Seeds that have found a fault. */
static const uint64_t regressions[] = {
    3379,      3469,       4569,       4930,       5539,      7029,      7503,
    8139,      10219,      13224,      13453,      30227,     32944,     33949,
    39549,     53424,      71735927,   71736826,   485850388, 485850467, 808575773,
    888294897, 1052793000, 1675236036, 1675236203, 1826007093};

static void run_seeds(void **state)
{
    (void)state;
    const char *first_text = getenv("KITH_SEED"), *count_text = getenv("KITH_SEEDS");
    uint64_t first = first_text ? strtoull(first_text, NULL, 10) : 1;
    uint64_t count = count_text ? strtoull(count_text, NULL, 10) : SEEDS, failures = 0;

    for (uint64_t seed = first; seed < first + count; seed++) {
        unsigned broken = run_seed(seed, /* explain= */ count == 1);

        if (broken)
            print_message("KITH_SEED=%llu KITH_SEEDS=1 breaks: %s\n", (unsigned long long)seed,
                          invariant_texts[__builtin_ctz(broken)]);
        failures += broken != 0;
    }
    assert_int_equal(failures, 0);
    for (size_t k = 0; !first_text && k < sizeof(regressions) / sizeof(*regressions); k++)
        assert_int_equal(run_seed(regressions[k], /* explain= */ true), 0);
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(run_seeds)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
