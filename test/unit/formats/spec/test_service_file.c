#include "formats/spec/service_file.h"

#include "reading.h"

#include <signal.h>

/* A minimal service. Tests append one invalid line. */
#define LEAST "service: a\nrun: {exec: [prog]}\n"
#define BOX   "service: a\nrun: {image: prog}\n"

static int read_file(struct reading *r, const char *text, struct service_file *ret)
{
    reading_begin(r, text);
    return service_file_read(ret, r->text, &r->mem, &r->errors);
}

static void refuse(const char *text, const char *error)
{
    struct reading r;
    struct service_file file = {.count = 77};

    assert_int_equal(read_file(&r, text, &file), SPEC_BAD);
    assert_only_error(&r, error);
    assert_int_equal(file.count, 77); /* nothing of it */
    reading_end(&r);
}

static const char *const example =
    "service: redis\n"
    "run: {exec: [redis-server]}\n"
    "---\n"
    "service: api\n"
    "count: 3\n"
    "run: {exec: [python3, -m, http.server, --bind, \"${addr}\", \"${port.http}\", \"${data}\"]}\n"
    "ports: {http: auto, admin: 9000}\n"
    "needs: [redis]\n"
    "wants: [cache]\n"
    "check: {http: /, port: http, every: 1s, timeout: 500ms, fail: 4, pass: 2}\n"
    "resources: {cpu: 0.5, memory: 64MiB, disk: 100MiB,\n"
    "  limits: {cpu: 1500m, memory: 128MiB, processes: 100, numa: 1}}\n"
    "place: {strategy: pack}\n"
    "partition: available\n"
    "restart: {backoff: [2s, 4s, 8s], max: 3, per: 10m}\n"
    "stop: {signal: SIGINT, grace: 30s}\n"
    "env: {REDIS: \"${endpoint.redis}\", CACHE: \"${endpoint.cache}\", ID: "
    "\"${instance}/${slot}\"}\n"
    "on_change: signal\n"
    "min_up: 10s\n"
    "rollback: off\n"
    "tags: [v1, blue]\n"
    "meta: {team: web}\n"
    "data: {state: 1h}\n"
    "user: www-data\n";

static void test_every_key(void **state)
{
    (void)state;
    struct reading r;
    struct service_file file;

    assert_int_equal(read_file(&r, example, &file), 0);
    assert_int_equal(file.count, 2);
    const struct service_spec *api = &file.specs[1];

    assert_true(bytes_equal_str(api->name, "api"));
    assert_int_equal(api->count, 3);
    assert_int_equal(api->argv_n, 7);
    assert_true(bytes_equal_str(api->argv[5], "${port.http}"));
    assert_int_equal(api->ports_n, 2);
    assert_int_equal(api->ports[0].port, 0);
    assert_int_equal(api->ports[1].port, 9000);
    assert_true(bytes_equal_str(api->needs[0], "redis"));
    assert_true(bytes_equal_str(api->wants[0], "cache"));
    assert_int_equal(api->check.kind, CHECK_KIND_HTTP);
    assert_true(bytes_equal_str(api->check.path, "/"));
    assert_true(bytes_equal_str(api->check.port, "http"));
    assert_int_equal(api->check.interval_ms, 1000);
    assert_int_equal(api->check.timeout_ms, 500);
    assert_int_equal(api->check.failure_threshold, 4);
    assert_int_equal(api->check.success_threshold, 2);
    assert_int_equal(api->resources.cpu_millis, 500);
    assert_int_equal(api->resources.memory_bytes, 64 << 20);
    assert_int_equal(api->resources.disk_bytes, 100 << 20);
    assert_int_equal(api->limits.cpu_millis, 1500);
    assert_int_equal(api->limits.memory_bytes, 128 << 20);
    assert_int_equal(api->limits.processes, 100);
    assert_int_equal(api->limits.numa_nodes, 1);
    assert_int_equal(api->strategy, STRATEGY_PACK);
    assert_int_equal(api->partition, PARTITION_AVAILABLE);
    assert_int_equal(api->restart.backoff_ms_n, 3);
    assert_int_equal(api->restart.backoff_ms[2], 8000);
    assert_int_equal(api->restart.max, 3);
    assert_int_equal(api->restart.window_ms, 600000);
    assert_int_equal(api->stop.signal, SIGINT);
    assert_int_equal(api->stop.grace_ms, 30000);
    assert_int_equal(api->env_n, 3);
    assert_true(bytes_equal_str(api->env[0].key, "REDIS"));
    assert_int_equal(api->on_change, ON_CHANGE_SIGNAL);
    assert_int_equal(api->min_up_ms, 10000);
    assert_int_equal(api->rollback_ms, UINT32_MAX);
    assert_true(bytes_equal_str(api->tags[1], "blue"));
    assert_true(bytes_equal_str(api->meta[0].value, "web"));
    assert_true(bytes_equal_str(api->user, "www-data"));
    assert_int_equal(api->data, DATA_KIND_PERSISTENT);
    assert_int_equal(api->data_wait_ms, 3600000);
    reading_end(&r);
}

static void test_defaults(void **state)
{
    (void)state;
    struct reading r;
    struct service_file file;

    assert_int_equal(read_file(&r, LEAST, &file), 0);
    const struct service_spec *a = &file.specs[0];

    assert_int_equal(a->count, 1);
    assert_false(a->every_host);
    assert_int_equal(a->check.kind, CHECK_KIND_NONE);
    assert_int_equal(a->check.interval_ms, 1000);
    assert_int_equal(a->restart.backoff_ms_n, 6);
    assert_int_equal(a->restart.max, 0);
    assert_int_equal(a->stop.signal, SIGTERM);
    assert_int_equal(a->stop.grace_ms, 10000);
    assert_int_equal(a->on_change, ON_CHANGE_RESTART);
    assert_int_equal(a->data, DATA_KIND_CACHE);
    reading_end(&r);
}

static void expect_data(const char *lines, enum data_kind data)
{
    struct reading r;
    struct service_file file;

    assert_int_equal(read_file(&r, lines, &file), 0);
    assert_int_equal(file.specs[0].data, data);
    assert_int_equal(file.specs[0].data_wait_ms, 0);
    reading_end(&r);
}

static void test_data_kinds(void **state)
{
    (void)state;
    expect_data(LEAST "data: state\n", DATA_KIND_PERSISTENT);
    expect_data(LEAST "env: {DIR: \"${data}/db\"}\n", DATA_KIND_PERSISTENT);
    expect_data("service: a\nrun: {exec: [prog, \"${data}\"]}\n", DATA_KIND_PERSISTENT);
    expect_data(LEAST "env: {DIR: \"${data}\"}\ndata: cache\n", DATA_KIND_CACHE);
    expect_data(BOX "volumes: [{host: /srv, at: /srv}]\n", DATA_KIND_CACHE);
    expect_data(BOX "volumes: [{data: /var/lib/x}]\n", DATA_KIND_PERSISTENT);
    refuse(LEAST "data: keep\n", "3:7: data: must be state");
    refuse(LEAST "data: {state: 10}\n", "3:7: data: must be state");
    refuse(LEAST "data: {state: 1h, copies: 1}\n", "3:8: data.state: cannot be combined");
    refuse(LEAST "data: {cache: 1h}\n", "3:8: unknown key data.cache");
}

static void test_container_keys(void **state)
{
    (void)state;
    refuse("service: a\nrun: {image: \"a b\"}\n", "2:15: run.image: is not a valid image name");
    refuse("service: a\nrun: {image: -x}\n", "2:14: run.image: is not a valid image name");
    refuse("service: a\nrun: {image: \"oci:srv:web\"}\n",
           "2:15: run.image: an OCI layout must be oci:PATH:TAG");
    refuse("service: a\nrun: {image: \"oci:/srv\"}\n",
           "2:15: run.image: an OCI layout must be oci:PATH:TAG");
    refuse("service: a\nrun: {image: x, exec: [y], args: [z]}\n",
           "2:28: run.args: cannot be used with exec");
    refuse("service: a\nrun: {image: x, exec: [\"${data}\"]}\n",
           "2:25: ${data} is not available in a container");
    refuse("service: a\nrun: {args: [x]}\n", "2:7: run.args: applies only to containers");
    refuse(LEAST "volumes: [{data: /x}]\n", "3:1: volumes: applies only to containers");
    refuse(LEAST "user: 1000:1000\n", "3:7: user: is not a valid user name");
    refuse(BOX "volumes: [{data: /x, at: /y}]\n", "3:11: volumes: a volume must be {data: PATH}");
    refuse(BOX "volumes: [{at: /y}]\n", "3:11: volumes: a volume must be {data: PATH}");
    refuse(BOX "volumes: [{data: /x/../../y}]\n", "3:11: volumes: paths must be absolute");
    refuse(LEAST "ports: {http: {inside: 80}}\n", "3:1: ports.inside: applies only to containers");
    refuse(BOX "ports: {http: {port: 80}}\n", "3:15: ports.inside is missing");
    refuse(BOX "ports: {http: {inside: 0}}\n", "3:24: ports.inside: \"0\" is out of range");
    refuse(BOX "before_stop: {exec: [\"${data}\"]}\n",
           "3:23: ${data} is not available in a container");
    refuse(BOX "volumes: [{data: /}]\n", "3:11: volumes: paths must be absolute");
    refuse(BOX "volumes: [{host: srv, at: /srv}]\n", "3:11: volumes: paths must be absolute");
}

static void test_files_stay_inside_their_directory(void **state)
{
    (void)state;
    refuse(LEAST "files: {../a: x}\n", "3:9: files: a path cannot contain //");
    refuse(LEAST "files: {a//b: x}\n", "3:9: files: a path cannot contain //");
    refuse(LEAST "files: {/etc/a: x}\n",
           "3:9: files: the path must be relative to the instance's working directory");
    refuse(BOX "files: {etc/a: x}\n", "3:9: files: in a container the path must be absolute");
    refuse(BOX "files: {/srv/a: x}\nvolumes: [{data: /srv}]\n",
           "3:9: files: /srv/a is inside a volume");
    refuse(BOX "files: {/a: \"${data}\"}\n", "3:8: files: ${data} is not available in a container");
    refuse(LEAST "files: {a: \"${x}\"}\n", "3:13: unknown variable");
    refuse(LEAST "files: {a: {text: x, mode: 4755}}\n",
           "3:28: files.mode: must be three octal digits");
    refuse(LEAST "files: {a: {text: x, mode: 0689}}\n",
           "3:28: files.mode: must be three octal digits");
    refuse(LEAST "files: {a: {text: x, reload: TERM}}\n", "3:30: files.reload: must be HUP");
    refuse(LEAST "files: {a: {text: x, reload: []}}\n", "3:30: files.reload: names no program");
    refuse(LEAST "files: {a: {mode: 0644}}\n", "3:12: files.text is missing");
    refuse(LEAST "files: [a]\n", "3:8: files: must be a map, not a list");
    expect_data(LEAST "files: {a: \"${data}\"}\n", DATA_KIND_PERSISTENT);
    expect_data(LEAST "files: {a: {text: \"\", mode: 0o640, reload: SIGHUP}}\n", DATA_KIND_CACHE);
}

#define SUM "0123456789abcdef0123456789abcdef0123456789abcdef0123456789ABCDEF"

static void test_artifacts_have_a_checksum(void **state)
{
    (void)state;
    refuse(LEAST "artifact: {url: http://a/b}\n", "3:11: artifact.sha256 is missing");
    refuse(LEAST "artifact: {url: http://a/b, sha256: 12}\n",
           "3:37: artifact.sha256: must be 64 hexa");
    refuse(LEAST "artifact: {url: ftp://a/b, sha256: " SUM "}\n",
           "3:17: artifact.url: must start with");
    refuse(LEAST "artifact: {url: \"http://\", sha256: " SUM "}\n",
           "3:18: artifact.url: must start");
    refuse(LEAST "env: {A: \"${artifact}\"}\n", "3:11: ${artifact}: the service has no artifact");
    refuse(BOX "artifact: {url: http://a/b, sha256: " SUM "}\n",
           "3:1: artifact: cannot be used with an image");
    expect_data("service: a\nartifact: {url: file:///a, sha256: \"sha256:" SUM "\"}\n"
                "run: {exec: [\"${artifact}/a\"]}\n",
                DATA_KIND_CACHE);
}

static void test_forms(void **state)
{
    (void)state;
    struct reading r;
    struct service_file file;

    assert_int_equal(
        read_file(&r, LEAST "count: every\nports: {db: auto}\ncheck: {tcp: db}\n", &file), 0);
    assert_true(file.specs[0].every_host);
    assert_int_equal(file.specs[0].check.kind, CHECK_KIND_TCP);
    reading_end(&r);

    assert_int_equal(read_file(&r, LEAST "count: 0\ncheck: {exec: [test, \"${addr}\"]}\n", &file),
                     0);
    assert_int_equal(file.specs[0].count, 0);
    assert_int_equal(file.specs[0].check.argv_n, 2);
    reading_end(&r);

    /* the only port is the checked one */
    assert_int_equal(read_file(&r, LEAST "ports: {web: 80}\ncheck: {http: /x?y=1}\n", &file), 0);
    assert_true(bytes_equal_str(file.specs[0].check.port, "web"));
    reading_end(&r);
}

static void test_keys_and_types(void **state)
{
    (void)state;
    refuse(LEAST "cuont: 3\n", "3:1: unknown key cuont; did you mean count?");
    refuse(LEAST "on_exit: no\n", "3:10: on_exit: ");
    refuse(LEAST "job: daily\n", "3:6: job: needs a schedule; write job: {every: 5m}");
    refuse(LEAST "job: {missed: once}\n", "3:6: job: has no schedule; write every: 5m");
    refuse(LEAST "job: {cron: \"0 25 * * *\"}\n", "3:14: job.cron: the hour must be 0 to 23");
    refuse(LEAST "job: {every: 5m, cron: \"0 5 * * *\"}\n",
           "3:18: job.cron: a job takes only one of");
    refuse(LEAST "job: {every: 100ms}\n", "3:14: job.every: must be a duration from 1s to a year");
    refuse(LEAST "job: {cron: \"@daily\", zone: ../x}\n", "3:29: job.zone: is not a valid time");
    refuse(LEAST "job: {every: 5m, zone: Europe/Berlin}\n", "3:6: job.zone: applies only to cron");
    refuse(LEAST "job: {every: 5m, overlap: allow}\n", "3:27: job.overlap: ");
    refuse(LEAST "job: once\ncount: 3\n", "4:8: count: a job runs on one host");
    refuse(LEAST "job: once\non_exit: restart\n", "4:10: on_exit: a job is expected to exit");
    refuse(LEAST "before_start: {exec: []}\n", "3:22: before_start.exec: ");
    refuse(LEAST "before_stop: {exec: [a, \"${x}\"]}\n", "3:26: unknown variable");
    refuse(LEAST "restart: {unhealthy: 10}\n", "3:22: restart.unhealthy: ");
    refuse(LEAST "secret: {}\n", "3:1: unknown key secret; did you mean secrets?");
    refuse(LEAST "replicas: 3\n", "3:1: unknown key replicas; a service has: service, count, run");
    refuse(LEAST "check: {exec: [x], evry: 1s}\n",
           "3:20: unknown key check.evry; did you mean every?");
    refuse("run: {exec: [x]}\n", "1:1: service is missing; write service: NAME");
    refuse("service: a\n", "1:1: run is missing; write run: {exec: [prog, arg]}");
    refuse("service: a\nrun: {}\n", "2:6: run.exec is missing");
    refuse(LEAST "count: three\n", "3:8: count: \"three\" is not a number; write count: 3");
    refuse(LEAST "count: 20000\n", "3:8: count: \"20000\" is out of range");
    refuse(LEAST "count: 99999999999999999999\n", "3:8: count: \"99999999999999999999\" is out of");
    refuse(LEAST "count: [1]\n", "3:8: count: must be text, not a list");
    refuse(LEAST "needs: redis\n", "3:8: needs: must be a list, not text; write needs: [redis]");
    refuse(LEAST "needs: [b, c, b]\n", "3:15: needs: b is listed twice");
    refuse(LEAST "stop:\n", "3:1: stop: has no value; write stop: {");
    refuse(LEAST "tags: [\"\"]\n", "3:9: tags: is empty");
    refuse(LEAST "meta: {\"\": x}\n", "3:9: meta: a key must have 1 to 128 bytes");
    refuse(LEAST "meta: {a: }\n", "3:8: meta: a has no value");
    refuse(LEAST "meta: [a]\n", "3:7: meta: must be a map, not a list");
    refuse(LEAST "rollback: never\n",
           "3:11: rollback: \"never\" is not a number; write rollback: 5m, or off");
    refuse(LEAST "rollback: 10ms\n", "3:11: rollback: \"10ms\" is out of range");
    refuse(LEAST "min_up: 0s\n",
           "3:9: min_up: \"0s\" is out of range (1ms to 1d); write min_up: 5s");
    refuse(LEAST "on_change: reload\n",
           "3:12: on_change: \"reload\" is not a valid value; write on_cha");
    refuse("service: API\nrun: {exec: [x]}\n", "1:10: service: \"API\" is not a valid name");
    refuse("service: -a\nrun: {exec: [x]}\n", "1:10: service: \"-a\" is not a valid name");
    refuse("service: \"\"\nrun: {exec: [x]}\n", "1:11: service: \"\" is not a valid name");
    refuse(LEAST "user: \"a b\"\n", "3:8: user: is not a valid user name");
    refuse(LEAST "user: []\n", "3:7: user: must be text, not a list");
    refuse(LEAST "stop: {signal: STOP}\n", "3:16: stop.signal: must be one of TERM, INT");
    refuse(LEAST "stop: {signal: []}\n", "3:16: stop.signal: must be text");
    refuse(LEAST "env: {1A: x}\n", "3:7: env: a variable name must consist of letters");
}

static void test_units(void **state)
{
    (void)state;
    refuse(LEAST "check: {exec: [x], every: 5}\n",
           "3:27: check.every: \"5\" needs a unit (us, ms, s, m, h, d); write every");
    refuse(LEAST "check: {exec: [x], every: 5x}\n",
           "3:27: check.every: \"5x\" has an unknown unit");
    refuse(LEAST "check: {exec: [x], every: 1ms}\n", "3:27: check.every: \"1ms\" is out of range");
    refuse(LEAST "check: {exec: [x], every: 60.5us}\n",
           "3:27: check.every: \"60.5us\" is out of ra");
    refuse(LEAST "stop: {grace: 100d}\n", "3:15: stop.grace: \"100d\" is out of range");
    refuse(LEAST "restart: {backoff: [1s, x]}\n", "3:25: restart.backoff: \"x\" is not a number");
    refuse(LEAST "resources: {memory: 64M}\n",
           "3:21: resources.memory: \"64M\" has an unknown unit (B, kB, MB, GB, TB; "
           "KiB, MiB, GiB, TiB); write memory: 64MiB");
    refuse(LEAST "resources: {cpu: half}\n", "3:18: resources.cpu: \"half\" is not a number");
}

static void test_ports_and_checks(void **state)
{
    (void)state;
    refuse(LEAST "ports: {http: 70000}\n",
           "3:15: ports: a port must be auto or a number from 1 to 65535");
    refuse(LEAST "ports: {Http: auto}\n", "3:9: ports: a port name must have");
    refuse(LEAST "ports: [http]\n", "3:8: ports: must be a map, not a list");
    refuse(LEAST "ports: {http: []}\n", "3:15: ports: must be text, not a list");
    refuse(LEAST "check: {every: 1s}\n", "3:8: check: has nothing to check; write one of http");
    refuse(LEAST "check: {http: /}\n", "3:8: check: needs a port; write port: NAME");
    refuse(LEAST "check: {http: /, port: x}\n", "3:8: check: there is no port x");
    refuse(LEAST "check: {exec: [x], http: /}\nports: {p: auto}\n",
           "3:20: check.http: a check takes only one of");
    refuse(LEAST "ports: {p: auto}\ncheck: {http: health}\n",
           "4:15: check.http: the path must start with /");
    refuse(LEAST "ports: {p: auto}\ncheck: {http: \"/a b\"}\n",
           "4:16: check.http: the path must start");
    refuse(LEAST "check: {exec: []}\n", "3:15: check.exec: the first item must be the program");
    refuse("service: a\nrun: {exec: [\"\", x]}\n",
           "2:13: run.exec: the first item must be the program");
}

static void test_unimplemented_features_are_rejected(void **state)
{
    (void)state;
    refuse("service: a\nrun: {exec: [x], oci: y}\n", "2:18: run.oci: not available yet");
    refuse(LEAST "check: {ttl: 5s}\n", "3:9: check.ttl: not available yet");
    refuse(LEAST "export: [us, A]\n",
           "3:14: export: must name clusters as `kith bridge ls` lists them");
    refuse(LEAST "failover: {to: us, when: late}\n", "3:26: failover.when: must be down or busy");
    refuse(LEAST "export: {}\n", "3:9: export.to is missing; write to: [us]");
    refuse(LEAST "export: {to: us, ports: [http]}\n", "3:9: export.ports: there is no port http");
    refuse(LEAST "mesh: udp\n",
           "3:7: mesh: must be http, https, http2, grpc or tcp, or {http: PORT} with the name of "
           "one of the service's ports; write mesh: http, or tcp");
    refuse(LEAST "ports: {a: auto}\nmesh: http\nfallback: a\n",
           "5:11: fallback: must be another service, or a response");
    refuse(LEAST "ports: {a: auto}\nmesh: http\nfallback: {stale: 2d}\n",
           "5:19: fallback.stale: \"2d\" is out of range (1s to 1d); write stale: 1h");
    refuse(LEAST "ports: {a: auto}\nmesh: http\nfallback: {stale: -1h}\n",
           "5:19: fallback.stale: \"-1h\" is negative; write stale: 1h");
    refuse(
        LEAST "mesh: http\n",
        "3:7: mesh: the service has no port; declare one in ports, or with expose in a Compose file");
    refuse(
        LEAST "ports: {a: auto, b: auto}\ningress: shop.example\n",
        "4:10: ingress: the service has several ports (a, b); choose one with ingress.port or mesh: {http: NAME}");
    refuse(
        LEAST "ports: {a: 80}\ningress: {host: a.example, port: 81}\n",
        "4:10: ingress: there is no port 81; declare it in ports, or with expose in a Compose file, or choose one of a");
    refuse(
        LEAST "ports: {a: 80, b: 81}\ningress: {host: a.example, port: 82}\nmesh: {http: a}\n",
        "4:34: ingress.port: there is no port 82; declare it in ports, or with expose in a Compose file");
    refuse(
        LEAST "ports: {a: auto}\ningress: https://shop.example\n",
        "4:10: ingress: must be a host name without scheme, port or path, a wildcard such as \"*.shop.example\", \"*\", or a list of these; write ingress: shop.example");
    refuse(LEAST "balance: hash\n", "3:10: balance: applies only to services in the "
                                    "mesh; write mesh: http");
    refuse(LEAST "partition: qorum\n", "3:12: partition: \"qorum\" is not a valid value; write "
                                       "partition: available, quorum or owner");
    refuse(LEAST "owner: me\n", "3:1: owner: not available yet");
    refuse(LEAST "resources: {limits: {disk: 1KiB}}\n",
           "3:28: resources.limits.disk: \"1KiB\" is out of range");
    refuse(LEAST "resources: {limits: {memory: 64}}\n",
           "3:30: resources.limits.memory: \"64\" needs a unit (B, kB, MB, GB, TB; KiB, MiB, GiB, "
           "TiB); write memory: 128MiB");
    refuse(LEAST "resources: {limits: {processes: 0}}\n",
           "3:33: resources.limits.processes: \"0\" is out of range");
    refuse(LEAST "place: {require: []}\n", "3:18: place.require: must be a map");
    refuse(LEAST "place: {with: {db: 1}}\n", "3:15: place.with: must be a list");
    refuse(LEAST "place: {near: [db, Db]}\n", "3:20: place.near: \"Db\" is not a valid name");
    refuse(LEAST "place: {not_with: a}\n",
           "3:19: place.not_with: that is this service itself; write apart: true");
    refuse(LEAST "place: {not_near: [db], with: db}\n",
           "3:19: place.not_near: db is also in place.with");
    refuse(LEAST "count: every\nplace: {with: [db, log]}\n",
           "4:15: place.with: has no effect with `count: every`");
}

static void test_variables(void **state)
{
    (void)state;
    refuse("service: a\nrun: {exec: [x, \"-p${prot.x}\"]}\n", "2:20: unknown variable; there are");
    refuse("version: \"3\"\nservices:\n  web: {image: nginx}\n", "1:1: this is a Compose file");
    refuse("service: a\nrun: {exec: [x, \"${port.http}\"]}\n", "2:18: ${port.http}: no such port");
    refuse("service: a\nrun:\n  exec:\n    - x\n    - ${addr\n", "5:7: ${ without }");
    refuse(LEAST "env: {A: \"${addr}:${endpoint.db}\"}\n",
           "3:19: ${endpoint.db}: not in needs or wants");
    refuse(LEAST "env: {A: \"${slot.0.http}\"}\n",
           "3:11: ${slot.0.http} is available only in `files`");
    refuse(LEAST "files: {a: \"${slot.0.http}\"}\n", "3:13: ${slot.0.http}: write ${slot.0.NAME}");
    refuse(LEAST "count: 2\nports: {p: auto}\nfiles: {a: \"${slot.2.p}\"}\n",
           "5:13: ${slot.2.p}: there are slots 0 to 1");
    refuse(LEAST "count: every\nports: {p: auto}\nfiles: {a: \"${slot.0.p}\"}\n",
           "5:13: ${slot.0.p}: with `count: every` slots have no numbers");
    refuse(LEAST "check: {exec: [x, \"${addr.x}\"]}\n", "3:20: unknown variable");
    refuse(LEAST "env:\n  A: |\n    some ${nothing}\n", "5:1: unknown variable");
}

static void test_needs(void **state)
{
    (void)state;
    refuse(LEAST "needs: [a]\n", "3:9: needs: this creates a cycle, a -> a");
    refuse(LEAST "wants: [a]\n", "3:9: wants: a service cannot want itself");
    refuse(LEAST "needs: [b]\nwants: [b]\n", "4:9: wants: b is already in needs");
    refuse(LEAST "needs: [b]\n---\nservice: b\nrun: {exec: [x]}\nneeds: [c]\n---\n"
                 "service: c\nrun: {exec: [x]}\nneeds: [x, a]\n",
           "11:12: needs: this creates a cycle, c -> a -> b -> c");
}

static void test_the_file_as_a_whole(void **state)
{
    (void)state;
    struct reading r;
    struct service_file file;

    assert_int_equal(read_file(&r, "---\n# service: b\n---\n" LEAST "---\n", &file), 0);
    assert_int_equal(file.count, 1);
    reading_end(&r);
    refuse("", "0:0: the file has no service");
    refuse("# all commented out\n", "0:0: the file has no service");
    refuse("---\n---\n", "0:0: the file has no service");
    refuse("- service: a\n", "1:1: a service must be a map of keys, not a list");
    refuse("just text\n", "1:1: a service must be a map of keys, not text");
    refuse(LEAST "---\n" LEAST, "4:10: service: a is defined twice, first in line 1");
    refuse(LEAST "---\nservice: b\n", "4:1: run is missing");
    refuse(LEAST "service: b\n", "3:1: service: given twice, first in line 1");
}

static void test_all_errors_are_reported(void **state)
{
    (void)state;
    struct reading r;
    struct service_file file;

    read_file(&r, "service: A\ncuont: 3\nrun: {exec: [\"${x}\"]}\n---\nservice: b\n", &file);
    assert_int_equal(r.errors.count, 4);
    assert_error(&r, 0, "1:10: service");
    assert_error(&r, 1, "2:1: unknown key");
    assert_error(&r, 2, "3:15: unknown variable");
    assert_error(&r, 3, "5:1: run is missing");
    reading_end(&r);
}

static void test_limits_are_enforced(void **state)
{
    (void)state;
    struct buf text = {0};

    for (int i = 0; i <= SERVICE_FILE_MAX_SERVICES; i++)
        buf_printf(&text, "---\nservice: s%d\nrun: {exec: [x]}\n", i);
    refuse(buf_cstr(&text), "0:0: more than 512 services");

    buf_reset(&text);
    buf_str(&text, LEAST "tags: [");
    for (int i = 0; i < 65; i++)
        buf_printf(&text, "t%d,", i);
    buf_str(&text, "]\n");
    refuse(buf_cstr(&text), "3:7: tags: has more than 64 items");

    buf_reset(&text);
    buf_str(&text, LEAST "ports: {");
    for (int i = 0; i < 33; i++)
        buf_printf(&text, "p%d: auto,", i);
    buf_str(&text, "}\n");
    refuse(buf_cstr(&text), "3:8: ports: has more than 32 items");

    buf_reset(&text);
    buf_str(&text, "service: a\nrun: {exec: [x");
    for (int i = 0; i < 200; i++)
        buf_printf(&text, ",%0400d", i);
    buf_str(&text, "]}\n");
    refuse(buf_cstr(&text), "1:1: this service is larger than 64 KiB");

    buf_reset(&text);
    buf_printf(&text, LEAST "meta: {a: %05000d}\n", 1);
    refuse(buf_cstr(&text), "3:11: meta: a value can have at most 4096 bytes");

    buf_reset(&text);
    buf_printf(&text, LEAST "tags: [%0129d]\n", 1);
    refuse(buf_cstr(&text), "3:8: tags: is longer than 128 bytes");
    buf_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_key),
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_data_kinds),
        cmocka_unit_test(test_container_keys),
        cmocka_unit_test(test_files_stay_inside_their_directory),
        cmocka_unit_test(test_artifacts_have_a_checksum),
        cmocka_unit_test(test_forms),
        cmocka_unit_test(test_keys_and_types),
        cmocka_unit_test(test_units),
        cmocka_unit_test(test_ports_and_checks),
        cmocka_unit_test(test_unimplemented_features_are_rejected),
        cmocka_unit_test(test_variables),
        cmocka_unit_test(test_needs),
        cmocka_unit_test(test_the_file_as_a_whole),
        cmocka_unit_test(test_all_errors_are_reported),
        cmocka_unit_test(test_limits_are_enforced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
