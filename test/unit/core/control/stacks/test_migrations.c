#include "core/control/services/progress.h"
#include "lib/base/name_syntax.h"

#include "copy_cluster.h"
#include "shop.h"

#include <stdlib.h>

#define HOSTS 3
#define SEEDS 10 /* KITH_SEEDS overrides it */
#define STEPS 12

static struct service_spec make_spec(struct world *w, const char *name, unsigned version)
{
    struct service_spec spec = world_spec(name, 1, NULL);
    struct pair *env = arena_alloc(&w->kept, sizeof(*env));

    *env = (struct pair){bytes_str("VERSION"), bytes_str(arena_printf(&w->kept, "%u", version))};
    spec.env = env;
    spec.env_n = 1;
    spec.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str(name)};
    spec.name = stack_full_name(&w->kept, spec.stack.name, spec.stack.service);
    return spec;
}

static void deploy_with(struct world *w, unsigned migration, unsigned web,
                        const struct mount_spec *web_mount)
{
    struct start_dependency after = {bytes_str("shop-migrate"), START_CONDITION_COMPLETED, false};
    struct service_spec specs[] = {make_spec(w, "migrate", migration), make_spec(w, "web", web)};
    struct bundle bundles[2] = {0};
    struct deployment deployment = {.stack = bytes_str("shop"), .bundles = bundles, .bundles_n = 2};

    specs[0].on_exit = ON_EXIT_NEVER;
    specs[1].depends_on = &after;
    specs[1].depends_on_n = 1;
    if (web_mount)
        specs[1].container = (struct container_spec){
            .image = bytes_str("image"), .mounts = web_mount, .mounts_n = 1};
    ask(w, 0, WIRE_APPLY, &(struct apply){.specs = specs, .specs_n = 2, .deployment = &deployment});
    assert_true(world_done(w));
}

static void deploy(struct world *w, unsigned migration, unsigned web)
{
    deploy_with(w, migration, web, /* web_mount= */ NULL);
}

static bool has_converged(struct world *w, const char *service)
{
    const struct catalog *c = &w->nodes[0].control->context.catalog;
    struct progress p;

    progress_compute(c, world_service(w, 0, service), &p);
    return progress_has_converged(c, world_service(w, 0, service), &p);
}

static struct world *start_shop(unsigned hosts)
{
    struct world *w = world_new(hosts);

    deploy(w, 1, 1);
    run_migration(w, 1, 0);
    assert_true(runs(w, "shop-web", 1));
    return w;
}

static void a_running_migration_has_not_converged(void **state)
{
    (void)state;
    struct world *w = start_shop(1);

    deploy(w, 2, 1);
    world_pass(w, 6 * KITH_MIN);
    assert_false(has_converged(w, "shop-migrate"));
    run_migration(w, 2, 0);
    assert_true(has_converged(w, "shop-migrate"));
    world_free(w);
}

static const struct stack_service *list_services(struct world *w)
{
    const struct stack_list *list =
        world_question(w, 0, WIRE_GET_STACKS, &(struct get_stacks){bytes_str("shop")});

    return list->stacks->services;
}

static void a_deploy_awaits_the_first_copy_unless_that_fails(void **state)
{
    (void)state;
    for (unsigned run = 0; run < 3; run++) {
        struct world *w = cluster_new(HOSTS);
        bool is_update = run > 0, fails = run == 2;

        for (unsigned k = 0; fails && k < HOSTS; k++)
            pool_disks_settings(w)->failing[k] = POOL_TASK_BIT(POOL_TASK_RECEIVE);
        if (is_update)
            shop_release(w, (struct shop){.db = 1, .web = 1});
        shop_deploy(w, (struct shop){.db = 1, .web = 1, .copies = true});
        world_until(w, list_services(w)->settled, 2 * SOON);
        const struct volume_info *v = cluster_info(w, 0, "shop_orders");

        assert_int_equal(v->copies_n, 1);
        assert_true(fails ? v->copies->error.len > 0 : v->copies->time_ms > 0);
        cluster_free(w);
    }
}

static void the_running_image_is_listed_during_a_migration(void **state)
{
    (void)state;
    struct mount_spec tmpfs = {.kind = MOUNT_KIND_TMPFS, .target = bytes_str("/tmp")};
    struct world *w = world_new(1);

    shop_release(w, (struct shop){.migration = 1, .web = 1});
    deploy_with(w, 2, 2, &tmpfs);
    world_pass(w, SOON);
    assert_has(list_services(w)[1].image, "app");
    run_migration(w, 2, 0);
    assert_has(list_services(w)[1].image, "image");
    world_free(w);
}

static void only_a_restart_interrupts_a_migration(void **state)
{
    (void)state;
    struct world *w = start_shop(HOSTS);

    deploy(w, 2, 2);
    world_pass(w, SOON);
    deploy(w, 3, 3);
    world_pass(w, SOON);
    assert_true(runs(w, "shop-migrate", 2) && !runs(w, "shop-migrate", 3));
    change(w, CHANGE(RESTART, "shop-migrate", ));
    run_migration(w, 3, 0);
    assert_true(runs(w, "shop-web", 3));
    world_free(w);
}

static void restart_and_scale_report_what_happens_during_a_migration(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    shop_release(w, (struct shop){.migration = 1, .web = 1});
    shop_deploy(w, (struct shop){.migration = 2, .web = 2, .extra_sites = 2});
    world_pass(w, SOON);
    ask(w, 0, WIRE_CHANGE, CHANGE(RESTART, "shop-web", ));
    accepted(w, "waits for the migration");
    ask(w, 0, WIRE_CHANGE, CHANGE(SCALE, "shop-web", .count = 2));
    accepted(w, "from 1 to 2");
    world_pass(w, SOON);
    assert_int_equal(world_with(w, "shop-web", "VERSION=1;"), 2);
    world_free(w);
}

static void a_migration_on_a_lost_host_is_repeated_only_on_request(void **state)
{
    (void)state;
    struct world *w = start_shop(HOSTS);

    deploy(w, 2, 2);
    world_pass(w, SOON);
    unsigned lost = world_host_of(w, "shop-migrate"), other = (lost + 1) % HOSTS;

    world_power_off(w, lost);
    world_pass(w, 6 * KITH_MIN);
    assert_int_equal(world_running(w, "shop-migrate"), 0);
    assert_true(runs(w, "shop-web", 1));
    const struct stack_list *list =
        world_question(w, other, WIRE_GET_STACKS, &(struct get_stacks){bytes_str("shop")});

    assert_has(list->stacks->services->waiting_for, "`kith restart shop-migrate`");
    assert_string_equal(arena_str(&w->kept, list->stacks->services->state), "down");
    ask(w, other, WIRE_CHANGE, CHANGE(RESTART, "shop-migrate", ));
    run_migration(w, 2, 0);
    assert_true(runs(w, "shop-web", 2));
    world_free(w);
}

/* The row that says so is deleted with its host. */
static void a_completed_migration_is_not_repeated_when_its_host_is_forgotten(void **state)
{
    (void)state;
    for (int is_reverted = 0; is_reverted <= 1; is_reverted++) {
        struct world *w = world_new(HOSTS);

        shop_release(w, (struct shop){.migration = 1, .web = 1});
        shop_deploy(w, (struct shop){.migration = 2, .web = 2, .crashes = is_reverted});
        world_until(w, runs(w, "shop-migrate", 2), SOON);
        unsigned lost = world_host_of(w, "shop-migrate"), other = (lost + 1) % HOSTS;

        run_migration(w, 2, 0);
        world_pass(w, 4 * SOON);
        world_power_off(w, lost);
        world_pass(w, SOON);
        size_t mark = world_log_end(w);

        world_forget(w, lost, other);
        world_pass(w, 4 * SOON);
        assert_false(world_logged(w, "start shop-migrate", mark));
        assert_true(runs(w, "shop-web", is_reverted ? 1 : 2));
        const struct stack_info *stack =
            ((const struct stack_list *)world_question(w, other, WIRE_GET_STACKS,
                                                       &(struct get_stacks){bytes_str("shop")}))
                ->stacks;

        for (uint32_t k = 0; k < stack->services_n; k++)
            assert_true(stack->services[k].settled);
        shop_send(w, other, (struct shop){.migration = 3, .web = 3});
        run_migration(w, 3, 0);
        assert_true(runs(w, "shop-web", 3));
        world_free(w);
    }
}

static void a_restart_repeats_a_completed_migration(void **state)
{
    (void)state;
    struct world *w = start_shop(HOSTS);

    world_pass(w, SOON);
    ask(w, 0, WIRE_CHANGE, CHANGE(RESTART, "shop-migrate", ));
    world_until(w, runs(w, "shop-migrate", 1), SOON);
    world_free(w);
}

static void a_drain_waits_for_a_migration_and_does_not_repeat_it(void **state)
{
    (void)state;
    for (int status = 0; status <= 1; status++) {
        struct world *w = start_shop(HOSTS);

        deploy(w, 2, 1);
        world_pass(w, SOON);
        unsigned host = world_host_of(w, "shop-migrate");
        struct ulid drain = change(w, CHANGE(DRAIN, "", .node = bytes_str(w->nodes[host].name)));

        world_pass(w, SOON);
        assert_int_equal(state_of(w, 0, drain), COMMAND_STATE_ACCEPTED);
        run_migration(w, 2, status);
        assert_int_equal(state_of(w, 0, drain), COMMAND_STATE_DONE);
        assert_int_equal(world_running(w, "shop-migrate"), 0);
        deploy(w, 3, 3);
        world_until(w, runs(w, "shop-migrate", 3), SOON);
        assert_int_not_equal(world_host_of(w, "shop-migrate"), host);
        world_free(w);
    }
}

static void the_previous_version_outlives_a_failed_migration(void **state)
{
    (void)state;
    struct world *w = start_shop(HOSTS);

    deploy(w, 2, 2);
    run_migration(w, 2, 1);
    end_processes(w, "shop-web", 1);
    world_pass(w, SOON);
    assert_true(runs(w, "shop-web", 1));
    unsigned host = world_host_of(w, "shop-web");

    world_power_off(w, host);
    world_until(w, runs(w, "shop-web", 1), SOON);
    world_restart_empty(w, host);
    world_pass(w, SOON);
    deploy(w, 3, 3);
    run_migration(w, 3, 0);
    assert_true(runs(w, "shop-web", 3) && world_running(w, "shop-web") == 1);
    world_free(w);
}

static void a_volume_moves_after_the_migration_with_the_last_version(void **state)
{
    (void)state;
    struct mount_spec mount = {
        .kind = MOUNT_KIND_VOLUME, .target = bytes_str("/srv"), .volume = bytes_str("uploads")};

    for (unsigned web = 2; web <= 3; web++) {
        struct world *w = start_shop(HOSTS);

        deploy_with(w, 2, 2, &mount);
        run_migration(w, 2, 0);
        deploy_with(w, 3, web, &mount);
        world_until(w, runs(w, "shop-migrate", 3), SOON);
        unsigned home = world_host_of(w, "shop-web");
        struct ulid drain = change(w, CHANGE(DRAIN, "", .node = bytes_str(w->nodes[home].name)));

        world_pass(w, 10 * KITH_MIN);
        assert_int_equal(world_running_on(w, home, "shop-web"), 1);
        run_migration(w, 3, 1);
        world_until(w, state_of(w, 0, drain) == COMMAND_STATE_DONE, SOON);
        assert_true(runs(w, "shop-web", 2) && world_host_of(w, "shop-web") != home);
        world_free(w);
    }
}

static void a_volume_of_the_running_version_cannot_be_removed(void **state)
{
    (void)state;
    struct mount_spec mount = {
        .kind = MOUNT_KIND_VOLUME, .target = bytes_str("/srv"), .volume = bytes_str("uploads")};
    struct change_volume removal = {.action = VOLUME_ACTION_REMOVE, .name = mount.volume};
    struct world *w = start_shop(1);

    deploy_with(w, 2, 2, &mount);
    run_migration(w, 2, 0);
    deploy(w, 3, 3);
    world_pass(w, SOON);
    assert_null(world_question(w, 0, WIRE_CHANGE_VOLUME, &removal));
    assert_true(world_refused(w, "a previous version of shop-web"));
    change(w, CHANGE(STOP, "shop-web", ));
    assert_non_null(world_question(w, 0, WIRE_CHANGE_VOLUME, &removal));
    world_free(w);
}

static void a_reboot_does_not_wait_for_a_failed_migration(void **state)
{
    (void)state;
    for (unsigned web = 1; web <= 2; web++) {
        struct world *w = start_shop(1);

        deploy(w, 2, web);
        run_migration(w, 2, 1);
        world_power_off(w, 0);
        world_restart_empty(w, 0);
        world_until(w, runs(w, "shop-web", 1), SOON);
        world_free(w);
    }
}

static void a_stopped_service_stays_down_during_the_migration(void **state)
{
    (void)state;
    struct world *w = start_shop(1);

    world_trait(w, "shop-web", TRAIT_DEAF);
    change(w, CHANGE(STOP, "shop-web", ));
    const struct rollout *r =
        world_question(w, 0, WIRE_GET_ROLLOUT, &(struct get_rollout){bytes_str("shop-web")});

    assert_has(r->waiting_for, "slot 0 on a has yet to stop");
    world_pass(w, SOON);
    deploy(w, 2, 2);
    world_pass(w, SOON);
    assert_int_equal(world_running(w, "shop-web"), 0);
    world_free(w);
}

static void the_drain_of_a_dead_host_names_the_data_that_it_waits_for(void **state)
{
    (void)state;
    struct world *w = world_new(HOSTS);

    shop_release(w, (struct shop){.db = 15, .web = 1});
    unsigned host = world_host_of(w, "shop-db");

    world_power_off(w, host);
    world_pass(w, SOON);
    ask(w, (host + 1) % HOSTS, WIRE_CHANGE,
        CHANGE(DRAIN, "", .node = bytes_str(w->nodes[host].name)));
    accepted(w, "the host is down, and has the data of shop-db");
    world_free(w);
}

struct history {
    uint64_t seed;
    unsigned deployed, migrated; /* the newest version of each */
};

static void check_for(struct world *w, const struct history *h, kith_time duration_us)
{
    for (kith_time end_us = w->now_us + duration_us; w->now_us < end_us;) {
        bool early = false;

        world_pass(w, 100 * KITH_MS);
        for (unsigned version = h->migrated + 1; version <= h->deployed; version++)
            early = early || runs(w, "shop-web", version);
        if (early || world_running(w, "shop-migrate") > 1) {
            world_complain(w, "one migration at a time, and before its version of web");
            fail_msg("seed %llu", (unsigned long long)h->seed);
        }
    }
}

static void take_random_step(struct world *w, struct rng *rng, struct history *h)
{
    unsigned host = (unsigned)rng_below(rng, HOSTS);

    switch (rng_below(rng, 7)) {
    case 0:
        for (unsigned version = h->migrated; version <= h->deployed; version++)
            h->migrated = runs(w, "shop-migrate", version) ? version : h->migrated;
        end_processes(w, "shop-migrate", 0);
        break;
    case 1:
        end_processes(w, "shop-migrate", 1);
        break;
    case 2:
        end_processes(w, "shop-web", 1);
        break;
    case 3:
        world_power_off(w, host);
        check_for(w, h, (kith_time)rng_below(rng, SOON));
        world_restart_empty(w, host);
        break;
    case 4:
        change(w, CHANGE(DRAIN, "", .node = bytes_str(w->nodes[host].name)));
        check_for(w, h, SOON);
        change(w, CHANGE(UNDRAIN, "", .node = bytes_str(w->nodes[host].name)));
        break;
    default:
        h->deployed++;
        deploy(w, h->deployed, h->deployed);
    }
}

static void the_site_survives_random_deploys_and_faults(void **state)
{
    (void)state;
    const char *seeds = getenv("KITH_SEEDS");

    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : SEEDS); seed++) {
        struct world *w = start_shop(HOSTS);
        struct history h = {seed, 1, 1};
        struct rng rng;

        rng_seed(&rng, seed);
        for (int step = 0; step < STEPS; step++) {
            take_random_step(w, &rng, &h);
            check_for(w, &h, (kith_time)rng_below(&rng, SOON));
            world_until(w, world_running(w, "shop-web") > 0, SOON);
        }
        world_free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_running_migration_has_not_converged),
        cmocka_unit_test(a_deploy_awaits_the_first_copy_unless_that_fails),
        cmocka_unit_test(the_running_image_is_listed_during_a_migration),
        cmocka_unit_test(only_a_restart_interrupts_a_migration),
        cmocka_unit_test(restart_and_scale_report_what_happens_during_a_migration),
        cmocka_unit_test(a_migration_on_a_lost_host_is_repeated_only_on_request),
        cmocka_unit_test(a_completed_migration_is_not_repeated_when_its_host_is_forgotten),
        cmocka_unit_test(a_restart_repeats_a_completed_migration),
        cmocka_unit_test(a_drain_waits_for_a_migration_and_does_not_repeat_it),
        cmocka_unit_test(the_previous_version_outlives_a_failed_migration),
        cmocka_unit_test(a_volume_moves_after_the_migration_with_the_last_version),
        cmocka_unit_test(a_volume_of_the_running_version_cannot_be_removed),
        cmocka_unit_test(a_reboot_does_not_wait_for_a_failed_migration),
        cmocka_unit_test(a_stopped_service_stays_down_during_the_migration),
        cmocka_unit_test(the_drain_of_a_dead_host_names_the_data_that_it_waits_for),
        cmocka_unit_test(the_site_survives_random_deploys_and_faults),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
