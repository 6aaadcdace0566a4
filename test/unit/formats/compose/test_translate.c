#include "formats/compose/translate.h"

#include "formats/compose/flat.h"
#include "formats/compose/key_table.h"
#include "formats/compose/model_json.h"
#include "lib/base/name_syntax.h"
#include "loading.h"

#include <signal.h>
#include <stdio.h>

#define DIGEST "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static struct loading l;
static struct translated result;

static const struct service_spec *translate(const char *text, struct translate_options options)
{
    loading_end(&l);
    if (!loading_begin(&l, text) || !compose_translate(&result, &l.c, &l.project, &options))
        fail_msg("%s", buf_cstr(&l.c.errors));
    return result.specs;
}

static const struct service_spec *plain(const char *text)
{
    return translate(text, (struct translate_options){0});
}

static void refuse(const char *text, struct translate_options options, const char *expected)
{
    loading_end(&l);
    assert_false(loading_begin(&l, text) && compose_translate(&result, &l.c, &l.project, &options));
    assert_contains(buf_cstr(&l.c.errors), expected);
}

static void assert_text(struct bytes got, const char *expected)
{
    assert_string_equal(arena_str(&l.mem, got), expected);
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

static const char *local_path(const struct mount_spec *mount)
{
    for (const struct local_mount *m = result.local; m; m = m->next) {
        if (m->mount == mount)
            return m->path;
    }
    return "";
}

static void passwords_are_only_in_the_bundle(void **state)
{
    (void)state;
    const struct service_spec *spec = plain("services:\n"
                                            "  My_DB:\n"
                                            "    image: db\n"
                                            "    entrypoint: start --key hunter2\n"
                                            "    command: [--password, hunter2]\n"
                                            "    environment: {Z: hunter2, A: '', UNSET: }\n"
                                            "    healthcheck: {test: ping hunter2}\n"
                                            "    pre_stop: [{command: flush hunter2}]\n"
                                            "    secrets: [{source: s, uid: '7', mode: 0400}]\n"
                                            "    configs: [c]\n"
                                            "secrets: {s: {file: a.conf}}\n"
                                            "configs: {c: {content: hunter2}}\n");
    const struct bundle *bundle = result.bundles;
    struct buf encoded = {0};

    service_spec_encode(&encoded, spec);
    assert_null(memmem(encoded.data, encoded.len, "hunter2", 7));
    buf_deinit(&encoded);
    assert_text(spec->name, "app-my-db");
    assert_text(spec->stack.service, "My_DB");
    assert_int_equal(bundle->env_n, 2);
    assert_text(bundle->env[1].value, "hunter2");
    assert_int_equal(bundle->entrypoint_n + bundle->command_n + bundle->healthcheck_n, 3 + 2 + 3);
    assert_text(spec->container.mounts[0].target, "/run/secrets/s");
    assert_int_equal(spec->container.mounts[0].mode, 0400);
    assert_true(bytes_equal(spec->container.mounts[1].secret, bundle->files[1].name));
    assert_text(bundle->files[0].value, "text");
}

static void services_with_data_inherit_the_defaults_of_the_stack(void **state)
{
    (void)state;
    const struct service_spec *specs = plain(
        "x-kith: {backup: /b, data: {copies: 1}}\n"
        "volumes: {v: }\n"
        "services:\n"
        "  a: {image: a, volumes: [v:/v], depends_on: {f: {condition: service_completed_successfully}}}\n"
        "  b: {image: a, volumes: [/v], x-kith: {backup: off, data: {copies: 2}}}\n"
        "  c: {image: a, volumes: [/v], deploy: {replicas: 2}}\n"
        "  d: {image: a, volumes: [/v], x-kith: {data: cache}}\n"
        "  e: {image: a, volumes: ['v:/v:ro']}\n"
        "  f: {image: a, volumes: [v:/v]}\n");

    assert_true(specs[0].backup && specs[0].copies && specs[0].copies->count == 1);
    assert_true(!specs[1].backup && specs[1].copies && specs[1].copies->count == 2);
    assert_true(specs[2].backup && !specs[2].copies);
    assert_note("each of its replicas");
    for (int i = 3; i < 6; i++)
        assert_true(!specs[i].backup && !specs[i].copies);
    plain("x-kith: {backup: /b}\nservices: {a: {image: a}}");
    assert_note("none of these services");
    refuse("x-kith: {copies: 1}\nservices: {a: {image: a}}", (struct translate_options){0},
           "takes only");
    refuse("x-kith: {backup: b}\nservices: {a: {image: a, volumes: [/v]}}",
           (struct translate_options){0}, ":1:18: x-kith:");
    refuse("x-kith: {data: {copies: 1, together: maybe}}\n"
           "services: {a: {image: a, volumes: [/v]}, b: {image: a, volumes: [/v]}}",
           (struct translate_options){0}, "data.together");
    assert_null(strstr(strstr(buf_cstr(&l.c.errors), "data.together") + 1, "data.together"));
}

static void a_command_that_rules_out_sync_is_refused(void **state)
{
    (void)state;
    refuse("services: {a: {image: a, volumes: [/v], command: postgres --wal-level=minimal,\n"
           "               x-kith: {data: {sync: postgres}}}}",
           (struct translate_options){0}, "cannot work with wal_level=minimal");
    refuse(
        "services: {a: {image: a, volumes: [/v], entrypoint: [sh, -c, 'postgres -c fsync=off'],\n"
        "               x-kith: {data: {copies: 1, sync: postgres}}}}",
        (struct translate_options){0}, "cannot work with fsync=off");
    plain("services: {a: {image: a, volumes: [/v], command: postgres -c max_wal_senders=0,\n"
          "               x-kith: {data: {sync: postgres}}}}");
}

static void local_paths_become_content_or_volumes(void **state)
{
    (void)state;
    const struct service_spec *specs = plain(
        "services:\n"
        "  a:\n"
        "    image: a\n"
        "    volumes: [./a.conf:/a, './static:/s:ro', './data:/d:ro', ./new/x:/n, '/srv:/h:ro',\n"
        "              ./data/b.conf:/b, ~/y:/y, ../up:/u]\n"
        "  b: {image: b, volumes: [./data:/data]}\n");
    const struct mount_spec *m = specs[0].container.mounts;

    assert_int_equal(m[0].kind, MOUNT_KIND_CONTENT);
    assert_string_equal(local_path(&m[0]), "/app/a.conf");
    assert_int_equal(m[1].kind, MOUNT_KIND_CONTENT);
    assert_int_equal(m[2].kind, MOUNT_KIND_VOLUME); /* b writes to it */
    assert_text(m[2].volume, "app_dir.data");
    assert_text(specs[1].container.mounts[0].volume, "app_dir.data");
    assert_text(m[3].volume, "app_dir.new.x");
    assert_string_equal(local_path(&m[3]), "");
    assert_int_equal(m[4].kind, MOUNT_KIND_HOST);
    assert_text(m[5].subpath, "b.conf");
    assert_string_equal(local_path(&m[5]), "/app/data");
    assert_text(m[6].volume, "app_home.y");
    assert_text(m[7].volume, "app_up1.up");
    assert_int_equal(specs[0].data, DATA_KIND_CACHE);
    assert_int_equal(plain("services: {a: {image: a, volumes: [/srv:/h]}}")->data,
                     DATA_KIND_PERSISTENT);
}

static void volumes_are_named_as_in_docker(void **state)
{
    (void)state;
    const struct service_spec *specs =
        plain("services:\n"
              "  reader: {image: a, volumes_from: ['writer:ro']}\n"
              "  writer: {image: a, volumes: [/out, own:/own, old:/old, nfs:/nfs, each:/each]}\n"
              "volumes:\n"
              "  own:\n"
              "  old: {external: true}\n"
              "  nfs: {driver_opts: {type: nfs, o: addr=10.0.0.1, device: ':/x'}}\n"
              "  each: {x-kith: {per_replica: true}}\n");
    const struct mount_spec *m = specs[1].container.mounts;

    assert_int_equal(m[0].kind, MOUNT_KIND_VOLUME);
    assert_true(bytes_equal(specs[0].container.mounts[0].volume, m[0].volume));
    assert_true(specs[0].container.mounts[0].read_only && !m[0].read_only);
    assert_text(m[1].volume, "app_own");
    assert_text(m[2].volume, "old");
    assert_true(m[2].must_exist);
    assert_int_equal(m[3].kind, MOUNT_KIND_DEVICE);
    assert_int_equal(m[4].kind, MOUNT_KIND_SLOT);
}

static void a_bad_volume_size_gets_both_bounds(void **state)
{
    (void)state;
    refuse(
        "services: {a: {image: a, volumes: ['v:/v']}}\nvolumes: {v: {x-kith: {size: 99999999999TiB}}}",
        (struct translate_options){0}, "between 1MiB and 1024PiB");
    refuse("services: {a: {image: a, volumes: ['v:/v']}}\nvolumes: {v: {x-kith: {size: 1k}}}",
           (struct translate_options){0}, "between 1MiB and 1024PiB");
}

static void the_image_gives_defaults(void **state)
{
    (void)state;
    struct bytes test[] = {bytes_str("CMD-SHELL"), bytes_str("ping ${X}")};
    struct bytes volumes[] = {bytes_str("/data/"), bytes_str("/given")},
                 port = bytes_str("5432/tcp");
    struct image_metadata image = {.reference = bytes_str("db"),
                                   .digest = bytes_str(DIGEST),
                                   .stop_signal = bytes_str("SIGINT"),
                                   .test = test,
                                   .test_n = 2,
                                   .interval_ms = 7000,
                                   .retries = 9,
                                   .volumes = volumes,
                                   .volumes_n = 2,
                                   .ports = &port,
                                   .ports_n = 1};
    struct translate_options options = {.images = &image, .images_n = 1};
    const struct service_spec *spec =
        translate("services: {db: {image: db, tmpfs: /given, healthcheck: {retries: 2}}}", options);

    assert_text(spec->container.digest, DIGEST);
    assert_int_equal(spec->stop.signal, SIGINT);
    assert_text(spec->check.argv[2], "ping ${$}{X}");
    assert_int_equal(spec->check.interval_ms, 7000);
    assert_int_equal(spec->check.failure_threshold, 2);
    assert_int_equal(spec->ports[0].container_port, 5432);
    assert_int_equal(spec->container.mounts_n, 2);
    assert_text(spec->container.mounts[1].target, "/data");
    assert_int_equal(spec->data, DATA_KIND_PERSISTENT);
    assert_note("x-kith: {data: cache}");
    assert_int_equal(translate("services: {db: {image: db, x-kith: {data: cache}}}", options)->data,
                     DATA_KIND_CACHE);
    refuse("services:\n  db: {image: db, healthcheck: {disable: true}}\n"
           "  app: {image: db, depends_on: {db: {condition: service_healthy}}}",
           options, "compose.yaml:3:33: app waits for db to be healthy");
}

static void ports_are_merged_and_remapped(void **state)
{
    (void)state;
    const char *text =
        "services: {a: {image: a, ports: ['7000-7002:80-82/udp', '127.0.0.1:8080:80', 90]}}";
    const struct published_port *p = plain(text)->network.publish;

    assert_int_equal(result.specs->network.publish_n, 3);
    assert_true(p[0].port == 7000 && p[0].extra_ports == 2 && p[0].protocol == PORT_PROTOCOL_UDP);
    assert_text(p[1].address, "127.0.0.1");
    p = translate(text,
                  (struct translate_options){.publish = {(const char *[]){"+100", "8080=1"}, 2}})
            ->network.publish;
    assert_true(p[0].port == 7100 && p[1].port == 1 && p[2].port == 0);
    refuse(text, (struct translate_options){.publish = {(const char *[]){"81=1"}, 1}},
           "matches no");
}

static void logging_options_set_the_retention(void **state)
{
    (void)state;
    const struct service_spec *s =
        plain("services:\n"
              "  a: {image: a, logging: {options: {max-size: 10m, max-file: '3', tag: x}}}\n"
              "  b: {image: a, logging: {driver: local, options: {max-size: 1.5g}}}\n"
              "  c: {image: a, logging: {driver: none}}\n"
              "  d: {image: a, logging: {options: {max-size: 1k}}, x-kith: {logs: {age: 7d}}}\n");

    assert_int_equal(s[0].logs.size_bytes, 30000000);
    assert_int_equal(s[1].logs.size_bytes, 7500000000);
    assert_true(s[2].logs.local && !s[2].logs.size_bytes && !s[0].logs.local);
    assert_true(s[3].logs.size_bytes == 65536 && s[3].logs.age_us == 7 * 24 * KITH_HOUR);
    refuse("services: {a: {image: a, logging: {options: {max-size: big}}}}",
           (struct translate_options){0}, "max-size must be a size");
    refuse("services: {a: {image: a, logging: {options: {max-file: 0}}}}",
           (struct translate_options){0}, "max-file must be a number");
}

static void restart_policies_are_dockers(void **state)
{
    (void)state;
    const struct service_spec *s = plain(
        "services:\n"
        "  a: {image: a}\n"
        "  b: {image: a, restart: unless-stopped, depends_on: {a: {condition: service_completed_successfully}}}\n"
        "  c: {image: a, restart: 'on-failure:3'}\n");

    assert_true(s[0].on_exit == ON_EXIT_NEVER && s[0].rollback_ms == UINT32_MAX);
    assert_true(s[1].on_exit == ON_EXIT_RESTART &&
                s[1].depends_on[0].condition == START_CONDITION_COMPLETED);
    assert_true(s[2].on_exit == ON_EXIT_ON_FAILURE && s[2].restart.max == 3);
}

static void a_migration_is_one_in_a_partial_deploy_too(void **state)
{
    (void)state;
    const char *text =
        "x-kith: {data: {copies: 1}}\n"
        "volumes: {files: {}}\n"
        "services:\n"
        "  migrate: {image: a, volumes: ['files:/srv']}\n"
        "  web: {image: a, volumes: ['files:/srv'], depends_on: {migrate: {condition: service_completed_successfully}}}\n";
    const struct tree *note;

    loading_end(&l);
    assert_true(loading_begin_partial(&l, text,
                                      (struct compose_list){(const char *const[]){"migrate"}, 1}));
    assert_true(compose_translate(&result, &l.c, &l.project, &(struct translate_options){0}));
    assert_int_equal(result.count, 1);
    assert_int_equal(result.specs->rollback_ms, UINT32_MAX);
    assert_null(result.specs->copies);
    TREE_EACH (note, result.notes)
        assert_null(strstr(note->key, "applies to none"));
}

static void refusals_name_the_key_and_can_be_ignored(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"build: .", "build"},
        {"pre_stop: [{command: a}, {command: b}]", "pre_stop"},
        {"pre_stop: [{command: a, privileged: true}]", "pre_stop.privileged"},
        {"volumes: [/var/run/docker.sock:/s]", "volumes.source"},
        {"networks: {default: {ipv4_address: 10.0.0.1}}", "networks.ipv4_address"},
        {"logging: {driver: gelf}", "logging.driver"},
        {"security_opt: [seccomp=x.json]", "security_opt"},
        {"deploy: {placement: {constraints: [node.id == 1]}}", "deploy.placement.constraints"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        char text[200], hint[100];

        snprintf(text, sizeof(text), "services: {a: {image: a, %s}}", cases[i][0]);
        snprintf(hint, sizeof(hint), "(--ignore %s ", cases[i][1]);
        refuse(text, (struct translate_options){0}, hint);
        translate(text, (struct translate_options){.ignore = {&cases[i][1], 1}});
        assert_note("is ignored");
    }
    refuse("services: {a_b: {image: a}, a-b: {image: a}}", (struct translate_options){0},
           "both be called");
    refuse("services: {a: {image: a, x-kith: {cuont: 2}}}", (struct translate_options){0},
           ":1:35: x-kith:");
    refuse("services:\n  a: {x-kith: {cuont: 2}, extends: {file: base.yaml, service: a}}",
           (struct translate_options){0}, "compose.yaml:2:16: x-kith:");
    assert_int_equal(plain("services: {a: {image: a, x-kith: {priority: 7}}}")->priority, 7);
    (void)plain("services: {a: {image: a, x-kiht: {priority: 7}, x-logging: {}}}");
    assert_non_null(strstr(buf_cstr(&l.c.warnings), "x-kiht is ignored; did you mean x-kith?"));
    assert_null(strstr(buf_cstr(&l.c.warnings), "x-logging"));
    refuse("services: {a: {image: a, x_kith: {priority: 7}}}", (struct translate_options){0},
           "did you mean x-kith?");
}

static void an_ingress_name_implies_the_mesh(void **state)
{
    (void)state;
    const struct mesh_spec *m =
        &plain("services: {a: {image: a, expose: [8000], x-kith: {ingress: shop.example}}}")->mesh;

    assert_int_equal(m->kind, MESH_KIND_HTTP);
    assert_text(m->port, "p8000");
    assert_text(m->host, "shop.example");
    assert_text(m->path, "/");
    m = &plain(
             "services: {a: {image: a, expose: [22, 3000], x-kith: {ingress: {host: a.example, port: 3000}}}}")
             ->mesh;
    assert_text(m->port, "p3000");
    const struct mesh_spec *several =
        &plain(
             "services: {a: {image: a, expose: [80], x-kith: {ingress: [a.example, '*.a.example']}}}")
             ->mesh;

    assert_int_equal(several->extra_names_n, 1);
    assert_true(bytes_equal_str(several->extra_names[0].host, "*.a.example"));
    refuse("services: {a: {image: a, expose: [80], x-kith: {ingress: [a.example, A.example.]}}}",
           (struct translate_options){0}, "twice");
    refuse("services: {a: {image: a, expose: [80], x-kith: {ingress: '*.example'}}}",
           (struct translate_options){0}, "a wildcard such as");
    refuse("services: {a: {image: a, expose: [80, 81], x-kith: {ingress: shop.example}}}",
           (struct translate_options){0}, "several ports (p80, p81)");
}

#define SHA_USER "ann:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="
#define ROUTED(keys)                                                                               \
    "services:\n  a: {image: a, ports: ['81:80'], x-kith: {ingress: {host: a.example, " keys "}}}\n"

static void a_route_may_name_a_port_of_the_image(void **state)
{
    static const char *const texts[] = {
        "services: {a: {image: a, x-kith: {ingress: {host: a.example, port: 3000}}}}",
        "services: {a: {image: a, expose: [80], x-kith: {ingress: [{host: a.example, port: 3000}, {host: b.example, port: 80}]}}}"};
    struct bytes port = bytes_str("3000/tcp");
    struct image_metadata image = {
        .reference = bytes_str("a"), .digest = bytes_str(DIGEST), .ports = &port};
    const struct translate_options resolved = {.images = &image, .images_n = 1};

    (void)state;
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        assert_text(plain(texts[i])->mesh.port, "p3000");
        image.ports_n = 1;
        assert_text(translate(texts[i], resolved)->mesh.port, "p3000");
        image.ports_n = 0;
        refuse(texts[i], resolved, "there is no port 3000; declare it in ports, or with expose");
    }
}

static void routes_refer_to_the_project(void **state)
{
    (void)state;
    const struct translate_options none = {0};
    const struct service_spec *specs =
        plain(ROUTED("basic_auth: {users: ['" SHA_USER
                     "']}, forward_auth: b") "  b: {image: b, expose: [9091]}\n");

    assert_true(
        bytes_equal(specs->mesh.routes->basic_auth.secret, result.bundles->passwords->name));
    assert_text(result.bundles->passwords->value, SHA_USER "\n");
    assert_text(specs->mesh.routes->forward_auth.service, "app-b");
    assert_text(specs[1].mesh.port, "p9091");
    assert_note("port 80 is also published");
    specs = plain(ROUTED("basic_auth: s") "secrets: {s: {external: true, name: All_Staff}}");
    assert_text(specs->mesh.routes->basic_auth.secret, "all-staff");
    refuse(ROUTED("basic_auth: s"), none, "compose.yaml:2:83: basic_auth: there is no secret s");
    refuse(ROUTED("basic_auth: s") "secrets: {s: {file: a.conf}}", none, "line 1 is not USER:HASH");
    refuse(ROUTED("basic_auth: "), none, "basic_auth");
    refuse(
        ROUTED(
            "redirect_to: b.example") "  b: {image: b, expose: [80], x-kith: {ingress: {host: b.example, redirect_to: a.example}}}",
        none, "form a loop");
}

static struct bytes fingerprint(const char *setting, struct arena *mem)
{
    struct translate_options options = {0};
    struct buf all = {0};

    loading_end(&l);
    const char *text = arena_printf(mem, "services: {b: {image: b}, a: {image: a, %s}}", setting);

    if (loading_begin(&l, text) && compose_translate(&result, &l.c, &l.project, &options)) {
        service_spec_encode(&all, &result.specs[1]);
        bundle_encode(&all, &result.bundles[1]);
        buf_printf(&all, "%u notes", result.notes->count);
    }
    struct bytes copy = arena_bytes(mem, buf_bytes(&all));

    buf_deinit(&all);
    return copy;
}

/* So that a key which is added to the table as honoured cannot be forgotten in the translation. */
static void every_scalar_key_changes_the_service_or_is_reported(void **state)
{
    (void)state;
    /* They act through other keys, on the resolution of the image, or only together with another. */
    const char *indirect = " image platform profiles pull_policy cpu_period ";
    struct arena mem = {0};
    struct bytes base = fingerprint("", &mem);

    for (const struct compose_key *key = compose_key_find(&compose_file_key, "services")->keys;
         key->name; key++) {
        const char *value = key->type == COMPOSE_BOOL          ? "true"
                            : key->type == COMPOSE_DURATION    ? "7s"
                            : key->type >= COMPOSE_ENVIRONMENT ? "{k: v}"
                            : strcmp(key->name, "links") == 0  ? "['b:c']"
                                                               : "700";

        if (key->type > COMPOSE_ANY || strstr(indirect, arena_printf(&mem, " %s ", key->name)))
            continue;
        if (bytes_equal(base, fingerprint(arena_printf(&mem, "%s: %s", key->name, value), &mem)))
            fail_msg("%s is dropped silently", key->name);
    }
    arena_deinit(&mem);
}

static unsigned projects_accepted;

static void survive(const char *text)
{
    struct flat_services flat;
    struct buf out = {0};

    loading_end(&l);
    if (!loading_begin(&l, text))
        return;
    json_decref(compose_model_json(&l.project, &l.mem));
    if (compose_translate(&result, &l.c, &l.project, &(struct translate_options){0})) {
        service_spec_encode(&out, result.specs); /* asserts the bounds */
        bundle_encode(&out, result.bundles);
        projects_accepted++;
    }
    (void)compose_flatten(&flat, &l.c, &l.project, NULL, 0);
    buf_deinit(&out);
}

/* Puts each unusual value under each key of the table, between `before` and `after`. */
static void try_values(const struct compose_key *keys, const char *before, const char *after,
                       struct arena *mem)
{
    static const char *const values[] = {
        "null",         "''",      "0",        "-1",       "1e99",       "9223372036854775807",
        "true",         "a",       "':'",      "'/'",      "'-1s'",      "[]",
        "[null]",       "['']",    "[[a]]",    "[a, 1]",   "[{}]",       "{}",
        "{a: null}",    "{a: {}}", "{a: [b]}", "!reset a", "[!reset a]", "{a: !reset b}",
        "!override [a]"};

    for (const struct compose_key *key = keys; key->name; key++) {
        const char *open = key->type == COMPOSE_OBJECTS ? "[{"
                           : key->type == COMPOSE_NAMED ? "{a: {"
                                                        : "{";
        const char *close = key->type == COMPOSE_OBJECTS ? "}]"
                            : key->type == COMPOSE_NAMED ? "}}"
                                                         : "}";

        for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++)
            survive(arena_printf(mem, "%s%s: %s %s", before, key->name, values[i], after));
        if (key->keys)
            try_values(key->keys, arena_printf(mem, "%s%s: %s", before, key->name, open),
                       arena_printf(mem, "%s%s", close, after), mem);
    }
}

/* The second document is merged into a valid project, so most values get as far as the translation. */
static void no_value_under_any_key_crashes(void **state)
{
    static const char valid[] =
        "services: {a: {image: a, networks: [a], volumes: ['a:/v'], secrets: [a], configs: [a]}}\n"
        "networks: {a: }\nvolumes: {a: }\nsecrets: {a: {file: a.conf}}\nconfigs: {a: {content: a}}\n---\n";
    const struct compose_key *service = compose_key_find(&compose_file_key, "services");
    static const char *const items[][2] = {{"volumes", "type: bind, target: /t, source: ./data"},
                                           {"volumes", "type: tmpfs, target: /t"},
                                           {"volumes", "type: volume, target: /t"},
                                           {"ports", "target: 1"},
                                           {"secrets", "source: a"},
                                           {"devices", "source: /dev/null"}};
    struct arena mem = {0};

    (void)state;
    try_values(compose_file_key.keys, arena_printf(&mem, "%s{", valid), "}", &mem);
    for (size_t i = 0; i < sizeof(items) / sizeof(*items); i++)
        try_values(compose_key_find(service, items[i][0])->keys,
                   arena_printf(&mem, "%s{services: {a: {%s: [{<<: {%s}, ", valid, items[i][0],
                                items[i][1]),
                   "}]}}}", &mem);
    assert_true(projects_accepted > 1000);
    arena_deinit(&mem);
}

static void requests_for_gpus_become_cdi_names(void **state)
{
    static const char *const cases[][2] = {
        {"gpus: all", "nvidia.com/gpu=all "},
        {"gpus: [{driver: amd, count: 2}]", "amd.com/gpu=0 amd.com/gpu=1 "},
        {"devices: [a.com/b=c, /dev/a], gpus: [{driver: cdi, device_ids: [a.com/b=c, a.com/b=d]}]",
         "a.com/b=c /dev/a a.com/b=d "},
        {"deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}}",
         "nvidia.com/gpu=all "},
        {"deploy: {resources: {reservations: {devices: [{capabilities: [gpu], device_ids: ['3']}]}}}",
         "nvidia.com/gpu=3 "},
    };
    static const char *const refusals[][2] = {
        {"devices: ['a.com/b=c:/dev/b']", "no target"},
        {"devices: [gpu0]", "CDI name"},
        {"gpus: [{count: 1, device_ids: ['0']}]", "either count or device_ids"},
        {"gpus: [{count: 1000000000}]", "at most 64 devices"},
        {"gpus: [{options: {a: b}}]", "no driver options"},
        {"deploy: {resources: {reservations: {devices: [{capabilities: [tpu]}]}}}",
         "use the driver"},
    };
    char text[256];

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        snprintf(text, sizeof(text), "services: {a: {image: a, %s}}", cases[i][0]);
        const struct container_spec *container = &plain(text)->container;
        const char *names = "";

        for (uint32_t k = 0; k < container->devices_n; k++)
            names = arena_printf(&l.mem, "%s" BYTES_FMT " ", names,
                                 BYTES_ARG(container->devices[k].host));
        assert_string_equal(names, cases[i][1]);
    }
    for (size_t i = 0; i < sizeof(refusals) / sizeof(*refusals); i++) {
        snprintf(text, sizeof(text), "services: {a: {image: a, %s}}", refusals[i][0]);
        refuse(text, (struct translate_options){0}, refusals[i][1]);
    }
}

static void start_first_with_several_replicas_gets_a_note(void **state)
{
    (void)state;
    assert_int_equal(
        plain("services: {a: {image: a, deploy: {update_config: {order: start-first}}}}")->order,
        UPDATE_ORDER_START_FIRST);
    assert_int_equal(
        plain("services: {a: {image: a, deploy: {update_config: {parallelism: 2}}}}")->parallelism,
        2);
    assert_int_equal(
        plain("services: {a: {image: a, deploy: {update_config: {parallelism: 0}}}}")->parallelism,
        10000);
}

static void long_names_stay_apart(void **state)
{
    (void)state;
    struct bytes stack = bytes_str("a-stack-with-a-name-that-is-far-longer-than-anyone-would-type");
    struct bytes one = stack_full_name(&l.mem, stack, bytes_str("worker1"));

    assert_int_equal(one.len, 63);
    assert_false(bytes_equal(one, stack_full_name(&l.mem, stack, bytes_str("worker2"))));
}

static void extension_scalars_keep_their_spelling(void **state)
{
    (void)state;
    const struct service_spec *spec =
        plain("x-file: &file {text: 007, mode: 0400}\n"
              "services:\n"
              "  a:\n"
              "    image: a\n"
              "    x-kith:\n"
              "      files: {/a: *file, /b: {text: x, mode: 0o600}, /c: {text: x, mode: 640}}\n"
              "      env: {A: 1.10, B: 0x1F, C: 12e3, D: True, TRUE: x}\n"
              "      count: 0x10\n"
              "      logs: {ship: False}\n");
    const char *const values[] = {"1.10", "0x1F", "12e3", "True"};

    assert_int_equal(spec->files[0].mode, 0400);
    assert_int_equal(spec->files[1].mode, 0600);
    assert_int_equal(spec->files[2].mode, 0640);
    assert_text(spec->files[0].text, "007");
    for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++)
        assert_text(spec->env[i].value, values[i]);
    assert_text(spec->env[4].key, "TRUE");
    assert_int_equal(spec->count, 16);
    assert_true(spec->logs.local);
    refuse("services: {a: {image: a, x-kith: {files: {/a: {text: x, mode: 01000}}}}}",
           (struct translate_options){0}, "three octal digits");
}

static void empty_values_and_platform_aliases_are_accepted(void **state)
{
    (void)state;
    struct bytes amd64 = bytes_str("linux/amd64");
    struct image_metadata image = {
        .reference = bytes_str("db"), .platforms = &amd64, .platforms_n = 1};
    struct translate_options options = {.images = &image, .images_n = 1};
    const struct service_spec *spec =
        translate("services:\n"
                  "  db: {image: db, profiles: ['', x], dns_search: '', platform: linux/x86_64,\n"
                  "       volumes: ['files:/files']}\n"
                  "volumes: {files: {driver_opts: {type: '', o: '', device: ''}}}",
                  options);

    assert_text(spec->network.dns_search[0], ".");
    assert_int_equal(spec->container.mounts[0].kind, MOUNT_KIND_VOLUME);
    refuse("services: {db: {image: db, platform: linux/aarch64}}", options, "does not exist for");
}

static void a_platform_of_a_multi_platform_image_gets_a_note(void **state)
{
    (void)state;
    struct bytes platforms[] = {bytes_str("linux/amd64"), bytes_str("linux/arm64")};
    struct image_metadata image = {
        .reference = bytes_str("db"), .platforms = platforms, .platforms_n = 2};

    assert_non_null(translate("services: {db: {image: db, platform: linux/arm64}}",
                              (struct translate_options){.images = &image, .images_n = 1}));
    assert_note("despite `platform`");
}

static void swap_and_cpu_shares_are_limits(void **state)
{
    (void)state;
    static const char text[] =
        "services:\n"
        "  a: {image: a, mem_limit: 64m, memswap_limit: 96m, cpu_shares: 512}\n"
        "  b: {image: a, mem_limit: 64m, memswap_limit: -1, cpu_shares: 1}\n"
        "  c: {image: a, mem_limit: 64m, x-kith: {resources: {limits: {oom_kill: instance}}}}\n";
    static const char *const keys[] = {"memswap_limit", "cpu_shares"};
    const struct service_spec *s = plain(text);

    assert_true(s[0].limits.swap_bytes == 32 << 20 && s[0].limits.cpu_shares == 512);
    assert_true(s[1].limits.swap_bytes > UINT64_C(1) << 40 && s[1].limits.cpu_shares == 2);
    assert_true(s[2].limits.memory_bytes == 64 << 20 && s[2].limits.oom_kill == OOM_KILL_INSTANCE);
    s = translate(text, (struct translate_options){.ignore = {keys, 2}});
    assert_true(!s->limits.swap_bytes && !s->limits.cpu_shares);
    refuse("services: {a: {image: a, mem_limit: 2g, memswap_limit: 1g}}",
           (struct translate_options){0}, "set a mem_limit");
    refuse("services: {a: {image: a, x-kith: {resources: {limits: {swap: 1GiB}}}}}",
           (struct translate_options){0}, "need a memory limit");
}

static void a_named_container_without_ports_is_a_singleton(void **state)
{
    (void)state;
    const struct service_spec *s =
        plain("services:\n"
              "  a: {image: a, container_name: a}\n"
              "  b: {image: a, container_name: b, expose: [80]}\n"
              "  c: {image: a, container_name: c, ports: ['53:53/udp']}\n"
              "  d: {image: a, container_name: d, deploy: {update_config: {order: start-first}}}\n"
              "  e: {image: a}\n");

    for (uint32_t i = 0; i < result.count; i++)
        assert_int_equal(s[i].stack.singleton, i == 0);
}

static void services_share_the_line_of_a_note(void **state)
{
    (void)state;
    plain("services:\n"
          "  a: {image: a, volumes: ['x:/x', 'y:/y'], logging: {driver: journald}}\n"
          "  b: {image: a, volumes: ['y:/y'], logging: {driver: journald}}\n"
          "volumes: {x: , y: }\n");
    assert_int_equal(result.notes->count, 2);
    assert_note("a (app_x, app_y), b (app_y): cannot fail over");
    assert_note("a, b: logs reach journald");
}

static void a_standby_covers_every_user_of_the_volume(void **state)
{
    (void)state;
    plain("services:\n"
          "  a: {image: a, volumes: ['z:/z']}\n"
          "  b: {image: a, volumes: ['x:/x']}\n"
          "  c: {image: a, volumes: ['x:/x', 'y:/y']}\n"
          "  d: {image: a, volumes: ['y:/y'], x-kith: {data: {copies: 1}}}\n"
          "volumes: {x: , y: , z: }\n");
    assert_note("a (app_z): cannot fail over");
}

static void no_standby_is_advised_that_would_be_refused(void **state)
{
    const struct tree *note;

    (void)state;
    plain("x-kith: {data: {copies: 1}}\n"
          "services: {a: {image: a, volumes: ['x:/x', '/srv/audit:/audit']}}\n"
          "volumes: {x: }\n");
    assert_note("a (app_x): cannot fail over");
    TREE_EACH (note, result.notes)
        assert_null(strstr(note->key, "adds a standby"));
}

static void other_clusters_are_linked(void **state)
{
    (void)state;
    const struct translate_options none = {0};
    const struct service_spec *spec = plain(
        "services: {a: {image: a, external_links: ['db@us:sql'], "
        "command: 'get x.service.eu.dc.consul. x.service.kith', "
        "environment: ['A=u:pw@y.service.us.kith:1', B=y.service.us.kith, C=z.service.us.kith.example]}}");

    assert_int_equal(spec->network.links_n, 3);
    assert_text(spec->network.links[0].key, "sql");
    assert_text(spec->network.links[1].key, "y.service.us.kith");
    assert_text(spec->network.links[2].value, "x@eu");
    spec = plain("services: {a: {image: a, network_mode: host, command: y.service.us.kith}}");
    assert_int_equal(spec->network.links_n, 0);
    refuse("services: {a: {image: a, external_links: [db]}}", none, "SERVICE@CLUSTER");
    refuse("services: {a: {image: a, external_links: [db@us, db@eu]}}", none, "same alias");
    refuse("services: {a: {image: a, external_links: [db@us], network_mode: host}}", none,
           "${mesh.");
    plain("services: {a: {image: a, ports: ['81:80'], x-kith: {failover: us}}}");
    assert_note("failover does not apply to published ports");
    assert_note("only with x-kith.mesh");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_standby_covers_every_user_of_the_volume),
        cmocka_unit_test(no_standby_is_advised_that_would_be_refused),
        cmocka_unit_test(other_clusters_are_linked),
        cmocka_unit_test(passwords_are_only_in_the_bundle),
        cmocka_unit_test(services_share_the_line_of_a_note),
        cmocka_unit_test(a_named_container_without_ports_is_a_singleton),
        cmocka_unit_test(swap_and_cpu_shares_are_limits),
        cmocka_unit_test(services_with_data_inherit_the_defaults_of_the_stack),
        cmocka_unit_test(a_command_that_rules_out_sync_is_refused),
        cmocka_unit_test(local_paths_become_content_or_volumes),
        cmocka_unit_test(volumes_are_named_as_in_docker),
        cmocka_unit_test(a_bad_volume_size_gets_both_bounds),
        cmocka_unit_test(the_image_gives_defaults),
        cmocka_unit_test(ports_are_merged_and_remapped),
        cmocka_unit_test(extension_scalars_keep_their_spelling),
        cmocka_unit_test(an_ingress_name_implies_the_mesh),
        cmocka_unit_test(routes_refer_to_the_project),
        cmocka_unit_test(a_route_may_name_a_port_of_the_image),
        cmocka_unit_test(logging_options_set_the_retention),
        cmocka_unit_test(restart_policies_are_dockers),
        cmocka_unit_test(a_migration_is_one_in_a_partial_deploy_too),
        cmocka_unit_test(refusals_name_the_key_and_can_be_ignored),
        cmocka_unit_test(every_scalar_key_changes_the_service_or_is_reported),
        cmocka_unit_test(no_value_under_any_key_crashes),
        cmocka_unit_test(requests_for_gpus_become_cdi_names),
        cmocka_unit_test(start_first_with_several_replicas_gets_a_note),
        cmocka_unit_test(long_names_stay_apart),
        cmocka_unit_test(empty_values_and_platform_aliases_are_accepted),
        cmocka_unit_test(a_platform_of_a_multi_platform_image_gets_a_note),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    loading_end(&l);
    return failed;
}
