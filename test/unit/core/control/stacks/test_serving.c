#include "core/control/stacks/serving.h"

#include "core/control/catalog/snapshot_rows.h"
#include "core/control/stacks/sources.h"
#include "core/wire/ingress_names.h"

#include "app_stack.h"

#define AWAITS     "depends_on: {app-migrate: completed}, "
#define SERVER     "run: {image: a}, ports: {http: {inside: 80}}, mesh: http, "
#define SITE       SERVER "network: private, "
#define SLOW_START "check: {http: /, start_period: 5m}, "
#define ROWS       "network: private, mounts: [{volume: app_rows, at: /rows}], "
#define V1         "env: {VERSION: '1'}, "
#define V2         "env: {VERSION: '2'}, "

/* `api` may be NULL. */
static void deploy(struct world *w, unsigned migration, const char *web, const char *api)
{
    struct app app = app_with_migration(w, migration);

    app_add(w, &app, "web", web);
    if (api)
        app_add(w, &app, "api", api);
    const char *refusal = app_deploy(w, &app);

    if (refusal)
        fail_msg("%s", refusal);
    world_pass(w, APP_SETTLE);
}

static struct world *start(const char *web, const char *api)
{
    struct world *w = app_cluster_new(3);

    deploy(w, 1, web, api);
    app_end_migration(w, 0);
    assert_int_equal(app_stage(w), RELEASE_STAGE_LIVE);
    return w;
}

static const struct catalog *catalog_of(struct world *w)
{
    return &w->nodes->control->context.catalog;
}

static bool has_password(struct world *w, const char *service)
{
    struct lookup_mesh m = routes_at(w->nodes, service, &w->kept);

    return m.spec.routes_n && m.spec.routes->basic_auth.secret.len && m.passwords->len;
}

static uint32_t count_names(struct world *w, const char *service)
{
    struct lookup_mesh m = routes_at(w->nodes, service, &w->kept);

    return ingress_names_count(&m.spec);
}

static void a_password_stays_until_the_last_old_instance_has_left(void **state)
{
    (void)state;
    struct world *w =
        start(SITE AWAITS V1 "count: 3, ingress: {host: a.example, basic_auth: staff}", NULL);
    const struct service *s = world_service(w, 0, "app-web");
    bool has_overlapped = false;

    deploy(w, 2, SITE AWAITS V2 "count: 3, ingress: a.example", NULL);
    end_processes(w, "app-migrate", 0);
    for (kith_time end_us = w->now_us + 2 * SOON; w->now_us < end_us;
         world_pass(w, 100 * KITH_MS)) {
        struct lookup_mesh m = routes_at(w->nodes, "app-web", &w->kept);
        const struct instance *i;
        bool serves[2] = {false, false};

        INSTANCES_FOREACH (i, service_instances(s))
            serves[ulid_equal(instance_spec(i), &s->row.spec)] |=
                instance_is_healthy(catalog_of(w), i) && gets_requests(&m, i);
        assert_true(serves[0] || serves[1]);
        assert_int_equal(has_password(w, "app-web"), serves[0]);
        has_overlapped |= serves[0] && serves[1] && !s->transition;
    }
    assert_true(has_overlapped && !has_password(w, "app-web"));
    assert_int_equal(catalog_of(w)->advance_queue.count, 0);
    cluster_free(w);
}

static void a_change_without_a_restart_waits_through_other_services(void **state)
{
    (void)state;
    struct world *w =
        start(SITE "depends_on: [app-api], ingress: {host: a.example, basic_auth: staff}",
              SITE AWAITS V1 "count: 1");
    size_t mark = world_log_end(w);

    deploy(w, 2, SITE "depends_on: [app-api], ingress: a.example", SITE AWAITS V2 "count: 1");
    world_restart(w, 0);
    assert_true(has_password(w, "app-web"));
    app_end_migration(w, 0);
    assert_false(has_password(w, "app-web"));
    assert_int_equal(app_stage(w), RELEASE_STAGE_LIVE);
    assert_false(world_logged(w, "start app-web", mark));
    cluster_free(w);
}

static void a_count_waits_unless_a_command_sets_it(void **state)
{
    (void)state;
    struct world *w = start(SITE AWAITS "count: 2", NULL);

    (void)change(w, CHANGE(SCALE, "app-web", .count = 3));
    deploy(w, 2, SITE AWAITS "count: 1", NULL);
    deploy(w, 2, SITE AWAITS V2 "count: 1", NULL);
    assert_int_equal(world_running(w, "app-web"), 3);
    (void)change(w, CHANGE(SCALE, "app-web", .count = 4));
    world_pass(w, APP_SETTLE);
    assert_int_equal(world_running(w, "app-web"), 4);
    assert_false(runs(w, "app-web", 2));
    cluster_free(w);
}

static void a_new_service_gets_its_path_once_it_is_healthy(void **state)
{
    (void)state;
    struct world *w = start(SITE AWAITS "ingress: a.example", NULL);

    world_trait(w, "app-api", TRAIT_SICK);
    deploy(w, 2, SITE AWAITS "ingress: a.example",
           SITE AWAITS
           "check: {http: /, start_period: 5m}, ingress: {host: a.example, path: /api}");
    assert_int_equal(count_names(w, "app-api"), 0);
    app_end_migration(w, 0);
    assert_true(world_running(w, "app-api") && !count_names(w, "app-api"));
    world_trait(w, "app-api", 0);
    world_until(w, world_healthy(w, 0, "app-api"), SOON);
    assert_true(count_names(w, "app-api") && count_names(w, "app-web"));
    cluster_free(w);
}

static void a_service_of_a_failed_release_never_gets_its_path(void **state)
{
    (void)state;
    const char *web = SITE AWAITS "ingress: a.example";
    struct world *w = start(web, NULL);
    struct app later = app_with_migration(w, 3);

    deploy(w, 2, web, SITE AWAITS "ingress: {host: a.example, path: /api}");
    app_end_migration(w, 1);
    app_add(w, &later, "web", web);
    later.keeps_orphans = true;
    assert_null(app_deploy(w, &later));
    app_end_migration(w, 0);
    assert_int_equal(app_stage(w), RELEASE_STAGE_LIVE);
    assert_true(world_service(w, 0, "app-api") && !count_names(w, "app-api"));
    cluster_free(w);
}

#define ADMIN "{host: a.example, path: /admin, basic_auth: staff}"

/* Otherwise the same process would answer /admin through its other route. */
static void a_protected_route_stays_until_its_next_service_works(void **state)
{
    (void)state;
    for (int fails = 0; fails <= 1; fails++) {
        struct world *w = start(SITE V1 "count: 1", SITE AWAITS "ingress: [" ADMIN ", a.example]");
        size_t mark = world_log_end(w);

        world_trait(w, "app-web", TRAIT_SICK);
        deploy(w, 2, SITE V2 SLOW_START "depends_on: [app-api], ingress: " ADMIN,
               SITE AWAITS "ingress: a.example");
        app_end_migration(w, 0);
        assert_true(runs(w, "app-web", 2) && has_password(w, "app-api"));
        world_restart(w, 0);
        assert_true(has_password(w, "app-api"));
        if (fails)
            world_until(w, app_stage(w) == RELEASE_STAGE_FAILED, KITH_HOUR);
        world_trait(w, "app-web", 0);
        world_pass(w, SOON);
        assert_int_equal(app_stage(w), fails ? RELEASE_STAGE_FAILED : RELEASE_STAGE_LIVE);
        assert_int_equal(has_password(w, "app-api"), fails);
        assert_int_equal(has_password(w, "app-web"), !fails);
        assert_false(world_logged(w, "start app-api", mark));
        cluster_free(w);
    }
}

/* Where the first host sends the connections to its first published port; 0 if nowhere. */
static unsigned container_port;

static bool note_container_port(struct node *n, const struct effect *e)
{
    if (e->kind == EFFECT_NETWORK && n->index == 0)
        container_port = e->network.ports_n && e->network.ports->backends_n
                             ? e->network.ports->container_port
                             : 0;
    return false;
}

static void a_port_stays_until_its_next_service_works(void **state)
{
    (void)state;
    struct world *w = start(SERVER "network: {publish: ['81:80']}", NULL);

    w->on_effect = note_container_port;
    world_trait(w, "app-api", TRAIT_SICK);
    deploy(w, 2, SERVER "network: private",
           SERVER SLOW_START "depends_on: [app-web], network: {publish: ['81:90']}");
    end_processes(w, "app-migrate", 0);
    world_pass(w, APP_SETTLE);
    assert_true(world_running(w, "app-api"));
    assert_int_equal(container_port, 80);
    world_trait(w, "app-api", 0);
    world_until(w, app_stage(w) == RELEASE_STAGE_LIVE && container_port == 90, SOON);
    cluster_free(w);
}

static void a_route_that_no_service_takes_over_ends_at_once(void **state)
{
    (void)state;
    struct world *w = start(SITE "ingress: a.example", SITE AWAITS V1 "count: 1");

    deploy(w, 2, SITE "count: 1", SITE AWAITS V2 "count: 1");
    assert_int_equal(app_stage(w), RELEASE_STAGE_ROLLING);
    assert_int_equal(count_names(w, "app-web"), 0);
    cluster_free(w);
}

static void a_job_keeps_running_its_previous_version(void **state)
{
    (void)state;
    struct world *w = start("run: {image: a}, " AWAITS V1 "job: {every: 1m}", NULL);

    for (unsigned version = 1; version <= 2; version++) {
        if (version == 1)
            deploy(w, 2, "run: {image: a}, " AWAITS V2 "job: {every: 2m}", NULL);
        else
            app_end_migration(w, 0);
        end_processes(w, "app-web", 0);
        world_until(w, runs(w, "app-web", version), version * KITH_MIN + KITH_SEC);
    }
    cluster_free(w);
}

static void an_unchanged_job_does_not_wait_for_a_later_migration(void **state)
{
    (void)state;
    const char *job = "run: {image: a}, " AWAITS V1 "job: {every: 5m}";
    struct world *w = start(job, NULL);

    deploy(w, 2, job, NULL);
    assert_false(world_logged(w, "start app-web", 0));
    world_until(w, runs(w, "app-web", 1), 5 * KITH_MIN);
    cluster_free(w);
}

static uint32_t kept_backups(struct world *w)
{
    return serving_backup_retention(catalog_of(w), world_service(w, 0, "app-api")).last;
}

/* The database updates before the migration, and keeps its image after the failure. */
static void retention_changes_only_with_a_live_release(void **state)
{
    (void)state;
    const char *web = SITE AWAITS "count: 1";
    const char *next = ROWS V2 "run: {image: 'db:2'}, backup: {to: /b, keep: 1}";
    struct world *w = start(web, ROWS "run: {image: 'db:1'}, backup: {to: /b, keep: 9}");

    deploy(w, 2, web, next);
    assert_true(runs(w, "app-api", 2) && kept_backups(w) == 9);
    app_end_migration(w, 1);
    assert_true(runs(w, "app-api", 2) && kept_backups(w) == 9);
    deploy(w, 3, web, next);
    app_end_migration(w, 0);
    assert_int_equal(kept_backups(w), 1);
    cluster_free(w);
}

static void a_rollback_does_not_adopt_the_retention_of_a_failed_release(void **state)
{
    (void)state;
    const char *web = SITE AWAITS "count: 1";
    struct world *w = start(web, ROWS "run: {image: 'db:1'}, backup: {to: /b, keep: 9}");

    deploy(w, 2, web, ROWS V2 "run: {image: 'db:2'}, backup: {to: /b, keep: 1}");
    app_end_migration(w, 1);
    ask(w, 0, WIRE_ROLL_BACK_RELEASE,
        &(struct roll_back_release){
            .stack = bytes_str("app"), .release = bytes_str("1"), .downgrade = true});
    (void)accepted(w, "");
    world_until(w, app_stage(w) == RELEASE_STAGE_LIVE, KITH_MIN);
    assert_int_equal(kept_backups(w), 9);
    cluster_free(w);
}

/* The client sends the source of the live release, with the backups that the service has now. */
static void a_redeploy_does_not_adopt_the_retention_of_a_failed_release(void **state)
{
    (void)state;
    const char *web = SITE AWAITS "count: 1";
    struct world *w = start(web, ROWS "run: {image: 'db:1'}, backup: {to: /b, keep: 9}");

    deploy(w, 2, web, ROWS V2 "run: {image: 'db:2'}, backup: {to: /b, keep: 1}");
    app_end_migration(w, 1);
    struct app app = app_with_migration(w, 1);

    app_add(w, &app, "web", web);
    app_add(w, &app, "api", ROWS "run: {image: 'db:1'}, backup: {to: /b, keep: 1}");
    app.base = sources_revision(w->nodes->state, bytes_str("app"), &w->kept);
    assert_null(app_deploy(w, &app));
    app_end_migration(w, 0);
    world_until(w, app_stage(w) == RELEASE_STAGE_LIVE, KITH_MIN);
    assert_int_equal(kept_backups(w), 9);
    cluster_free(w);
}

static const struct stack_service *report_of(struct world *w, const char *name)
{
    const struct stack_list *all =
        world_question(w, 0, WIRE_GET_STACKS, &(struct get_stacks){bytes_str("app")});
    const struct stack_service *s = all->stacks->services;

    while (!bytes_equal_str(s->name, name))
        s++;
    return s;
}

static void the_listed_ports_are_those_that_serve(void **state)
{
    (void)state;
    struct world *w = start(SERVER AWAITS V1 "network: {publish: ['81:80']}", NULL);

    deploy(w, 2, SERVER AWAITS V2 "network: {publish: ['82:80']}", NULL);
    assert_has(report_of(w, "web")->ports[0], "81->80");
    app_end_migration(w, 0);
    assert_has(report_of(w, "web")->ports[0], "82->80");
    cluster_free(w);
}

static bool is_pooled(struct world *w)
{
    return volume_is_pooled(volumes_find(&catalog_of(w)->volumes, bytes_str("app_rows")));
}

/* Leaving the pool would delete them. */
static void snapshots_end_only_with_a_live_release(void **state)
{
    (void)state;
    const char *web = SITE "depends_on: {app-migrate: completed, app-api: started}, ";
    const char *next = ROWS "run: {image: db}";
    struct world *w = start(web, ROWS "run: {image: db}, data: {snapshots: 3}");

    world_until(w, is_pooled(w), KITH_MIN);
    deploy(w, 2, web, next);
    world_pass(w, KITH_MIN);
    assert_true(is_pooled(w));
    app_end_migration(w, 1);
    assert_true(is_pooled(w) && app_stage(w) == RELEASE_STAGE_FAILED);
    deploy(w, 3, arena_printf(&w->kept, "%s" V2, web), next);
    app_end_migration(w, 0);
    assert_int_equal(app_stage(w), RELEASE_STAGE_LIVE);
    world_until(w, !is_pooled(w), KITH_MIN);
    cluster_free(w);
}

static void a_release_that_ends_snapshots_takes_one_before_its_migration(void **state)
{
    (void)state;
    static const char *const settings[] = {"data: {snapshots: 3}", "count: 1"};
    struct world *w = app_cluster_new(3);
    struct snapshot_row row;

    for (unsigned k = 0; k < 2; k++) {
        struct app app = {0};

        app_add(
            w, &app, "migrate",
            arena_printf(
                &w->kept,
                "run: {image: m}, env: {VERSION: '%u'}, on_exit: never, depends_on: {app-api: started}",
                k));
        app_add(w, &app, "web", SITE AWAITS "count: 1");
        app_add(w, &app, "api", arena_printf(&w->kept, ROWS "run: {image: db}, %s", settings[k]));
        assert_null(app_deploy(w, &app));
        world_pass(w, APP_SETTLE);
        app_end_migration(w, (int)k);
    }
    const struct volume *v = volumes_find(&catalog_of(w)->volumes, bytes_str("app_rows"));

    assert_true(snapshot_row_of(&row, w->nodes->state, &v->home, &v->pool.set, &w->kept));
    assert_int_equal(row.snapshots_n, 1);
    assert_true(ulid_equal(&row.snapshots->next_version,
                           &release_read_newest(w->nodes->state, bytes_str("app"), &w->kept)->id));
    cluster_free(w);
}

#define DB(version, keep) ROWS "run: {image: 'db:" #version "'}, backup: {to: /b, keep: " #keep "}"

enum writer { RESIZE, RESIZE_AND_UNDO, RESIZE_AND_ROLL_BACK, MIGRATE_NAMES, APPLY, WRITERS };

/* Gives the service a version outside a release. For MIGRATE_NAMES, it has to need the service `mail`. */
static void write_version(struct world *w, const char *name, enum writer writer)
{
    const struct service *s = world_service(w, 0, name);
    struct ulid before = s->row.spec;
    struct service_spec spec;

    service_spec_copy(&w->kept, &spec, target_spec(catalog_of(w), s));
    spec.resources.cpu_millis = 50;
    if (writer == APPLY) {
        assert_true(
            world_question(w, 0, WIRE_APPLY, &(struct apply){.specs = &spec, .specs_n = 1}));
    } else if (writer == MIGRATE_NAMES) {
        (void)change(w, CHANGE(RENAME, "mail", .name = bytes_str("post")));
        (void)change(w, &(struct change){.kind = COMMAND_KIND_MIGRATE});
    } else {
        (void)change(w, CHANGE(RESIZE, name, .cpu_millis = 50));
    }
    if (writer == RESIZE_AND_UNDO)
        (void)change(w, &(struct change){.kind = COMMAND_KIND_UNDO, .command = s->row.command});
    if (writer == RESIZE_AND_ROLL_BACK)
        (void)change(w, CHANGE(ROLLBACK, name, .version = before));
    assert_false(ulid_equal(&before, &s->row.spec));
    world_pass(w, APP_SETTLE);
}

static struct world *start_with_mail(const char *web, const char *api)
{
    struct world *w = start(web, api);
    struct service_spec mail = shop_spec(w, "mail", 1, false);

    mail.name = bytes_str("mail");
    mail.stack = (struct stack_member){0};
    assert_true(world_question(w, 0, WIRE_APPLY, &(struct apply){.specs = &mail, .specs_n = 1}));
    world_pass(w, APP_SETTLE);
    return w;
}

static void a_count_waits_through_versions_of_other_commands(void **state)
{
    (void)state;
    for (enum writer writer = 0; writer < WRITERS; writer++) {
        struct world *w = start_with_mail(SITE AWAITS V1 "count: 3", NULL);

        deploy(w, 2, SITE AWAITS V2 "needs: [mail], count: 1", NULL);
        write_version(w, "app-web", writer);
        assert_int_equal(world_running(w, "app-web"), 3);
        end_processes(w, "app-migrate", 1);
        world_pass(w, SOON);
        assert_int_equal(world_running(w, "app-web"), 3);
        /* Only a service file states its code. The others have that of the failed release. */
        assert_int_equal(runs(w, "app-web", 2), writer == APPLY);
        cluster_free(w);
    }
}

static void retention_waits_through_versions_of_other_commands(void **state)
{
    (void)state;
    const char *web = SITE AWAITS "count: 1";

    for (enum writer writer = 0; writer < WRITERS; writer++) {
        struct world *w = start_with_mail(web, DB(1, 9));

        deploy(w, 2, web, "needs: [mail], " DB(2, 1));
        write_version(w, "app-api", writer);
        assert_int_equal(kept_backups(w), 9);
        app_end_migration(w, writer != RESIZE);
        assert_int_equal(kept_backups(w), writer == RESIZE ? 1 : 9);
        cluster_free(w);
    }
}

static void a_retention_that_a_command_states_applies_at_once(void **state)
{
    (void)state;
    const char *web = SITE AWAITS "count: 1";
    struct world *w = start(web, DB(1, 9));
    struct app app = {0};

    deploy(w, 2, web, DB(2, 1));
    app_end_migration(w, 1);
    app_add(w, &app, "api", DB(2, 4));
    assert_true(
        world_question(w, 0, WIRE_APPLY, &(struct apply){.specs = app.specs, .specs_n = 1}));
    world_pass(w, APP_SETTLE);
    assert_int_equal(kept_backups(w), 4);
    cluster_free(w);
}

static void a_rollback_to_a_partial_deploy_does_not_adopt_a_failed_retention(void **state)
{
    (void)state;
    const char *web = SITE AWAITS "count: 1";
    struct world *w = start(web, DB(1, 9));

    deploy(w, 2, web, DB(2, 1));
    app_end_migration(w, 1);
    for (unsigned version = 3; version <= 4; version++) {
        struct app app = app_with_migration(w, version);

        app_add(w, &app, "web", version == 3 ? web : SITE AWAITS "count: 2");
        app.keeps_orphans = true;
        assert_null(app_deploy(w, &app));
        app_end_migration(w, 0);
    }
    ask(w, 0, WIRE_ROLL_BACK_RELEASE, &(struct roll_back_release){.stack = bytes_str("app")});
    (void)accepted(w, "");
    world_until(w, app_stage(w) == RELEASE_STAGE_LIVE, KITH_MIN);
    assert_int_equal(kept_backups(w), 9);
    cluster_free(w);
}

static void a_partial_deploy_does_not_adopt_the_retention_of_a_failed_release(void **state)
{
    (void)state;
    const char *web = SITE AWAITS "count: 1";
    struct world *w = start(web, DB(1, 9));

    deploy(w, 2, web, DB(2, 1));
    app_end_migration(w, 1);
    for (unsigned version = 3; version <= 6; version++) {
        struct app app = app_with_migration(w, version);

        app_add(w, &app, "web", web);
        if (version == 5)
            app_add(w, &app, "api", DB(2, 1));
        app.keeps_orphans = true;
        assert_null(app_deploy(w, &app));
        app_end_migration(w, 0);
        assert_int_equal(app_stage(w), RELEASE_STAGE_LIVE);
        assert_int_equal(kept_backups(w), version < 5 ? 9 : 1);
    }
    cluster_free(w);
}

static void a_service_that_gives_up_a_route_restarts_after_the_next_one_works(void **state)
{
    (void)state;
    for (int fails = 0; fails <= 1; fails++) {
        struct world *w = start(SITE V1 "count: 1", SITE V1 "ingress: [" ADMIN ", a.example]");
        size_t mark = world_log_end(w);

        world_trait(w, "app-web", TRAIT_SICK);
        deploy(w, 2, SITE V2 SLOW_START "ingress: " ADMIN, SITE V2 "ingress: a.example");
        end_processes(w, "app-migrate", 0);
        world_restart(w, 0);
        world_pass(w, KITH_MIN);
        assert_true(has_password(w, "app-api"));
        if (fails)
            world_until(w, app_stage(w) == RELEASE_STAGE_FAILED, KITH_HOUR);
        world_trait(w, "app-web", 0);
        for (unsigned k = 0; k < 300; k++, world_pass(w, 200 * KITH_MS))
            assert_true(has_password(w, "app-api") ||
                        (has_password(w, "app-web") && world_healthy(w, 0, "app-web")));
        assert_int_equal(app_stage(w), fails ? RELEASE_STAGE_FAILED : RELEASE_STAGE_LIVE);
        assert_int_equal(has_password(w, "app-api"), fails);
        assert_int_equal(!world_logged(w, "start app-api", mark), fails);
        cluster_free(w);
    }
}

static void a_handover_makes_no_services_wait_for_each_other(void **state)
{
    (void)state;
    struct world *w = start(SITE V1 "ingress: a.example", SITE V1 "ingress: b.example");

    deploy(w, 2, SITE V2 "ingress: b.example", SITE V2 "ingress: a.example");
    end_processes(w, "app-migrate", 0);
    world_until(w, app_stage(w) == RELEASE_STAGE_LIVE, KITH_MIN);
    deploy(w, 3, SITE V1 "count: 1",
           SITE V1 "depends_on: [app-web], ingress: [a.example, b.example]");
    end_processes(w, "app-migrate", 0);
    world_until(w, app_stage(w) == RELEASE_STAGE_LIVE, KITH_MIN);
    cluster_free(w);
}

static unsigned releases_decoded;

typeof(release_row_decode) __real_release_row_decode, __wrap_release_row_decode;

int __wrap_release_row_decode(struct release_row *ret, struct bytes in, struct arena *mem,
                              struct wire_error *err)
{
    releases_decoded++;
    return __real_release_row_decode(ret, in, mem, err);
}

static void waiting_services_share_the_decoded_releases(void **state)
{
    (void)state;
    static const char *const names[] = {"a", "b", "c", "d", "e"};
    struct world *w = app_cluster_new(3);
    struct catalog *c = &w->nodes->control->context.catalog;

    for (unsigned version = 1; version <= 2; version++) {
        struct app app = app_with_migration(w, version);

        for (unsigned k = 0; k < 5; k++)
            app_add(w, &app, names[k],
                    version == 1 ? SITE AWAITS V1 "count: 1" : SITE AWAITS V2 "count: 2");
        assert_null(app_deploy(w, &app));
        if (version == 1)
            app_end_migration(w, 0);
    }
    world_pass(w, APP_SETTLE);
    assert_int_equal(c->advance_queue.count, 5);
    releases_decoded = 0;
    assert_false(serving_advance(c, /* poll= */ true));
    assert_in_range(releases_decoded, 1, 2);
    cluster_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_password_stays_until_the_last_old_instance_has_left),
        cmocka_unit_test(a_change_without_a_restart_waits_through_other_services),
        cmocka_unit_test(a_count_waits_unless_a_command_sets_it),
        cmocka_unit_test(a_new_service_gets_its_path_once_it_is_healthy),
        cmocka_unit_test(a_service_of_a_failed_release_never_gets_its_path),
        cmocka_unit_test(a_protected_route_stays_until_its_next_service_works),
        cmocka_unit_test(a_port_stays_until_its_next_service_works),
        cmocka_unit_test(a_route_that_no_service_takes_over_ends_at_once),
        cmocka_unit_test(a_job_keeps_running_its_previous_version),
        cmocka_unit_test(an_unchanged_job_does_not_wait_for_a_later_migration),
        cmocka_unit_test(retention_changes_only_with_a_live_release),
        cmocka_unit_test(a_rollback_does_not_adopt_the_retention_of_a_failed_release),
        cmocka_unit_test(a_redeploy_does_not_adopt_the_retention_of_a_failed_release),
        cmocka_unit_test(the_listed_ports_are_those_that_serve),
        cmocka_unit_test(snapshots_end_only_with_a_live_release),
        cmocka_unit_test(a_release_that_ends_snapshots_takes_one_before_its_migration),
        cmocka_unit_test(a_count_waits_through_versions_of_other_commands),
        cmocka_unit_test(retention_waits_through_versions_of_other_commands),
        cmocka_unit_test(a_retention_that_a_command_states_applies_at_once),
        cmocka_unit_test(a_rollback_to_a_partial_deploy_does_not_adopt_a_failed_retention),
        cmocka_unit_test(a_partial_deploy_does_not_adopt_the_retention_of_a_failed_release),
        cmocka_unit_test(a_service_that_gives_up_a_route_restarts_after_the_next_one_works),
        cmocka_unit_test(a_handover_makes_no_services_wait_for_each_other),
        cmocka_unit_test(waiting_services_share_the_decoded_releases),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
