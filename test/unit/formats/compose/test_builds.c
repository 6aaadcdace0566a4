#include "formats/compose/builds.h"

#include "core/wire/image_reference.h"
#include "formats/compose/deployment.h"
#include "loading.h"

#include <stdio.h>
#include <string.h>

#define HOUR_MS INT64_C(3600000)
#define NOW_MS  (1000 * HOUR_MS)

static struct loading l;
static struct translated result;
static struct translate_options options;

static bool translate(const char *keys, enum compose_building building)
{
    char text[1024];

    loading_end(&l);
    snprintf(text, sizeof(text), "name: shop\nservices: {Web: {%s}}\n", keys);
    options = (struct translate_options){.building = building};
    return loading_begin(&l, text) && compose_translate(&result, &l.c, &l.project, &options);
}

static void keys_become_arguments(void **state)
{
    (void)state;
    struct buf all = {0};

    assert_true(translate(
        "build: {context: /src, args: {A: 'b c; d', UNSET: null}, no_cache: true, pull: false, ssh: [default, k=/key], "
        "extra_hosts: ['db=::1'], ulimits: {nofile: 7}, shm_size: 1k, target: x}",
        BUILDING_BY_POLICY));
    for (const struct build_option *o = result.builds->options; o; o = o->next)
        buf_printf(&all, "%s|", o->argument);
    assert_string_equal(
        buf_cstr(&all),
        "--file=/src/Dockerfile|--build-arg=A=b c; d|--no-cache|--shm-size=1024|--target=x|"
        "--ssh=default|--ssh=k=/key|--add-host=db:::1|--ulimit=nofile=7:7|");
    assert_string_equal(result.builds->image, "shop-web");
    buf_deinit(&all);
}

static void unsupported_builds_are_rejected(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"build: {privileged: true}", "build.privileged"},
        {"build: {additional_contexts: {a: 'service:b'}}", "build.additional_contexts"},
        {"build: {dockerfile: a, dockerfile_inline: b}", "exclude each other"},
        {"build: {ssh: ['k=/a,b']}", "comma"},
        {"build: ., image: 'oci:/a:b'", "cannot be called"},
        {"build: ./a, image: x}, other: {build: ./b, image: x", "different images"},
        {"image: x, pull_policy: sometimes", "pull_policy"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_false(translate(cases[i][0], BUILDING_BY_POLICY));
        assert_contains(buf_cstr(&l.c.errors), cases[i][1]);
    }
}

static void flags_and_the_policy_decide_what_is_built(void **state)
{
    (void)state;
    static const struct {
        const char *keys;
        enum compose_building building;
        bool built;
    } cases[] = {
        {"build: ., image: x", BUILDING_BY_POLICY, true},
        {"build: ., image: x, pull_policy: never", BUILDING_BY_POLICY, true},
        {"build: ., image: x, pull_policy: always", BUILDING_BY_POLICY, false},
        {"build: ., image: x, pull_policy: if_not_present", BUILDING_BY_POLICY, false},
        {"build: ., image: x, pull_policy: always", BUILDING_ALWAYS, true},
        {"build: ., pull_policy: always", BUILDING_BY_POLICY, true},
        {"build: ., pull_policy: build", BUILDING_NEVER, false},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_true(translate(cases[i].keys, cases[i].building));
        assert_int_equal(result.builds != NULL, cases[i].built);
    }
}

static void the_hosts_platform_is_preferred(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"build: .", "linux/arm"},
        {"build: {platforms: [linux/arm64, linux/arm/v7]}", "linux/arm/v7"},
        {"build: {platforms: [linux/s390x]}", "linux/s390x"},
        {"build: ., platform: linux/amd64", "linux/amd64"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_true(translate(cases[i][0], BUILDING_BY_POLICY));
        assert_string_equal(compose_build_platform(result.builds, bytes_str("arm"), &l.mem),
                            cases[i][1]);
    }
}

static struct bytes digest_of(char digit)
{
    char *text = arena_printf(&l.mem, COMPOSE_UNBUILT);

    text[strlen(text) - 1] = digit;
    return bytes_str(text);
}

static bool ask_registry(void *arg, struct image_metadata *images, uint32_t count,
                         struct arena *mem, struct buf *why)
{
    (void)arg, (void)count, (void)mem, (void)why;
    if (!images->digest.len)
        images->digest = digest_of('e');
    return true;
}

static void the_policy_decides_where_an_image_comes_from(void **state)
{
    (void)state;
    static const struct {
        const char *policy;
        int deployed_hours; /* ago; 0: never */
        bool pushed, pull;
        char source; /* a: pushed, d: deployed, e: the registry, 0: refused */
    } cases[] = {
        {"missing", 0, false, false, 'e'},
        {"missing", 900, false, false, 'd'},
        {"missing", 1, false, true, 'e'},
        {"missing", 1, true, true, 'a'},
        {"always", 1, true, false, 'e'},
        {"never", 0, false, false, 0},
        {"never", 1, false, true, 'd'},
        {"never", 0, true, false, 'a'},
        {"daily", 23, false, false, 'd'},
        {"daily", 25, false, false, 'e'},
        {"daily", 1, false, true, 'e'},
        {"weekly", 167, false, false, 'd'},
        {"every_2h30m", 2, false, false, 'd'},
        {"every_2h30m", 3, false, false, 'e'},
        {"refresh, pull_refresh_after: 2h", 1, false, false, 'd'},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        char keys[100];

        snprintf(keys, sizeof(keys), "image: x, pull_policy: %s", cases[i].policy);
        assert_true(translate(keys, BUILDING_BY_POLICY));
        struct image_metadata known = {.reference = bytes_str("x"),
                                       .digest = digest_of('d'),
                                       .resolved_ms = NOW_MS - cases[i].deployed_hours * HOUR_MS};
        struct image_metadata pushed = {.reference = bytes_str("x"),
                                        .digest = digest_of('a'),
                                        .pushed = bytes_str("pushed:cluster/x:latest")};
        struct stack_info stack = {.images = &known, .images_n = cases[i].deployed_hours > 0};
        struct compose_resolver resolver = {.run = ask_registry,
                                            .deployed = &stack,
                                            .pushed = cases[i].pushed ? &pushed : NULL,
                                            .now_ms = NOW_MS,
                                            .pull = cases[i].pull};

        assert_int_equal(compose_resolve(&result, &l.c, &l.project, &options, &resolver),
                         cases[i].source != 0);
        if (cases[i].source &&
            !bytes_equal(result.specs->container.digest, digest_of(cases[i].source)))
            fail_msg("case %zu has " BYTES_FMT, i, BYTES_ARG(result.specs->container.digest));
        assert_int_equal(image_reference_is_pushed(result.specs->container.image),
                         cases[i].source == 'a');
    }
}

static void pushed_names_are_normalized(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"app", "pushed:stack/s/app:latest"},
        {"localhost/app:1", "pushed:stack/s/app:1"},
        {"docker.io/library/postgres:16", "pushed:stack/s/postgres:16"},
        {"host:5000/app", "pushed:stack/s/host:5000/app:latest"},
        {"pushed:service/web/app", "pushed:service/web/app:latest"},
        {"pushed:cluster/app:1", "pushed:cluster/app:1"},
        {"oci:/srv:app", ""},
        {"app@" COMPOSE_UNBUILT, ""},
        {"app:", ""},
        {"-app", ""},
        {"", ""},
    };
    struct image_owner owner = {IMAGE_OWNER_STACK, bytes_str("s")};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_string_equal(
            arena_str(&l.mem, image_reference_for_push(owner, bytes_str(cases[i][0]), &l.mem)),
            cases[i][1]);
    assert_false(image_reference_is_pushed(bytes_str("pushed:stack/../app:1")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_become_arguments),
        cmocka_unit_test(unsupported_builds_are_rejected),
        cmocka_unit_test(flags_and_the_policy_decide_what_is_built),
        cmocka_unit_test(the_hosts_platform_is_preferred),
        cmocka_unit_test(the_policy_decides_where_an_image_comes_from),
        cmocka_unit_test(pushed_names_are_normalized),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    loading_end(&l);
    return failed;
}
