/* Traefik's labels, as the routes that they become in the model. long_traefik.py compares their behaviour. */
#include "formats/compose/translate.h"

#include "formats/compose/model_json.h"
#include "loading.h"

#include <stdlib.h>

#define ON "x-kith: {traefik: true}\n"
#define PROXY(more)                                                                                \
    "  proxy: {image: 'traefik:v3', ports: ['80:80', '443:443', '127.0.0.1:81:81'], " more "}\n"
#define FLAGS(more)                                                                                \
    "command: ['--entryPoints.web.address=:80', '--entrypoints.tls.address=:443', " more "]"
#define APP          "  app:\n    image: app\n    labels:\n    - traefik.enable=true\n"
#define ROUTER(text) "    - traefik.http.routers." text "\n"
#define USE(text)    "    - traefik.http.middlewares." text "\n"
#define SITE         APP ROUTER("a.rule=Host(`a.example`)")
#define STACK        ON "services:\n"
#define WITH(text)   STACK SITE ROUTER("a.middlewares=m") USE("m." text)
#define PROVIDER(file)                                                                             \
    PROXY(FLAGS("--providers.file.filename=/" file) ", volumes: [./" file ":/" file "]")
#define ANN "ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ="

static struct loading l;
static struct translated result;

static bool try_translate(const char *text)
{
    loading_end(&l);
    return loading_begin(&l, text) &&
           compose_translate(&result, &l.c, &l.project, &(struct translate_options){0});
}

/* Returns the routes of `app`. */
static const struct tree *translate(const char *text)
{
    if (!try_translate(text))
        fail_msg("%s", buf_cstr(&l.c.errors));
    return tree_find(l.project.model, "services.app.x-kith.ingress");
}

static void refuse(const char *text, const char *expected)
{
    if (try_translate(text))
        fail_msg("this was accepted:\n%s", text);
    assert_contains(buf_cstr(&l.c.errors), expected);
}

static void assert_note(const char *part)
{
    const struct tree *note;

    TREE_EACH (note, result.notes) {
        if (strstr(note->key, part))
            return;
    }
    fail_msg("no note has \"%s\"", part);
}

static const char *first_of(const struct tree *routes, const char *path)
{
    const struct tree *item = tree_item(tree_find(tree_item(routes, 0), path), 0);

    return item ? item->text : "";
}

static void without_the_setting_the_plan_names_it(void **state)
{
    (void)state;
    assert_null(translate("services:\n" SITE));
    assert_note("app: Traefik's labels have no effect");
    assert_note("x-kith: {traefik: true}");
}

static void the_socket_is_refused_with_a_replacement(void **state)
{
    (void)state;
    refuse("services:\n" PROXY("volumes: [/var/run/docker.sock:/s]"), "x-kith: {traefik: true}");
    refuse(
        "services: {w: {image: containrrr/watchtower, volumes: [/var/run/docker.sock:/s]}}",
        "`kith release auto-update on` replaces it; to omit this service, give it `profiles: [docker]`");
}

static void the_proxy_is_left_out_but_its_settings_apply(void **state)
{
    (void)state;
    const struct tree *routes = translate("networks: {edge: {external: true}}\n" STACK PROXY(FLAGS(
        "--entrypoints.tls.http.tls, --entrypoints.tls.http.middlewares, staff@docker, --entrypoints.web.http.redirections.entryPoint.to=tls") ", networks: [edge], volumes: [/var/run/docker.sock:/s], labels: {traefik.http.middlewares.staff.basicAuth.users: '" ANN
                                                                                                                                               "'}") "  app: {image: app, depends_on: [proxy], networks: [edge], expose: [9000, 8000],\n"
                                                                                                                                                     "        deploy: {labels: {Traefik.HTTP.Routers.A.Rule: 'Host(`A.example`,`b.example`)'}}}\n");

    assert_int_equal(result.count, 1);
    assert_int_equal(result.specs->meta_n, 0);
    assert_false(result.specs->network.networks[0].external);
    assert_true(bytes_equal_str(result.specs->mesh.port, "p8000"));
    assert_int_equal(routes->count, 1);
    assert_string_equal(first_of(routes, "host"), "a.example");
    assert_string_equal(first_of(routes, "basic_auth.users"), ANN);
    assert_true(tree_is(routes->items[0], "redirect", "301"));
}

static void every_source_of_static_configuration_protects(void **state)
{
    static const char *const sources[] = {
        STACK PROXY("volumes: [./traefik.yml:/etc/traefik/traefik.yml]"),
        STACK PROXY("volumes: [./traefik.yml:/t.yml], command: --configFile=/t.yml"),
        STACK PROXY("profiles: [docker], " FLAGS(
            "--entrypoints.web.http.middlewares=lan, --entrypoints.web.asDefault")),
        STACK PROXY(
            "environment: {TRAEFIK_ENTRYPOINTS_WEB_ADDRESS: ':80', TRAEFIK_ENTRYPOINTS_WEB_HTTP_MIDDLEWARES: lan}"),
        "x-kith: {traefik: {command: [--entrypoints.web.http.middlewares=lan]}}\nservices:\n",
    };
    struct arena mem = {0};

    (void)state;
    for (size_t i = 0; i < sizeof(sources) / sizeof(*sources); i++) {
        const char *text =
            arena_printf(&mem, "%s" SITE USE("lan.ipallowlist.sourcerange=10.0.0.0/8"), sources[i]);

        assert_string_equal(first_of(translate(text), "allow_from"), "10.0.0.0/8");
    }
    arena_deinit(&mem);
}

static void only_what_traefik_exposes_gets_routes(void **state)
{
    (void)state;
    assert_null(translate(
        STACK
            PROXY(FLAGS("--providers.docker.exposedByDefault=false")) "  app:\n    image: app\n    labels:\n" ROUTER(
                "a.rule=Host(`a.example`)")));
    assert_note("Traefik would not expose it");
    assert_null(translate(
        STACK PROXY(FLAGS("'--providers.docker.constraints=Label(`zone`,`public`)'")) SITE));
}

#define PORT(name, text)                                                                           \
    ROUTER(name ".service=" name)                                                                  \
    "    - traefik.http.services." name ".loadbalancer.server." text "\n"
#define TWO_PORTS(scheme)                                                                          \
    STACK SITE PORT("a", "port=80") ROUTER("b.rule=Host(`b.example`)")                             \
        PORT("b", "port=90") "    - traefik.http.services.b.loadbalancer.server.scheme=" scheme    \
                             "\n"

static void a_service_may_have_an_http_and_an_h2c_port(void **state)
{
    (void)state;
    const struct tree *routes = translate(TWO_PORTS("h2c"));

    assert_true(tree_is(tree_find(l.project.model, "services.app.x-kith"), "mesh", "grpc"));
    assert_true(tree_is(routes->items[0], "protocol", "http"));
    assert_null(tree_get(routes->items[1], "protocol"));
    refuse(TWO_PORTS("https"), "https for all ports");
}

static void a_router_without_tls_serves_no_https(void **state)
{
    (void)state;
    const struct tree *routes = translate(
        STACK PROXY(FLAGS("")) SITE ROUTER("a.middlewares=up") USE("up.redirectscheme.scheme=https")
            ROUTER("b.rule=Host(`a.example`) && PathPrefix(`/public`)") ROUTER("b.tls=true"));

    assert_int_equal(routes->count, 1);
    assert_true(tree_is(routes->items[0], "path", "/public"));
}

static void the_printed_model_has_the_routes(void **state)
{
    (void)state;
    translate(WITH("basicauth.users=" ANN));
    json_t *model = compose_model_json(&l.project, &l.mem);
    char *text = json_dumps(model, 0);

    assert_string_equal(first_of(translate(text), "basic_auth.users"), ANN);
    free(text);
    json_decref(model);
}

static void the_setting_supplies_what_the_file_lacks(void **state)
{
    (void)state;
    const struct tree *routes = translate(
        "x-kith: {traefik: {hosts: [a.example], entrypoints: {edge: https},\n"
        "                   labels: {traefik.http.middlewares.lan.ipallowlist.sourcerange: 10.0.0.1}}}\n"
        "services:\n" APP ROUTER("a.rule=PathPrefix(`/`)") ROUTER("a.entrypoints=edge")
            ROUTER("a.middlewares=lan@file"));

    assert_string_equal(first_of(routes, "host"), "a.example");
    assert_string_equal(first_of(routes, "allow_from"), "10.0.0.1");
}

static void an_unseen_entry_point_may_redirect(void **state)
{
    (void)state;
    const struct tree *routes = translate(STACK SITE ROUTER("a.entrypoints=web,websecure"));

    assert_null(tree_get(routes->items[0], "redirect"));
    assert_note("HTTP is redirected to HTTPS");
    assert_true(
        tree_is(translate(STACK SITE ROUTER("a.entrypoints=web"))->items[0], "redirect", "false"));
    routes = translate(STACK PROXY(FLAGS("--entrypoints.tls.http.tls")) SITE);
    assert_true(tree_is(routes->items[0], "redirect", "false"));
}

static void patterns_become_wildcards(void **state)
{
    static const char *const cases[][2] = {
        {"HostRegexp(`{sub:[a-z0-9-]+}.a.example`)", "*.a.example"},
        {"HostRegexp(`{sub}.a.example`)", "*.a.example"},
        {"HostRegexp(`^.+\\.a-b\\.example$$`)", "*.a-b.example"},
        {"HostRegexp(`(?i)^([^.]+)[.]A[.]example$$`)", "*.a.example"},
        {"HostRegexp(`^(?:.*\\.)?a\\.example$$`)", "a.example"},
        {"Host(`*.a.example`) && Host(`b.a.example`)", "b.a.example"},
        {"HostRegexp(`{any:.+}`)", "*"},
        {"PathPrefix(`/`)", "*"},
    };
    struct arena mem = {0};

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const char *text = arena_printf(&mem, STACK APP ROUTER("a.rule=%s"), cases[i][0]);

        assert_string_equal(first_of(translate(text), "host"), cases[i][1]);
    }
    arena_deinit(&mem);
}

static void replicas_get_a_sticky_cookie(void **state)
{
    (void)state;
    translate(STACK SITE
              "    - traefik.http.services.a.loadbalancer.sticky.cookie.name=pin\n"
              "    - traefik.http.services.a.loadbalancer.sticky.cookie.sameSite=Strict\n"
              "    - traefik.http.services.a.loadbalancer.sticky.cookie.maxAge=60\n"
              "    deploy: {replicas: 2}\n");
    const struct mesh_sticky *sticky = &result.specs->mesh.sticky;

    assert_true(sticky->enabled && bytes_equal_str(sticky->cookie, "pin"));
    assert_int_equal(sticky->same_site, COOKIE_SAME_SITE_STRICT);
    assert_int_equal(sticky->max_age_ms, 60000);
}

/* `kith scale` adds replicas without a deploy. */
static void one_replica_gets_a_sticky_cookie_too(void **state)
{
    (void)state;
    translate(STACK SITE "    - traefik.http.services.a.loadbalancer.sticky.cookie.name=pin\n");
    assert_true(result.specs->mesh.sticky.enabled);
}

static void ignored_files_are_not_read(void **state)
{
    (void)state;
    assert_non_null(
        translate("x-kith: {traefik: {ignore_files: true}}\nservices:\n" PROVIDER("nas.yml") SITE));
}

static void what_may_protect_a_route_is_never_dropped(void **state)
{
    static const char *const cases[][2] = {
        {STACK SITE ROUTER("a.middlewares=m@file") USE("m.compress=true"),
         "compose.yaml:8:7: traefik.http.routers.a.middlewares cannot"},
        {WITH("plugin.bouncer.enabled=true"), "m.plugin.bouncer.enabled cannot"},
        {WITH("basicauth.users=${EMPTY}"), "has no users"},
        {WITH("basicauth.usersfile=/users"), "usersfile cannot"},
        {WITH("ipallowlist.sourcerange=,"), "needs a value"},
        {WITH("ipallowlist.sourcerange=::1") USE("m.ipallowlist.ipstrategy.depth=1"),
         "depth cannot"},
        {WITH("ipallowlist.sourcerange=everyone"), "compose.yaml:9:7"},
        {WITH("compress=true") USE("m.basicauth.users=" ANN), "users cannot"},
        {WITH("headers.allowedhosts=a.example"), "allowedhosts cannot"},
        {WITH("forwardauth.address=https://sso.example/"), "address cannot"},
        {WITH("chain.middlewares=m,m"), "contains itself"},
        {WITH("chain.middlewares=s,f") USE("s.stripprefix.prefixes=/a")
             USE("f.forwardauth.address=http://app"),
         "before strip_prefix"},
        {WITH("chain.middlewares=x,y") USE("x.ipallowlist.sourcerange=::1")
             USE("y.ipwhitelist.sourcerange=::2"),
         "only one allow_from"},
        {WITH("basicauth.users=" ANN) ROUTER("b.rule=Host(`a.example`)"), "also matches"},
        {WITH("basicauth.users=" ANN) ROUTER("a.priority=99")
             ROUTER("b.rule=Host(`a.example`) && Path(`/x`)"),
         "a.priority cannot"},
        {STACK SITE ROUTER("a.middleware=m"), "a.middleware cannot"},
        {STACK SITE ROUTER("a.tls.options=mutual@file"), "client certificates"},
        {STACK SITE ROUTER("a.entrypoints=vpn"), "a.entrypoints cannot"},
        {STACK PROXY(FLAGS("'--entrypoints.http.address=:81'")) SITE ROUTER("a.entrypoints=http"),
         "a.entrypoints cannot"},
        {STACK PROXY(FLAGS("--entrypoints.tls.http.tls.options=mutual")) SITE,
         "client certificates"},
        {STACK PROXY(FLAGS("--providers.file.directory=/d")) SITE, "ignore_files"},
        {STACK PROXY("volumes: [/srv/traefik:/etc/traefik]") SITE, "ignore_files"},
        {STACK PROXY("build: .") SITE, "`ignore_files: true` there"},
        {STACK "  app:\n    image: app\n    labels:\n" ROUTER("a.rule=Host(`a.example`)"),
         "add the label traefik.enable"},
        {STACK SITE "    - traefik.frontend.auth.basic=x\n", "Traefik 1"},
        {STACK SITE "    x-kith: {ingress: b.example}\n", "under x-kith too"},
        {STACK APP ROUTER("a.rule=Host(`a.example`) && ClientIP(`::1`)"), "not by ClientIP"},
        {STACK APP ROUTER("a.rule=Host(`a.example`) && !Path(`/x`)"), "no negation"},
        {STACK APP ROUTER("a.rule=HostRegexp(`^[0-9]+\\.a\\.example$$`)"), "list the names"},
        {STACK APP ROUTER("a.rule=HostRegexp(`{sub:(a|b)}.a.example`)"), "list the names"},
        {STACK APP ROUTER("a.rule=Host(`a*.a.example`)"), "whole first label"},
        {WITH("basicauth.users=" ANN) ROUTER("a.priority=1") ROUTER("b.rule=PathPrefix(`/`)"),
         "Traefik may prefer it"},
        {STACK PROVIDER("mutual.toml") SITE ROUTER("a.tls=true"), "client certificates"},
        {STACK PROVIDER("template.yml") SITE, "the template /template.yml"},
        {STACK PROVIDER("nas.yml") SITE, "http.routers.nas.service cannot"},
        {STACK PROXY("command: --providers.file.filename=/d.yml") SITE, "ignore_files"},
        {"x-kith: {traefik: {project: ../edge}}\nservices:\n" SITE, "no Compose file at /edge"},
        {"x-kith: {traefik: {project: base.yaml}}\nservices:\n" SITE,
         "no service with Traefik's image"},
        {STACK APP ROUTER("a.rule=Host(`a.example`"),
         "compose.yaml:7:7: traefik.http.routers.a.rule cannot be translated: the rule is malformed"},
        {"x-kith: {traefik: {host: a}}\nservices:\n" SITE, "x-kith.traefik is true"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        refuse(cases[i][0], cases[i][1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_the_setting_the_plan_names_it),
        cmocka_unit_test(the_socket_is_refused_with_a_replacement),
        cmocka_unit_test(the_proxy_is_left_out_but_its_settings_apply),
        cmocka_unit_test(every_source_of_static_configuration_protects),
        cmocka_unit_test(only_what_traefik_exposes_gets_routes),
        cmocka_unit_test(a_service_may_have_an_http_and_an_h2c_port),
        cmocka_unit_test(a_router_without_tls_serves_no_https),
        cmocka_unit_test(the_printed_model_has_the_routes),
        cmocka_unit_test(the_setting_supplies_what_the_file_lacks),
        cmocka_unit_test(an_unseen_entry_point_may_redirect),
        cmocka_unit_test(patterns_become_wildcards),
        cmocka_unit_test(replicas_get_a_sticky_cookie),
        cmocka_unit_test(one_replica_gets_a_sticky_cookie_too),
        cmocka_unit_test(ignored_files_are_not_read),
        cmocka_unit_test(what_may_protect_a_route_is_never_dropped),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    loading_end(&l);
    return failed;
}
