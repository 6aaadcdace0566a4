#include "spec/compose.h"

#include "reading.h"
#include "spec/compose_text.h"
#include "spec/service_file.h"
#include "spec/service_write.h"

/* ---- the world of the tests: two variables, and a file of others ---- */

static const char *variable(void *arg, const char *name)
{
    (void)arg;
    if (strcmp(name, "TAG") == 0)
        return "1.25";
    if (strcmp(name, "HOME") == 0)
        return "/home/ada";
    return strcmp(name, "EMPTY") == 0 ? "" : NULL;
}

static bool read_file(void *arg, const char *path, struct buf *ret)
{
    (void)arg;
    if (strcmp(path, "/app/web.env") != 0)
        return false;
    buf_str(ret,
            "# of web\nexport COLOUR='dark $BLUE'\nSIZE=\"${TAG}\" \nSHAPE=round # or so\nALONE\n");
    return true;
}

static const struct compose_world world = {"/app", variable, read_file, NULL};

/* What comes of it as service files, which Kith has to take. */
static void expect(const char *compose, const char *const *parts)
{
    struct reading r;
    struct compose result;
    struct service_file file;
    struct buf text = {0};

    reading_begin(&r, compose);
    if (compose_read(&result, r.text, &world, &r.mem, &r.errors))
        fail_msg("%u: %s", r.errors.list[0].at.line, r.errors.list[0].what);
    buf_printf(&text, BYTES_FMT, BYTES_ARG(result.notes));
    size_t notes = text.len;

    for (uint32_t i = 0; i < result.count; i++) {
        buf_str(&text, "---\n");
        service_write(&text, &result.specs[i]);
    }
    for (; *parts; parts++) {
        if (!strstr(buf_cstr(&text), *parts))
            fail_msg("there is no \"%s\" in\n%s", *parts, buf_cstr(&text));
    }
    if (service_file_read(&file, bytes_of(text.data + notes, text.len - notes), &r.mem, &r.errors))
        fail_msg("%u: %s in\n%s", r.errors.list[0].at.line, r.errors.list[0].what, buf_cstr(&text));
    buf_deinit(&text);
    reading_end(&r);
}

static void refuse(const char *compose, const char *expected)
{
    struct reading r;
    struct compose result;

    reading_begin(&r, compose);
    assert_int_equal(compose_read(&result, r.text, &world, &r.mem, &r.errors), SPEC_BAD);
    assert_error(&r, 0, expected);
    reading_end(&r);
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
           "    environment: [\"URL=redis://redis:6379 http://api:3000/\"]\n",
           (const char *const[]){
               "service: vote-page\n", "image: \"votes:1.25\"", "needs: [redis]",
               "hosts: {redis: \"${endpoint.redis}\"}", "ports: {http: {port: 8080, inside: 80}}",
               "wants: [redis, api]", "  - {data: /data}\n",
               "  - {host: /app/checks, at: /checks, read_only: true}\n",
               "check: {exec: [/bin/sh, \"-c\", /checks/redis.sh], every: 5s, timeout: 30s}",
               "api: it is reached at port 3000 of its host, not at 3001",
               "ports: {http: {inside: 5000}, p9000: 9000}", "vote_page: left out: networks\n",
               "  - {host: /home/ada/any, at: /any}\n",
               "admin: port 8090 answers at all addresses of its host, not at the loopback alone\n",
               "redis: /app/checks has to be on every host that runs it", NULL});
}

/* Compose gives each service an address of its own, Kith the host's: the cluster has to know who takes which port. */
static void ports_that_only_other_services_know_are_ports(void **state)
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

static void values_come_from_where_compose_has_them(void **state)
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
                                 "  team: web\n", "grace: 90s", "once: left out: it has profiles",
                                 NULL});
}

static void nothing_of_deploy_is_dropped_without_a_word(void **state)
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
        "      resources: {reservations: {memory: 1g, devices: []}}\n",
        (const char *const[]){
            "left out: healthcheck.start_period, deploy.placement, deploy.resources.reservations.devices",
            "on_exit: never", "memory: 1GiB", "memory: 1536MiB", "discovery.type", NULL});
    refuse("services: {a: {image: a, depends_on: [b]}}\n",
           "1:39: depends_on: there is no service b");
}

static void a_shared_volume_is_told_of(void **state)
{
    (void)state;
    expect("services:\n"
           "  db: {image: db, volumes: [pg:/data]}\n"
           "  side: {image: side, volumes: [{type: volume, source: pg, target: /from}]}\n",
           (const char *const[]){"the volume pg is not shared with db", NULL});
}

static void what_cannot_be_is_refused(void **state)
{
    (void)state;
    refuse("services: {a: {build: .}}\n", "1:12: services.a: it has no image");
    refuse("services: {a: {image: x, privileged: true}}\n", "1:26: privileged: a container");
    refuse("services: {a: {image: \"${X?say it}\"}}\n", "1:24: X is not set: say it");
    refuse("services: {a: {image: \"${X\"}}\n", "1:24: ${ without }");
    refuse("services: {a: {image: x, env_file: no.env}}\n",
           "1:36: env_file: there is no /app/no.env");
    refuse("services: {a: {image: x, command: \"'a\"}}\n",
           "1:36: command: a quote in it has no end");
    refuse("services: {a_b: {image: x}, a-b: {image: x}}\n", "1:29: services.a-b: no other name");
    refuse("service: a\nrun: {exec: [x]}\n", "0:0: this is no Compose file");
}

static void aliases_cannot_make_much_of_little(void **state)
{
    (void)state;
    struct buf text = {0};

    buf_str(&text, "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n");
    for (int i = 1; i < 9; i++)
        buf_printf(&text, "a%d: &a%d [*a%d, *a%d, *a%d, *a%d, *a%d, *a%d, *a%d, *a%d]\n", i, i,
                   i - 1, i - 1, i - 1, i - 1, i - 1, i - 1, i - 1, i - 1);
    buf_str(&text, "services: {a: {image: x}}\n");
    refuse(buf_cstr(&text), "6:");
    buf_deinit(&text);
    refuse("services: &a {a: *a}\n", "1:19: *a stands in itself");
    refuse("services: {a: *b}\n", "1:16: there is no &b before it");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(services_know_each_other_by_their_names),
        cmocka_unit_test(ports_that_only_other_services_know_are_ports),
        cmocka_unit_test(values_come_from_where_compose_has_them),
        cmocka_unit_test(nothing_of_deploy_is_dropped_without_a_word),
        cmocka_unit_test(a_shared_volume_is_told_of),
        cmocka_unit_test(what_cannot_be_is_refused),
        cmocka_unit_test(aliases_cannot_make_much_of_little),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
