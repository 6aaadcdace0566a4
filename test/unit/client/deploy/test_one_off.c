#include "../connection/staged.h"
#include "client/deploy/one_off.h"
#include "test.h"

static void the_job_has_the_image_and_the_command_but_no_aliases(void **state)
{
    struct staged *s = *state;
    struct bytes alias = bytes_str("www"), name;
    struct network_use network = {.name = bytes_str("default"), .aliases = &alias, .aliases_n = 1};
    struct service_spec web = {.name = bytes_str("shop-web"),
                               .count = 3,
                               .stack = {.name = bytes_str("shop"), .service = bytes_str("web")},
                               .container.image = bytes_str("app:1"),
                               .network = {.networks = &network, .networks_n = 1}};
    struct apply applied;

    stage_say(&s->stage, WIRE_GET_SERVICES, WIRE_SERVICES,
              &(struct services){.services = &(struct service_info){.name = web.name, .spec = &web},
                                 .services_n = 1});
    stage_say(&s->stage, WIRE_GET_INFO, WIRE_INFO, &(struct info){.version = bytes_str("9.0.0")});
    stage_say(&s->stage, WIRE_APPLY, WIRE_CHANGED, &(struct changed){.command = {{1}}});
    stage_start(&s->stage);
    assert_int_equal(one_off_create(&s->conn, "shop-web", (const char *[]){"ls", "-l"}, 2,
                                    /* no_deps= */ false, &s->mem, &name),
                     KITH_DONE);
    assert_int_equal(staged_count(s, WIRE_APPLY), 1);
    stage_asked(&s->stage, WIRE_APPLY, &applied, &s->mem);
    const struct service_spec *job = applied.specs;

    assert_true(bytes_starts(name, bytes_str("shop-web-run-")));
    assert_true(bytes_equal(job->name, name));
    assert_true(bytes_equal_str(job->container.image, "app:1"));
    assert_int_equal(job->count, 0);
    assert_int_equal(job->argv_n, 2);
    assert_true(bytes_equal_str(job->argv[1], "-l"));
    assert_int_equal(job->network.networks_n, 1);
    assert_int_equal(job->network.networks[0].aliases_n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(the_job_has_the_image_and_the_command_but_no_aliases),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
