/* A project is recorded, and translated again without its files and its environment. */
#include "formats/compose/replay.h"

#include "loading.h"

#include <stdio.h>

static struct loading l;
static struct translated services;
static struct translate_options options;
static struct get_plan request;

static int end_loading(void **state)
{
    (void)state;
    loading_end(&l);
    return 0;
}

static void record_project(const char *text)
{
    struct compose_options given = {
        .files = {.read = loading_read, .type = loading_type, .arg = &l},
        .working_directory = "/app",
        .environment = (const char *const[]){"TAG=1", "TOKEN=hunter2", NULL}};

    l = (struct loading){.c.mem = &l.mem, .text = text};
    options = (struct translate_options){.building = BUILDING_BY_POLICY};
    struct recording *r = recording_new(&l.c, &given);

    if (!recording_load(r, &l.project, &services, &options) ||
        !compose_build_request(&request, &l.c, &l.project, &services, &options))
        fail_msg("%s", buf_cstr(&l.c.errors));
    recording_finish(r, &l.project, &services, &options, &request);
    assert_true(request.deployment.source.len > 0);
    l.text = NULL;
}

/* Returns the errors. `stored` may be NULL. */
static const char *replay_project(const struct variable_info *stored)
{
    struct replay *r = arena_alloc(&l.mem, sizeof(*r));

    assert_true(
        replay_open(r, &l.c, &(struct release_source){.source = request.deployment.source}));
    (void)replay_load(r, "app",
                      &(struct variable_list){.variables = stored, .variables_n = stored != NULL},
                      &l.project, &services, &options);
    return buf_cstr(&l.c.errors);
}

static void traefik_and_extends_give_the_same_service(void **state)
{
    (void)state;
    record_project(
        "x-kith: {traefik: true}\n"
        "services:\n"
        "  proxy: {image: 'traefik:v3', ports: ['80:80'], volumes: ['./traefik.yml:/etc/traefik/traefik.yml']}\n"
        "  web:\n"
        "    extends: {file: base.yaml, service: a}\n"
        "    env_file: web.env\n"
        "    expose: [80]\n"
        "    labels:\n"
        "    - traefik.http.routers.a.rule=Host(`v${TAG}.example`)\n"
        "    - traefik.http.middlewares.lan.ipallowlist.sourcerange=10.0.0.0/8\n");
    assert_string_equal(replay_project(NULL), "");
    assert_int_equal(services.specs->mesh.routes_n, 1);
    assert_true(wire_equal(&service_spec_struct, services.specs, request.specs));
    assert_true(wire_equal(&bundle_struct, services.bundles, request.deployment.bundles));
}

static void the_secrets_of_a_build_are_not_recorded(void **state)
{
    (void)state;
    record_project("services: {web: {build: {context: ., secrets: [npm]}}}\n"
                   "secrets: {npm: {environment: TOKEN}}\n");
    assert_null(
        memmem(request.deployment.source.data, request.deployment.source.len, "hunter2", 7));
    assert_string_equal(replay_project(NULL), "");
    assert_null(services.builds);
}

static void a_secret_is_refused_outside_the_bundle(void **state)
{
    static const char *const keys[] = {"ports: ['${TAG}:80']", "labels: {a: $TAG}",
                                       "build: {args: [TAG]}", "label_file: web.env",
                                       "pre_stop: [{command: a, user: $TAG}]"};

    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
        char text[128];

        snprintf(text, sizeof(text), "services: {web: {image: a, %s}}", keys[i]);
        record_project(text);
        assert_contains(replay_project(&(struct variable_info){.name = bytes_str("TAG")}),
                        "TAG is a secret variable");
        assert_string_equal(replay_project(&(struct variable_info){
                                .name = bytes_str("TAG"), .plain = true, .value = bytes_str("2")}),
                            "");
        end_loading(state);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(traefik_and_extends_give_the_same_service, end_loading),
        cmocka_unit_test_teardown(the_secrets_of_a_build_are_not_recorded, end_loading),
        cmocka_unit_test(a_secret_is_refused_outside_the_bundle),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
