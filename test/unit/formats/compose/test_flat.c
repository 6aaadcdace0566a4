#include "formats/compose/flat.h"

#include "formats/spec/service_file.h"
#include "formats/spec/service_write.h"
#include "loading.h"

/* Converts a Compose file into notes and service files, which Kith must accept. */
static void import(const char *compose, const struct image_metadata *image, struct buf *text)
{
    struct loading l;
    struct flat_services result;
    struct service_file file;
    struct spec_errors errors;
    const struct tree *note;

    if (!loading_begin(&l, compose) ||
        !compose_flatten(&result, &l.c, &l.project, image, image != NULL))
        fail_msg("%s", buf_cstr(&l.c.errors));
    TREE_EACH (note, result.notes)
        buf_printf(text, "# %s\n", note->key);
    for (uint32_t i = 0; i < result.count; i++) {
        buf_str(text, "---\n");
        service_write(text, &result.specs[i]);
    }
    spec_errors_init(&errors, "f", buf_bytes(text), &l.mem);
    if (service_file_read(&file, buf_bytes(text), &l.mem, &errors))
        fail_msg("%u: %s in\n%s", errors.list[0].at.line, errors.list[0].message, buf_cstr(text));
    loading_end(&l);
}

static void expect(const char *compose, const char *const *parts)
{
    struct buf text = {0};

    import(compose, NULL, &text);
    for (; *parts; parts++)
        assert_contains(buf_cstr(&text), *parts);
    buf_deinit(&text);
}

static void refuse(const char *compose, const char *expected)
{
    struct loading l;
    struct flat_services result;

    assert_false(loading_begin(&l, compose) && compose_flatten(&result, &l.c, &l.project, NULL, 0));
    assert_contains(buf_cstr(&l.c.errors), expected);
    loading_end(&l);
}

static void services_know_each_other_by_their_names(void **state)
{
    (void)state;
    expect("services:\n"
           "  vote_page:\n"
           "    image: votes:${TAG}\n"
           "    depends_on: {redis: {condition: service_healthy}}\n"
           "    ports: [\"8080:80\"]\n"
           "    networks: [front, back]\n"
           "  redis:\n"
           "    image: redis:alpine\n"
           "    volumes: [redis-data:/data, ./checks:/checks:ro]\n"
           "    healthcheck: {test: /checks/redis.sh, interval: 5s}\n"
           "  api: {image: api, ports: [\"3001:3000\"]}\n"
           "  any: {image: any, ports: [5000, \"9000:9000\"], volumes: [\"~/any:/any\"]}\n"
           "  admin: {image: admin, ports: [\"127.0.0.1:8090:80\"]}\n"
           "  worker:\n"
           "    image: worker\n"
           "    environment: [\"URL=redis://redis:6379 http://api:3000/\"]\n"
           "networks: {front: , back: }\n"
           "volumes: {redis-data: }\n",
           (const char *const[]){
               "service: vote-page\n", "image: \"votes:1.25\"", "needs: [redis]",
               "hosts: {redis: \"${endpoint.redis}\"}", "ports: {http: {port: 8080, inside: 80}}",
               "wants: [redis, api]", "  - {data: /data}\n",
               "  - {host: /app/checks, at: /checks, read_only: true}\n",
               "check: {exec: [/bin/sh, \"-c\", /checks/redis.sh], every: 5s, timeout: 30s}",
               "api: it listens on port 3000 of its host, not on 3001",
               "ports: {http: {inside: 5000}, p9000: 9000}", "vote_page: omitted: networks\n",
               "  - {host: /home/ada/any, at: /any}\n",
               "admin: port 8090 listens on all addresses of its host, not only on the loopback\n",
               "redis: /app/checks must exist on every host that runs it", NULL});
}

/* Compose gives each service its own address. Here they share the host's, so the cluster must know every port in
 * use. */
static void ports_referenced_only_by_other_services_are_declared(void **state)
{
    (void)state;
    expect("services:\n"
           "  web: {image: \"api:7\", environment: {API: \"http://api:3000/v1\"}}\n"
           "  api:\n"
           "    image: \"db:15\"\n"
           "    environment: [\"DB=postgres://db:1234@db:5432/shop\", \"AT=0.0.0.0:1\"]\n"
           "    command: serve --queue queue:5672 --name queue:5x\n"
           "  db: {image: postgres, ports: [\"5433:5432\"]}\n"
           "  queue: {image: rabbitmq, ports: [\"15672:15672\"]}\n"
           "  page:\n"
           "    image: page\n"
           "    healthcheck: {test: [CMD, curl, \"http://localhost:8000/\"]}\n",
           (const char *const[]){"service: web\ncount: 1\nrun: {image: \"api:7\", hosts: {api: "
                                 "\"${endpoint.api}\"}}\nwants: [api]\n",
                                 "ports: {http: 3000}\n", "ports: {p5432: 5432}\n",
                                 "ports: {p15672: 15672, p5672: 5672}\n", "ports: {http: 8000}\n",
                                 NULL});
}

static void values_come_from_the_same_sources_as_in_compose(void **state)
{
    (void)state;
    expect("x-env: &env {SHAPE: square, LIKE: this}\n"
           "services:\n"
           "  web:\n"
           "    image: web\n"
           "    env_file: web.env\n"
           "    environment:\n"
           "      <<: *env\n"
           "      LIKE: \"${NONE:-that} and $${HOME} ${EMPTY:-empty} ${TAG:+set}\"\n"
           "    command: serve --name 'a b' \"c $$1\"\n"
           "    deploy: {replicas: 3, resources: {limits: {cpus: \"0.5\", memory: 512M}}}\n"
           "    restart: on-failure:3\n"
           "    labels: [team=web]\n"
           "    stop_grace_period: 1m30s\n"
           "  once: {image: job, profiles: [tools], build: .}\n",
           (const char *const[]){"  COLOUR: \"dark $BLUE\"\n", "  SIZE: \"1.25\"\n",
                                 "  SHAPE: square\n", "  LIKE: \"that and ${$}{HOME} empty set\"\n",
                                 "args: [serve, \"--name\", \"a b\", \"c $1\"]", "count: 3\n",
                                 "limits: {cpu: 500m, memory: 512MiB}", "on_exit: on-failure",
                                 "  team: web\n", "grace: 90s", "once: omitted: it has profiles",
                                 NULL});
}

static void no_deploy_key_is_dropped_silently(void **state)
{
    (void)state;
    expect(
        "services:\n"
        "  search:\n"
        "    image: search\n"
        "    entrypoint: [\"\"]\n"
        "    command: [serve]\n"
        "    environment: {discovery.type: single-node}\n"
        "    mem_limit: 1.5g\n"
        "    pids_limit: -1\n"
        "    healthcheck: {test: [CMD, ok], start_period: 2m}\n"
        "    deploy:\n"
        "      placement: {max_replicas_per_node: 1}\n"
        "      restart_policy: {condition: none}\n"
        "      resources: {reservations: {memory: 1g, devices: [{capabilities: [gpu]}]}}\n",
        (const char *const[]){
            "omitted: healthcheck.start_period, deploy.placement.max_replicas_per_node, deploy.resources.reservations.devices",
            "on_exit: never", "memory: 1GiB", "memory: 1536MiB", "discovery.type", NULL});
    refuse("services: {a: {image: a, depends_on: [b]}}\n",
           "1:39: depends_on: there is no service b");
}

static void shared_volume_is_reported(void **state)
{
    (void)state;
    expect("services:\n"
           "  db: {image: db, volumes: [pg:/data]}\n"
           "  side: {image: side, volumes: [{type: volume, source: pg, target: /from}]}\n"
           "volumes: {pg: }\n",
           (const char *const[]){"the volume pg is not shared with db", NULL});
}

static void invalid_projects_are_rejected(void **state)
{
    (void)state;
    refuse("services: {a: {build: .}}\n", "1:12: services.a: it has no image");
    refuse("services: {a: {image: x, privileged: true}}\n", "1:26: privileged: a container");
    refuse("services: {a: {image: \"${X?say it}\"}}\n", "1:23: X is not set: say it");
    refuse("services: {a: {image: \"${X\"}}\n", "1:23: ${ without }");
    refuse("services: {a: {image: x, env_file: no.env}}\n", "1:36: cannot read /app/no.env");
    refuse("services: {a: {image: x, command: \"'a\"}}\n", "1:35: command: a quote is not closed");
    refuse("services: {a_b: {image: x}, a-b: {image: x}}\n",
           "1:29: services.a-b: cannot derive a unique name");
    refuse("service: a\nrun: {exec: [x]}\n", "unknown key \"service\"");
}

static void a_database_does_not_want_the_service_that_shares_its_name(void **state)
{
    (void)state;
    struct buf text = {0};

    import("services:\n"
           "  db: {image: db, environment: {DATABASE: shop}}\n"
           "  shop: {image: shop, depends_on: [db]}\n",
           NULL, &text);
    assert_null(strstr(buf_cstr(&text), "wants"));
    buf_deinit(&text);
    expect("services:\n"
           "  db: {image: db, environment: {NOTIFY: \"http://shop/\"}}\n"
           "  shop: {image: shop, depends_on: [db]}\n",
           (const char *const[]){"wants: [shop]", NULL});
}

static void keys_that_affect_behaviour_are_kept_or_reported(void **state)
{
    (void)state;
    expect(
        "name: blog\n"
        "x-base: &base {cap_add: [NET_ADMIN]}\n"
        "services:\n"
        "  web: {<<: *base, image: web, pull_policy: always, logging: {driver: local},\n"
        "        stop_signal: SIGWINCH, volumes: [\"uploads:/u\"], deploy: {replicas: 2}}\n"
        "  db: {image: db, volumes: [\"./pgdata:/data\"], healthcheck: {test: [CMD-SHELL, a, b]}}\n"
        "volumes: {uploads: }\n",
        (const char *const[]){"web: omitted: pull_policy, logging, cap_add", "signal: WINCH",
                              "uploads is not shared by the replicas", "compose.project: blog",
                              "exec: [/bin/sh, \"-c\", a, b]", NULL});
    expect("services: {db: {image: db, volumes: [\"./pgdata:/data\"]}}",
           (const char *const[]){"data: state", NULL});

    struct buf many = {0};

    buf_str(&many, "services: {a: {image: a, environment: {");
    for (int i = 0; i < 130; i++)
        buf_printf(&many, "V%d: x, ", i);
    buf_str(&many, "}}}");
    refuse(buf_cstr(&many), "too large for a service file");
    buf_deinit(&many);
}

static void the_image_gives_a_port_and_warnings(void **state)
{
    (void)state;
    struct bytes port = bytes_str("3306/tcp"), volume = bytes_str("/var/lib/mysql");
    struct image_metadata image = {.reference = bytes_str("db"),
                                   .digest = bytes_str("sha256:0"),
                                   .ports = &port,
                                   .ports_n = 1,
                                   .volumes = &volume,
                                   .volumes_n = 1};
    struct buf text = {0};

    import("services: {db: {image: db}}", &image, &text);
    assert_contains(buf_cstr(&text), "ports: {p3306: 3306}");
    assert_contains(buf_cstr(&text), "keeps data in /var/lib/mysql, which has no volume");
    buf_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(services_know_each_other_by_their_names),
        cmocka_unit_test(ports_referenced_only_by_other_services_are_declared),
        cmocka_unit_test(values_come_from_the_same_sources_as_in_compose),
        cmocka_unit_test(no_deploy_key_is_dropped_silently),
        cmocka_unit_test(shared_volume_is_reported),
        cmocka_unit_test(invalid_projects_are_rejected),
        cmocka_unit_test(a_database_does_not_want_the_service_that_shares_its_name),
        cmocka_unit_test(keys_that_affect_behaviour_are_kept_or_reported),
        cmocka_unit_test(the_image_gives_a_port_and_warnings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
