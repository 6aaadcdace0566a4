#include "core/control/services/dedicated_uid.h"

#include "../world.h"
#include "lib/base/own_user.h"
#include "test.h"

static uint32_t id_of(struct world *w, const char *service)
{
    return target_spec(&w->nodes[0].control->context.catalog, world_service(w, 0, service))
        ->dedicated_uid;
}

static uint32_t assigned(struct world *w, struct service_spec spec, bool limited)
{
    struct rng rng;

    rng_seed(&rng, 1);
    dedicated_uid_assign(&w->nodes[0].control->context.catalog, &rng, &spec, 1, limited);
    return spec.dedicated_uid;
}

static void an_id_stays_until_another_user_is_named(void **state)
{
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("db", 1, NULL);

    (void)state;
    world_apply(w, 0, &spec, 1);
    assert_int_equal(id_of(w, "db"), 0);
    spec.user = bytes_str("auto");
    world_apply(w, 0, &spec, 1);
    uint32_t id = id_of(w, "db");

    assert_true(own_user_is_dedicated(id));
    spec.user = (struct bytes){0};
    world_apply(w, 0, &spec, 1);
    assert_int_equal(id_of(w, "db"), id);
    assert_int_equal(assigned(w, spec, /* limited= */ true), id);
    spec.user = bytes_str("postgres");
    spec.dedicated_uid = id;
    world_apply(w, 0, &spec, 1);
    assert_int_equal(id_of(w, "db"), 0);
    world_free(w);
}

static void user_ids_are_not_shared_between_services(void **state)
{
    struct world *w = world_new(1);
    struct service_spec victim = world_spec("victim", 1, NULL), spec = world_spec("a", 1, NULL);

    (void)state;
    victim.dedicated_uid =
        assigned(w, spec, /* limited= */ true); /* the first that this seed draws */
    world_apply(w, 0, &victim, 1);
    assert_int_equal(id_of(w, "victim"), victim.dedicated_uid);
    const uint32_t wishes[] = {0, 1, victim.dedicated_uid,
                               own_user_builtin_id(bytes_str("kith-nats"))};

    for (size_t i = 0; i < sizeof(wishes) / sizeof(*wishes); i++) {
        spec.dedicated_uid = wishes[i];
        uint32_t id = assigned(w, spec, /* limited= */ true);

        assert_true(id >= OWN_USER_FIRST && own_user_is_dedicated(id) &&
                    id != victim.dedicated_uid);
    }
    spec.container.image = bytes_str("nginx");
    assert_int_equal(assigned(w, spec, /* limited= */ true), 0);
    world_free(w);
}

static void the_text_names_the_id(void **state)
{
    static const char *const others[] = {"",        ":",           "0:0",  "60900",
                                         "60900:0", "60900:60901", "auto", "6308233216:6308233216"};
    struct service_spec spec = {.name = bytes_str("kith-nats")};
    struct arena mem = {0};

    (void)state;
    assert_true(bytes_equal_str(dedicated_uid_format_user(&spec, &mem), "60900:60900"));
    spec.user = bytes_str("nats");
    assert_true(bytes_equal_str(dedicated_uid_format_user(&spec, &mem), "nats"));
    spec.dedicated_uid = OWN_USER_FIRST;
    assert_int_equal(own_user_parse(dedicated_uid_format_user(&spec, &mem)), OWN_USER_FIRST);
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        assert_int_equal(own_user_parse(bytes_str(others[i])), 0);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_id_stays_until_another_user_is_named),
        cmocka_unit_test(user_ids_are_not_shared_between_services),
        cmocka_unit_test(the_text_names_the_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
