#include "core/control/placement/impact.h"

#include "world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "test.h"

#define SERVICES 7

static const char *const names[SERVICES] = {"s0", "s1", "s2", "s3", "s4", "s5", "s6"};

static const struct impact_list *impact(struct world *w, const char *name)
{
    return world_question(w, 0, WIRE_GET_IMPACT, &(struct get_impact){.name = bytes_str(name)});
}

static enum impact_effect effect_on(const struct impact_list *all, const char *name)
{
    for (uint32_t k = 0; k < all->services_n; k++) {
        if (bytes_equal_str(all->services[k].service, name))
            return all->services[k].effect;
    }
    return IMPACT_EFFECT_NONE;
}

/* Each service may require earlier ones, and optionally depend on any other. */
static struct world *random_graph(struct rng *rng)
{
    static const char *const kinds[] = {"?", "", ":wait", ":restart", ":stop"};
    struct world *w = world_new(2);
    struct service_spec specs[SERVICES];

    for (unsigned k = 0; k < SERVICES; k++) {
        struct buf edges = {0};

        for (unsigned j = 0; j < SERVICES; j++) {
            if (j != k && rng_below(rng, j < k ? 2 : 8) == 0)
                buf_printf(&edges, "%s%s ", names[j], kinds[j < k ? rng_below(rng, 5) : 0]);
        }
        specs[k] = world_edges(w, names[k], 1, buf_cstr(&edges));
        buf_deinit(&edges);
    }
    world_apply(w, 0, specs, SERVICES);
    world_pass(w, 5 * KITH_SEC);
    return w;
}

static uint32_t restarts_of(struct world *w, const char *name)
{
    return world_says(w, service_first_instance(world_service(w, 0, name)))->restarts;
}

/* Runs on KITH_SEEDS random graphs. */
static void test_predicted_impact_occurs_and_services_recover(void **state)
{
    const char *wanted = getenv("KITH_SEEDS");
    unsigned seen[IMPACT_EFFECT_DOWN + 1] = {0};

    (void)state;
    for (uint64_t seed = 0; seed < (wanted ? strtoull(wanted, NULL, 10) : 20); seed++) {
        struct rng rng;

        rng_seed(&rng, seed);
        struct world *w = random_graph(&rng);
        const char *lost = names[rng_below(&rng, 3)];
        const struct impact_list *said = impact(w, lost);

        world_trait(w, lost, TRAIT_SICK);
        world_pass(w, 10 * KITH_SEC);
        for (unsigned k = 0; k < SERVICES; k++) {
            enum impact_effect effect = effect_on(said, names[k]);

            seen[effect]++;
            if (world_healthy(w, 0, names[k]) != (effect < IMPACT_EFFECT_UNREADY) ||
                world_running(w, names[k]) != (effect != IMPACT_EFFECT_STOPS))
                fail_msg("seed %llu: %s was said to be: %s", (unsigned long long)seed, names[k],
                         impact_effect_name(effect));
        }
        world_trait(w, lost, 0);
        world_pass(w, 15 * KITH_SEC);
        for (unsigned k = 0; k < SERVICES; k++) {
            enum impact_effect effect = effect_on(said, names[k]);

            assert_int_equal(world_healthy(w, 0, names[k]), 1);
            assert_true(effect != IMPACT_EFFECT_RESTARTS || restarts_of(w, names[k]) > 0);
            assert_true(effect != IMPACT_EFFECT_NONE || restarts_of(w, names[k]) == 0);
        }
        world_free(w);
    }
    for (unsigned k = 0; k <= IMPACT_EFFECT_DOWN; k++)
        assert_true(seen[k] > 0);
}

static bool says(struct world *w, const struct get_what_if *request, const char *line)
{
    const struct why *answer = world_question(w, 0, WIRE_GET_WHAT_IF, request);
    bool found = false;

    for (uint32_t k = 0; k < answer->lines_n; k++)
        found = found || bytes_starts(answer->lines[k], bytes_str(line));
    return found;
}

static void test_impact_what_if_and_exposure_agree_about_a_host(void **state)
{
    (void)state;
    for (int has_data = 0; has_data < 2; has_data++) {
        struct world *w = world_new(3);
        struct service_spec specs[] = {world_edges(w, "db", 1, ""),
                                       world_edges(w, "api", 3, "db:stop"),
                                       world_edges(w, "web", 3, "api?")};

        specs[0].data = has_data ? DATA_KIND_PERSISTENT : DATA_KIND_CACHE;
        world_apply(w, 0, specs, 3);
        world_pass(w, 20 * KITH_SEC);
        const char *host = w->nodes[world_host_of(w, "db")].name;
        struct bytes lose = bytes_str(host);
        struct get_what_if one = {.lost_hosts = &lose, .lost_hosts_n = 1}, each = {0};

        assert_int_equal(effect_on(impact(w, host), "api"), has_data ? IMPACT_EFFECT_STOPS : 0);
        assert_int_equal(effect_on(impact(w, host), "web"), has_data ? IMPACT_EFFECT_DEGRADES : 0);
        assert_int_equal(says(w, &one, "api stops: it needs db"), has_data);
        assert_int_equal(
            says(w, &each, "of the services that depend on this, 1 would be down and 1 degraded"),
            has_data);
        assert_int_equal(says(w, &one, "until then api stops: it needs db"), !has_data);
        assert_null(impact(w, "nothing"));
        assert_true(world_refused(w, "there is no service or host nothing"));
        world_free(w);
    }
}

static void test_moved_instance_cannot_start_without_its_dependency(void **state)
{
    struct world *w = world_new(1);
    struct service_spec specs[] = {world_edges(w, "db", 1, ""), world_edges(w, "api", 1, "db")};

    (void)state;
    specs[0].data = DATA_KIND_PERSISTENT;
    world_apply(w, 0, specs, 2);
    world_pass(w, 5 * KITH_SEC);
    world_join(w);
    world_pass(w, 5 * KITH_SEC);
    assert_int_equal(effect_on(impact(w, "db"), "api"), IMPACT_EFFECT_DEGRADES);
    assert_int_equal(effect_on(impact(w, "a"), "api"), IMPACT_EFFECT_DOWN);
    world_free(w);
}

static void test_dependency_that_is_already_down_blocks_restarts(void **state)
{
    struct world *w = world_new(1);
    struct service_spec db = world_edges(w, "db", 1, ""), api = world_edges(w, "api", 1, "db");

    (void)state;
    world_apply(w, 0, (struct service_spec[]){db, api}, 2);
    world_pass(w, 5 * KITH_SEC);
    world_join(w);
    db.count = 0;
    api.count = 2; /* the second one waits on the new host */
    world_apply(w, 0, &db, 1);
    world_pass(w, 10 * KITH_SEC);
    world_apply(w, 0, &api, 1);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(world_running(w, "api"), 1);
    assert_int_equal(effect_on(impact(w, "a"), "api"), IMPACT_EFFECT_DOWN);
    assert_int_equal(impact(w, "b")->services_n, 0);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_predicted_impact_occurs_and_services_recover),
        cmocka_unit_test(test_impact_what_if_and_exposure_agree_about_a_host),
        cmocka_unit_test(test_dependency_that_is_already_down_blocks_restarts),
        cmocka_unit_test(test_moved_instance_cannot_start_without_its_dependency),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
