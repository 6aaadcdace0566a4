#include "core/control/placement/what_if.h"
#include "core/control/placement/what_if_apply.h"

#include "lib/base/rng.h"
#include "world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "test.h"

#define HOSTS    8
#define SERVICES 5

/* Some services are stateful, and some are too large for half of the hosts. */
static struct world *busy(struct rng *rng)
{
    struct world *w = world_new(HOSTS);
    struct service_spec specs[SERVICES];
    static const char *const names[SERVICES] = {"s0", "s1", "s2", "s3", "s4"};

    for (unsigned k = 0; k < SERVICES; k++) {
        specs[k] = world_spec(names[k], 1 + (uint32_t)rng_below(rng, 4), NULL);
        specs[k].data = k % 2 ? DATA_KIND_PERSISTENT : DATA_KIND_CACHE;
        specs[k].resources.cpu_millis = 100 * (uint64_t)rng_below(rng, 6);
    }
    world_apply(w, 0, specs, SERVICES);
    for (unsigned k = 0; k < SERVICES; k++)
        world_until(w, world_healthy(w, 0, names[k]) == specs[k].count, 10 * KITH_SEC);
    world_run(w, 20 * KITH_SEC);
    return w;
}

static const struct instance *serves(const struct world *w, const struct what_if_slot *slot)
{
    const struct catalog *c = &w->nodes[0].control->context.catalog;
    const struct service *s = catalog_get(c, &slot->service->id);
    const struct placement *p = catalog_placement(s, &slot->slot);
    const struct instance *i = p ? catalog_placed_instance(c, p) : NULL;

    return i && instance_is_healthy(c, i) ? i : NULL;
}

/* For one of its service's slots: which of two goes to which of two hosts is decided by the host that is missed
 * first. */
static bool is_foretold(const struct what_if *said, const struct instance *i)
{
    for (uint32_t k = 0; k < said->count; k++) {
        if (ulid_equal(&said->slots[k].service->id, &i->service->id) &&
            ulid_equal(&said->slots[k].to, instance_node(i)))
            return true;
    }
    return false;
}

/* Host `missed_by` detects the failure first, and decides before the others know. */
static void power_off(struct world *w, unsigned host, unsigned missed_by)
{
    world_crash(w, host);
    world_darken(w, host);
    world_dead(w, host, missed_by);
}

/* Predicts the loss of two or three hosts, and then causes it. The same slots must be down, and nearly all others on
 * their predicted hosts. Runs on KITH_WORLDS clusters. */
static void test_host_loss_matches_the_prediction(void **state)
{
    (void)state;
    const char *wanted = getenv("KITH_WORLDS");
    uint64_t worlds = wanted ? strtoull(wanted, NULL, 10) : 40;
    unsigned moved = 0, elsewhere = 0, waited = 0;

    for (uint64_t seed = 1; seed <= worlds; seed++) {
        struct rng rng;
        struct arena mem = {0};
        struct what_if said;
        struct ulid lost[3];

        rng_seed(&rng, seed);
        struct world *w = busy(&rng);
        struct control *c = w->nodes[0].control;
        uint32_t lost_n = 3 - (uint32_t)rng_below(&rng, 4) / 2;
        struct turn t = world_begin(&w->nodes[0]);

        for (uint32_t k = 0; k < lost_n; k++)
            lost[k] = w->nodes[HOSTS - 1 - k].id;
        what_if_simulate_loss(&c->scheduler, &c->context, &t, lost, lost_n, &said, &mem);
        world_finish(&w->nodes[0], &t);
        for (uint32_t k = 0; k < lost_n; k++)
            power_off(w, HOSTS - 1 - k, (unsigned)rng_below(&rng, HOSTS - lost_n));
        world_pass(w, 20 * KITH_SEC);
        for (uint32_t k = 0; k < said.count; k++) {
            const struct what_if_slot *slot = &said.slots[k];
            const struct instance *i = serves(w, slot);

            assert_int_equal(i != NULL, slot->outcome == WHAT_IF_MOVES);
            moved += i != NULL;
            elsewhere += i && !is_foretold(&said, i);
            waited += slot->outcome == WHAT_IF_WAITS;
        }
        arena_deinit(&mem);
        world_free(w);
    }
    print_message("%u moved, %u of them elsewhere than said; %u waited\n", moved, elsewhere,
                  waited);
    assert_true(moved > 40 && waited > 20 && elsewhere * 20 <= moved);
}

static void ask(struct world *w, enum wire_kind kind, const struct wire_struct *type,
                const void *request, const char *part)
{
    struct buf payload = {0};

    wire_encode(&payload, type, request);
    world_request(w, 0, kind, buf_bytes(&payload));
    buf_deinit(&payload);
    if (!memmem(w->reply.data, w->reply.len, part, strlen(part)))
        fail_msg("\"%s\" is not in %.*s", part, (int)w->reply.len, (const char *)w->reply.data);
}

static void test_host_without_an_instance_is_explained(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_spec("db", 1, NULL), world_spec("web", 2, NULL)};

    specs[0].data = DATA_KIND_PERSISTENT;
    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "db") == 1 && world_healthy(w, 0, "web") == 2, 5 * KITH_SEC);
    unsigned has = world_host_of(w, "db"), none = (has + 1) % 3;
    struct get_why_not request = {.service = bytes_str("db"),
                                  .node = bytes_str(w->nodes[none].name)};

    ask(w, WIRE_GET_WHY_NOT, &get_why_not_struct, &request, "which has its data");
    request.service = bytes_str("web");
    for (unsigned k = 0; k < 3; k++) {
        request.node = bytes_str(w->nodes[k].name);
        ask(w, WIRE_GET_WHY_NOT, &get_why_not_struct, &request, "web should have 2 instances");
    }
    request.node = bytes_str("nobody");
    ask(w, WIRE_GET_WHY_NOT, &get_why_not_struct, &request, "there is no host");
    ask(w, WIRE_GET_WHAT_IF, &get_what_if_struct, &(struct get_what_if){0}, "db/0 is down until");
    struct bytes lost[] = {bytes_str(w->nodes[1].name), bytes_str(w->nodes[2].name)};

    ask(w, WIRE_GET_WHAT_IF, &get_what_if_struct,
        &(struct get_what_if){.lost_hosts = lost, .lost_hosts_n = 2},
        "no majority would be left, 1 of 3 votes");
    struct bytes repeated[] = {lost[0], lost[1], lost[0]};

    ask(w, WIRE_GET_WHAT_IF, &get_what_if_struct,
        &(struct get_what_if){.lost_hosts = repeated, .lost_hosts_n = 3},
        "no majority would be left, 1 of 3 votes");
    world_free(w);
}

static void test_a_job_waits_for_its_data(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("backup", 0, NULL);

    spec.job = (struct job_spec){.kind = JOB_KIND_EVERY, .interval_ms = 20000};
    spec.on_exit = ON_EXIT_NEVER;
    spec.data = DATA_KIND_PERSISTENT;
    world_trait(w, "backup", TRAIT_FINISHES);
    world_apply(w, 0, &spec, 1);
    world_until(w, world_logged(w, "start backup", 0), KITH_MIN);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(world_running(w, "backup"), 0);
    ask(w, WIRE_GET_WHAT_IF, &get_what_if_struct, &(struct get_what_if){0},
        "backup/0 is down until");
    world_free(w);
}

struct said {
    uint32_t starts, stays, nowhere, displaces;
    struct buf why;
};

static void note(void *arg, struct bytes service, const struct slot *slot,
                 enum what_if_placement place, const struct ulid *host, struct bytes why)
{
    struct said *s = arg;

    (void)service, (void)slot, (void)host;
    s->starts += place == WHAT_IF_STARTS;
    s->stays += place == WHAT_IF_STAYS;
    s->displaces += place == WHAT_IF_PREEMPTS;
    s->nowhere += place == WHAT_IF_NOWHERE;
    buf_reset(&s->why);
    buf_append(&s->why, why.data, why.len);
}

static struct said foresee(struct world *w, const struct service_spec *spec)
{
    struct control *c = w->nodes[0].control;
    struct turn t = world_begin(&w->nodes[0]);
    struct said said = {0};

    what_if_simulate_apply(&c->scheduler, &c->context, &t, spec, 1, note, &said);
    world_finish(&w->nodes[0], &t);
    return said;
}

/* Requests a dry run of a file, and then applies it. */
static void test_apply_matches_the_predicted_placement(void **state)
{
    (void)state;
    struct world *w = world_new(3); /* two CPUs each */
    struct service_spec spec = world_spec("web", 4, NULL);

    spec.resources.cpu_millis = 900;
    struct said said = foresee(w, &spec);

    assert_int_equal(said.starts, 4);
    buf_deinit(&said.why);
    assert_null(world_service(w, 0, "web")); /* nothing was changed */
    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "web") == 4, 10 * KITH_SEC);
    spec.count = 7;
    said = foresee(w, &spec);
    assert_int_equal(said.stays, 4);
    assert_int_equal(said.starts, 2);
    assert_int_equal(said.nowhere, 1);
    assert_non_null(strstr(buf_cstr(&said.why), "it needs 0.90 CPUs"));
    buf_deinit(&said.why);
    world_apply(w, 0, &spec, 1);
    world_run(w, 20 * KITH_SEC);
    assert_int_equal(world_healthy(w, 0, "web"), 6);
    spec = world_spec("db", 1, NULL);
    spec.resources.cpu_millis = 900;
    spec.priority = 1;
    said = foresee(w, &spec);
    assert_int_equal(said.displaces, 1);
    buf_deinit(&said.why);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_host_loss_matches_the_prediction),
        cmocka_unit_test(test_host_without_an_instance_is_explained),
        cmocka_unit_test(test_a_job_waits_for_its_data),
        cmocka_unit_test(test_apply_matches_the_predicted_placement),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
