#include "core/control/requests/score.h"

#include "core/wire/gen/graph.h"
#include "world.h"

#include <string.h>

#include "test.h"

static const struct health_report *health(struct world *w, const char *of)
{
    const struct health_report *r =
        world_question(w, 0, WIRE_GET_HEALTH, &(struct get_health){.subject = bytes_str(of)});
    uint32_t points = 0, most = 0;

    for (uint32_t k = 0; r && k < r->parts_n; k++) {
        points += r->parts[k].points;
        most += r->parts[k].max_points;
        assert_true(r->parts[k].why.len > 0);
    }
    assert_true(!r || r->state == HEALTH_STATE_IDLE || (points == r->score && most == 100));
    return r;
}

static struct world *shop(void)
{
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_edges(w, "db", 1, ""), world_edges(w, "cache", 1, ""),
                                   world_edges(w, "api", 3, "db cache?")};

    world_apply(w, 0, specs, 3);
    world_pass(w, 10 * KITH_SEC);
    return w;
}

static void test_a_score_is_the_sum_of_its_parts(void **state)
{
    struct world *w = shop();

    (void)state;
    assert_true(health(w, "")->score == 100 && health(w, "")->state == HEALTH_STATE_HEALTHY);
    assert_int_equal(health(w, "")->items_n, 6);
    world_sick(w, 1, "api", true);
    world_trait(w, "cache", TRAIT_SICK);
    world_pass(w, 10 * KITH_SEC);
    const struct health_report *api = health(w, "api"), *all = health(w, "");

    assert_int_equal(api->score, 40 + 20 + 13);
    assert_true(bytes_equal_str(api->parts[2].why, "it wants cache, which is not serving"));
    assert_true(api->items_n == 3 && api->items[0].state == HEALTH_STATE_DOWN);
    assert_true(health(w, "cache")->score == 0 && health(w, "cache")->state == HEALTH_STATE_DOWN);
    assert_true(health(w, "b")->parts[0].points < health(w, "b")->parts[0].max_points);
    assert_int_equal(all->parts[0].points, 60 * (100 + 0 + 73) / 300);
    assert_true(all->state == HEALTH_STATE_DEGRADED &&
                bytes_equal_str(all->items[0].name, "cache"));
    world_free(w);
}

static void test_exit_lowers_the_score_for_ten_minutes(void **state)
{
    struct world *w = shop();
    struct node *n = &w->nodes[world_host_of(w, "db")];

    (void)state;
    shell_exit(n, shell_find(n, instance_id(service_first_instance(world_service(w, 0, "db")))), 1);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(health(w, "db")->score, 80);
    world_pass(w, SCORE_STEADY_AFTER);
    assert_int_equal(health(w, "db")->score, 100);
    world_free(w);
}

static void test_stopped_service_has_no_score_and_a_dead_host_scores_zero(void **state)
{
    struct world *w = shop();

    (void)state;
    world_change(w, 0, COMMAND_KIND_STOP, "api", 0, false);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(health(w, "api")->state, HEALTH_STATE_IDLE);
    assert_int_equal(health(w, "")->score, 100);
    world_power_off(w, 2);
    world_pass(w, KITH_MIN);
    assert_true(health(w, "c")->state == HEALTH_STATE_DOWN && health(w, "c")->score == 0);
    assert_int_equal(health(w, "")->score, 60 + 25 * 2 / 3 + 15);
    assert_null(health(w, "nothing"));
    assert_true(world_refused(w, "there is no service, host or instance nothing"));
    assert_null(health(w, "db/7"));
    world_free(w);
}

static bool is_affected_by_loss(struct world *w, const char *service, const char *lost)
{
    const struct impact_list *impact =
        world_question(w, 0, WIRE_GET_IMPACT, &(struct get_impact){.name = bytes_str(lost)});

    for (uint32_t k = 0; k < impact->services_n; k++) {
        if (bytes_equal_str(impact->services[k].service, service)) {
            assert_int_equal(impact->services[k].effect, IMPACT_EFFECT_DEGRADES);
            return true;
        }
    }
    return false;
}

static void test_impact_and_score_agree_about_depends_on(void **state)
{
    static const struct {
        const char *lost;
        uint32_t api, web; /* their scores without it */
    } cases[] = {{"db", 93, 100}, {"cache", 93, 100}, {"mail", 93, 100}, {"migrate", 100, 100}};
    const struct start_dependency of_web = {.service = bytes_str("api")};
    const struct start_dependency of_api[] = {
        {.service = bytes_str("db"), .condition = START_CONDITION_HEALTHY},
        {.service = bytes_str("cache"), .optional = true},
        {.service = bytes_str("migrate"), .condition = START_CONDITION_COMPLETED},
        {.service = bytes_str("absent"), .optional = true}};

    (void)state;
    for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++) {
        struct world *w = world_new(1);
        struct node *n = &w->nodes[0];
        struct service_spec specs[] = {
            world_edges(w, "api", 1, "mail?"), world_edges(w, "web", 1, ""),
            world_edges(w, "migrate", 1, ""),  world_edges(w, "db", 1, ""),
            world_edges(w, "cache", 1, ""),    world_edges(w, "mail", 1, "")};

        specs[0].depends_on = of_api;
        specs[0].depends_on_n = 4;
        specs[1].depends_on = &of_web;
        specs[1].depends_on_n = 1;
        specs[2].on_exit = ON_EXIT_NEVER;
        world_apply(w, 0, specs, 6);
        world_pass(w, 10 * KITH_SEC);
        shell_exit(
            n, shell_find(n, instance_id(service_first_instance(world_service(w, 0, "migrate")))),
            0);
        world_pass(w, KITH_MIN);
        assert_int_equal(health(w, "web")->score, 100);
        assert_int_equal(is_affected_by_loss(w, "api", cases[k].lost), cases[k].api < 100);
        assert_int_equal(is_affected_by_loss(w, "web", cases[k].lost), cases[k].web < 100);
        world_change(w, 0, COMMAND_KIND_STOP, cases[k].lost, 0, false);
        world_pass(w, KITH_MIN);
        assert_int_equal(health(w, "api")->score, cases[k].api);
        assert_int_equal(health(w, "web")->score, cases[k].web);
        world_free(w);
    }
}

static void forecast_memory(struct world *w, unsigned node, kith_time full_in_us)
{
    struct metric_value one = {.series = bytes_str("instance/db/0/memory_full_in"),
                               .value = (uint64_t)full_in_us,
                               .unit = METRIC_UNIT_MS};

    for (int step = 0; step < 6; step++) {
        struct turn t = world_begin(&w->nodes[node]);

        control_on_measurements(w->nodes[node].control, &t,
                                &(struct event_measure){.metrics = &one, .metrics_n = 1});
        world_finish(&w->nodes[node], &t);
        t = world_begin(&w->nodes[node]);
        control_on_sample(w->nodes[node].control, &t); /* evaluates the rules */
        world_finish(&w->nodes[node], &t);
        world_pass(w, 10 * KITH_SEC);
    }
}

static void test_a_leak_lowers_the_score_on_every_host(void **state)
{
    struct world *w = shop();
    unsigned home = world_host_of(w, "db");

    (void)state;
    forecast_memory(w, home, KITH_HOUR);
    for (unsigned node = 0; node < 3; node++) {
        const struct health_report *db = world_question(
            w, node, WIRE_GET_HEALTH, &(struct get_health){.subject = bytes_str("db")});

        assert_int_equal(db->score, 80);
        assert_true(bytes_equal_str(db->items[0].why, "it will reach its memory limit"));
    }
    assert_int_equal(health(w, "api")->score, 100);
    forecast_memory(w, home, 100 * KITH_HOUR);
    assert_int_equal(health(w, "db")->score, 100);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_score_is_the_sum_of_its_parts),
        cmocka_unit_test(test_exit_lowers_the_score_for_ten_minutes),
        cmocka_unit_test(test_stopped_service_has_no_score_and_a_dead_host_scores_zero),
        cmocka_unit_test(test_impact_and_score_agree_about_depends_on),
        cmocka_unit_test(test_a_leak_lowers_the_score_on_every_host),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
