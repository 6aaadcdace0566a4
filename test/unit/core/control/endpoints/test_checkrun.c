#include "core/control/endpoints/checkrun.h"

#include "core/wire/effect.h"
#include "world.h"

#include "test.h"

#include <string.h>

#define TARGET "127.0.0.1:80"
#define ASKED  "asks " TARGET "@a"

static struct check_plan plan = {.kind = CHECK_PLAN_KIND_TCP,
                                 .target = {(const uint8_t *)TARGET, sizeof(TARGET) - 1},
                                 .interval_ms = 1000};

/* A service of this name with one check, at the first node. */
static bool has(struct world *w, const char *service, const struct check_plan *p, uint32_t reap_ms)
{
    struct endpoint_check check = {.id = bytes_str(service),
                                   .plan = p,
                                   .deregister_after_ms = reap_ms,
                                   .health = ENDPOINT_HEALTH_CRITICAL};
    struct register_endpoint request = {.service = bytes_str(service),
                                        .name = bytes_str(service),
                                        .checks = &check,
                                        .checks_n = 1,
                                        .append_checks = true};
    struct buf payload = {0};

    register_endpoint_encode(&payload, &request);
    world_request(w, 0, WIRE_REGISTER_ENDPOINT, buf_bytes(&payload));
    buf_deinit(&payload);
    return w->reply_kind == WIRE_REGISTERED;
}

/* As the other node has it; "" when it is gone. */
static const char *health(struct world *w, const char *service)
{
    struct arena mem = {0};
    struct row row = {0};
    struct registration_row r;
    struct wire_error err;
    const char *ret = "";

    while (state_walk(w->nodes[1].state, TABLE_ID_REGISTRATION, &row)) {
        if (!(row.flags & ROW_TOMBSTONE) &&
            registration_row_decode(&r, row.value, &mem, &err) == 0 &&
            bytes_equal_str(r.name, service))
            ret = endpoint_health_name(r.health);
    }
    arena_deinit(&mem);
    return ret;
}

#define IS(w, service, wanted) (strcmp(health(w, service), wanted) == 0)

static unsigned times_asked(struct world *w, size_t from)
{
    unsigned n = 0;

    while ((from = world_logged(w, ASKED, from)) > 0)
        n++;
    return n;
}

static void check_runs_at_its_interval_and_writes_only_changes(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    assert_true(has(w, "db", &plan, 0));
    world_until(w, IS(w, "db", "passing"), 1 * KITH_SEC);
    size_t before = world_log_end(w);

    world_pass(w, 10 * KITH_SEC);
    assert_in_range(times_asked(w, before), 9, 11);
    assert_true(has(w, "db", &plan, 0)); /* said again it stays as it was found */
    assert_string_equal(health(w, "db"), "passing");
    world_trait(w, TARGET, TRAIT_SICK);
    world_until(w, IS(w, "db", "critical"), 2 * KITH_SEC);
    world_trait(w, TARGET, 0);
    world_until(w, IS(w, "db", "passing"), 2 * KITH_SEC);
    world_trait(w, TARGET, TRAIT_MUTE); /* an answer that never comes is a bad one */
    world_until(w, IS(w, "db", "critical"),
                CHECKRUN_TIMEOUT + CHECKRUN_RESULT_GRACE + 2 * KITH_SEC);
    world_free(w);
}

static void consecutive_results_change_the_status(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct check_plan slow = plan;

    slow.success_threshold = 3;
    slow.failure_threshold = 3;
    assert_true(has(w, "db", &slow, 3000));
    world_pass(w, 1500 * KITH_MS);
    assert_string_equal(health(w, "db"), "critical");
    world_until(w, IS(w, "db", "passing"), 1 * KITH_SEC);
    world_trait(w, TARGET, TRAIT_SICK);
    world_pass(w, 1500 * KITH_MS);
    assert_string_equal(health(w, "db"), "passing");
    world_until(w, IS(w, "db", "critical"), 2 * KITH_SEC);
    world_until(w, IS(w, "db", ""), 4 * KITH_SEC); /* for reap_ms in a row */
    size_t end = world_log_end(w);

    world_pass(w, 5 * KITH_SEC);
    assert_int_equal(times_asked(w, end), 0);
    world_free(w);
}

static void alias_check_mirrors_its_target(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct check_plan alias = {.kind = CHECK_PLAN_KIND_ALIAS, .target = bytes_str("db")};

    assert_true(has(w, "like", &alias, 0));
    world_pass(w, 500 * KITH_MS);
    assert_string_equal(health(w, "like"), "critical");
    assert_true(has(w, "db", &plan, 0));
    world_until(w, IS(w, "like", "passing"), 1 * KITH_SEC);
    world_trait(w, TARGET, TRAIT_SICK);
    world_until(w, IS(w, "like", "critical"), 2 * KITH_SEC);
    world_free(w);
}

static void script_checks_and_foreign_targets_are_rejected(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct bytes program = bytes_str("true");
    struct check_plan script = {.kind = CHECK_PLAN_KIND_SCRIPT, .argv = &program, .argv_n = 1};
    struct check_plan other = plan;

    other.target = bytes_str("192.0.2.1:80");
    assert_false(has(w, "db", &script, 0));
    assert_false(has(w, "db", &other, 0));
    assert_true(has(w, "db", &plan, 0));
    world_free(w);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(check_runs_at_its_interval_and_writes_only_changes),
        cmocka_unit_test(consecutive_results_change_the_status),
        cmocka_unit_test(alias_check_mirrors_its_target),
        cmocka_unit_test(script_checks_and_foreign_targets_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
