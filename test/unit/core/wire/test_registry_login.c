#include "core/wire/registry_login.h"

#include "lib/base/name_syntax.h"
#include "test.h"

static void assert_text(struct bytes found, const char *wanted)
{
    if (!bytes_equal_str(found, wanted))
        fail_msg("'" BYTES_FMT "', not '%s'", BYTES_ARG(found), wanted);
}

static void the_registry_is_found_as_docker_finds_it(void **state)
{
    static const char *const cases[][2] = {
        {"nginx:1.25", "docker.io"},
        {"team/app", "docker.io"},
        {"index.docker.io/team/app", "docker.io"},
        {"ghcr.io/team/app:1", "ghcr.io"},
        {"localhost/app", "localhost"},
        {"registry:5000/app", "registry:5000"},
        {"oci:/srv/layout:app", ""},
        {"pushed:stack/shop/app:1", ""},
        {"", ""},
    };

    (void)state;
    for (size_t k = 0; k < sizeof(cases) / sizeof(*cases); k++)
        assert_text(registry_login_registry(bytes_str(cases[k][0])), cases[k][1]);
}

static void spellings_of_a_registry_name_one_secret(void **state)
{
    static const char *const hub[] = {"docker.io", "https://index.docker.io/v1/", "DOCKER.IO/",
                                      "http://registry-1.docker.io"};
    struct arena mem = {0};

    (void)state;
    for (size_t k = 0; k < sizeof(hub) / sizeof(*hub); k++)
        assert_text(registry_login_secret_name(bytes_str(""), bytes_str(hub[k]), &mem),
                    "registry-docker-io");
    assert_text(registry_login_secret_name(bytes_str("shop"), bytes_str("10.0.0.7:5000"), &mem),
                "shop-registry-10-0-0-7-5000");
    assert_true(label_is_valid(registry_login_secret_name(
        bytes_str("a-prefix-of-21-letter"),
        bytes_str("123456789012.dkr.ecr.eu-central-1.amazonaws.com"), &mem)));
    arena_deinit(&mem);
}

static void similar_registries_get_different_secrets(void **state)
{
    static const char *const pairs[][2] = {
        {"123456789012.dkr.ecr.eu-central-1.amazonaws.com",
         "123456789012.dkr.ecr.eu-central-2.amazonaws.com"},
        {"registry.of.a.long.company.example:5000", "registry.of.a.long.company.example:5001"},
        {"eu-hub.example", "eu.hub.example"},
        {"[::1]:5000", "[1::]:5000"},
    };
    struct arena mem = {0};

    (void)state;
    for (size_t k = 0; k < sizeof(pairs) / sizeof(*pairs); k++) {
        struct bytes a = registry_login_secret_name(bytes_str(""), bytes_str(pairs[k][0]), &mem);
        struct bytes b = registry_login_secret_name(bytes_str(""), bytes_str(pairs[k][1]), &mem);

        assert_true(label_is_valid(a) && label_is_valid(b));
        assert_false(bytes_equal(a, b));
    }
    assert_text(registry_login_secret_name(bytes_str(""), bytes_str("eu-hub.example"), &mem),
                "registry-eu-hub-example-779a827d");
    assert_text(registry_login_normalize(bytes_str("ghcr.io\nuser"), &mem), "");
    assert_false(label_is_valid(registry_login_secret_name(bytes_str(""), bytes_str("a b"), &mem)));
    arena_deinit(&mem);
}

static void a_value_has_a_registry_and_credentials(void **state)
{
    static const char *const bad[] = {"", "password", "\nuser:password", "ghcr.io\n",
                                      "ghcr.io\nuser"};
    struct bytes registry, credentials;

    (void)state;
    assert_true(registry_login_split(bytes_str("ghcr.io\nuser:a:b\nc"), &registry, &credentials));
    assert_text(registry, "ghcr.io");
    assert_text(credentials, "user:a:b\nc");
    for (size_t k = 0; k < sizeof(bad) / sizeof(*bad); k++)
        assert_false(registry_login_split(bytes_str(bad[k]), &registry, &credentials));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_registry_is_found_as_docker_finds_it),
        cmocka_unit_test(spellings_of_a_registry_name_one_secret),
        cmocka_unit_test(similar_registries_get_different_secrets),
        cmocka_unit_test(a_value_has_a_registry_and_credentials),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
