#ifndef KITH_TEST_KEY_EXAMPLES_H
#define KITH_TEST_KEY_EXAMPLES_H
/*
 * An example for every key of a service file, for a service app-web beside app-db. Most are generated from the table of
 * keys. A key whose example does not work under x-kith has a verdict instead. The test frees `mem`.
 */
#include "formats/spec/keys/service_keys.h"

#include <string.h>

#define SUM "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

struct verdict {
    const char *paths;   /* the keys that it covers, separated by spaces */
    const char *file;    /* entries of a service file */
    const char *compose; /* Compose's equivalent; NULL: `file` under x-kith */
    const char *top;     /* top-level entries of the Compose file */
    const char *refusal; /* a part of the error, if x-kith refuses `file` */
    bool compose_only;   /* a service file refuses it */
};

/* clang-format off */
static const struct verdict verdicts[] = {
    {"service", "service: other", .refusal = "STACK-SERVICE"},
    {"stack", "stack: other", .refusal = "top-level `name`"},
    {"run.exec", "run: {exec: [prog]}", .refusal = "Use `entrypoint` and `command`"},
    {"run.function", "run: {function: [prog]}", .refusal = "a path"},
    {"run.args", "run: {args: [arg]}", .refusal = "`command`"}, /* which is sealed */
    {"run run.image run.workdir run.hosts", "run: {image: b, workdir: /w, hosts: {db: 192.0.2.1}}",
     .compose = "image: b, working_dir: /w, extra_hosts: {db: 192.0.2.1}"},
    {"depends_on depends_on.condition depends_on.required",
     "depends_on: {app-db: {condition: healthy, required: false}}",
     .compose = "depends_on: {db: {condition: service_healthy, required: false}}"},
    {"network network.mode", "network: {mode: host}", .compose = "network_mode: host"},
    {"network.service", "network: {service: app-db}, place: {with: [app-db]}, depends_on: [app-db]",
     .compose = "network_mode: 'service:db'"},
    {"network.networks network.networks.aliases network.networks.internal network.networks.external network.ipv6",
     "network: {ipv6: true, networks: {app_in: {aliases: [x], internal: true}, out: {external: true}}}",
     .compose = "networks: {in: {aliases: [x]}, out: {}}",
     .top = "networks: {in: {internal: true, enable_ipv6: true}, out: {external: true}}"},
    {"network.publish network.publish.ports network.publish.local",
     "network: {networks: [app_default], publish: [{ports: '8080:80', local: true}]}",
     .compose = "ports: [{published: 8080, target: 80, mode: host}]"},
    {"network.links network.dns network.dns_search network.dns_options",
     "network: {networks: [app_default], links: {sql: app-db, api: api@us}, dns: [192.0.2.1], dns_search: [a.example], "
     "dns_options: [rotate]}, depends_on: [app-db]",
     .compose = "links: ['db:sql'], external_links: [api@us], dns: 192.0.2.1, dns_search: a.example, dns_opt: [rotate]"},
    {"volumes volumes.data volumes.host volumes.at volumes.read_only", "volumes: [{data: /x}]",
     .refusal = "Compose's `volumes`"},
    {"mounts mounts.volume mounts.at mounts.subpath mounts.no_copy mounts.read_only mounts.must_exist",
     "mounts: [{volume: v, at: /v, subpath: s, no_copy: true, read_only: true, must_exist: true}]",
     .compose = "volumes: [{type: volume, source: v, target: /v, read_only: true, volume: {subpath: s, nocopy: true}}]",
     .top = "volumes: {v: {external: true}}"},
    {"mounts.size", "mounts: [{volume: v, at: /v, size: 10GiB}]", .compose = "volumes: ['v:/v']",
     .top = "volumes: {v: {name: v, x-kith: {size: 10g}}}"},
    {"mounts.host", "mounts: [{host: /srv, at: /s, read_only: true}]", .compose = "volumes: ['/srv:/s:ro']"},
    {"mounts.tmpfs mounts.options", "mounts: [{tmpfs: /t, options: size=1m}]", .compose = "tmpfs: ['/t:size=1m']"},
    {"mounts.device mounts.type", "mounts: [{device: ':/export', type: nfs, at: /n}]", .compose = "volumes: ['n:/n']",
     .top = "volumes: {n: {driver_opts: {type: nfs, device: ':/export'}}}"},
    {"mounts.secret mounts.uid mounts.gid mounts.mode",
     "mounts: [{secret: s, at: /s, uid: 7, gid: 8, mode: 0440, read_only: true}]",
     .compose = "secrets: [{source: s, target: /s, uid: '7', gid: '8', mode: 0440}]",
     .top = "secrets: {s: {external: true}}"},
    /* A deploy derives these from anonymous volumes, local files and the registry. */
    {"mounts.slot mounts.content mounts.seed", "mounts: [{slot: data, at: /d}]", .refusal = "use `volumes`"},
    {"container.digest", "container: {digest: 'sha256:" SUM "'}", .refusal = "`image: NAME@DIGEST`"},
    {"container container.init container.hostname container.domainname container.read_only container.shm_size",
     "container: {init: true, hostname: h, domainname: d, read_only: true, shm_size: 1MiB}, "
     "network: {networks: {app_default: {aliases: [h]}}}",
     .compose = "init: true, hostname: h, domainname: d, read_only: true, shm_size: 1m"},
    {"container.sysctls container.cap_add container.cap_drop container.groups container.oom_score_adj",
     "container: {sysctls: {net.core.somaxconn: 9}, cap_add: [KILL], cap_drop: [ALL], groups: [audio], oom_score_adj: 5}",
     .compose = "sysctls: {net.core.somaxconn: 9}, cap_add: [KILL], cap_drop: [ALL], group_add: [audio], oom_score_adj: 5"},
    {"container.no_new_privileges container.unconfined container.no_apparmor",
     "container: {no_new_privileges: true, unconfined: true, no_apparmor: true}",
     .compose = "security_opt: [no-new-privileges, seccomp=unconfined, apparmor=unconfined]"},
    {"container.hardened", "container: {hardened: true}", .compose = "security_opt: [apparmor=docker-default]"},
    {"container.privileged container.host_pid container.host_ipc container.tty container.stdin_open",
     "container: {privileged: true, host_pid: true, host_ipc: true, tty: true, stdin_open: true}",
     .compose = "privileged: true, pid: host, ipc: host, tty: true, stdin_open: true"},
    {"container.before_stop_user container.before_stop_workdir",
     "container: {before_stop_user: u, before_stop_workdir: /w}, "
     "before_stop: {exec: ['<sealed pre_stop>'], timeout: 30s}",
     .compose = "pre_stop: [{command: [prog], user: u, working_dir: /w}]"},
    {"container.ulimits container.ulimits.soft container.ulimits.hard",
     "container: {ulimits: {nofile: {soft: 8, hard: 9}}}", .compose = "ulimits: {nofile: {soft: 8, hard: 9}}"},
    {"container.devices container.devices.host container.devices.at container.devices.access",
     "container: {devices: [{host: /dev/a, at: /dev/b, access: r}]}", .compose = "devices: ['/dev/a:/dev/b:r']"},

    {"artifact artifact.url artifact.sha256", "artifact: {url: 'https://a.example/a', sha256: " SUM "}",
     .refusal = "cannot be used with an image"},

    /* x-kith takes these, but their examples are defaults, or do not fit this service. */
    {"place", .file = "place: {strategy: pack}"},
    {"restart.per", .file = "restart: {per: 7m}"},
    {"stop stop.signal stop.grace", .file = "stop: {signal: INT, grace: 7s}"},
    {"functions.port queues.port", .file = "functions: {a: {path: /a, port: 80}}, queues: {b: {path: /b, port: http}}"},
    {"export", .file = "export: us"},
    {"files", .file = "files: {/a: 'listen ${port.http}'}"},
    {"ingress.port ingress.redirect_to.url",
     .file = "mesh: http, ingress: {host: a.example, port: 80, redirect_to: {url: b.example}}"},
    {"backup.credentials", .file = "backup: {to: 's3:https://s3.example/bucket', credentials: keys}"},
    {"ingress.basic_auth.users",
     "ingress: {host: a.example, basic_auth: {users: ['ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=']}}", .compose_only = true},
};

/* What the examples of some keys need in order to be valid. */
static const struct {
    const char *paths;
    const char *siblings; /* entries of the same map */
} requirements[] = {
    {"balance sticky client_close fallback allow shed_load require_tls answer_timeout traffic ingress scale", "mesh: http"},
    {"duplex", "mesh: grpc"},
    {"functions.concurrency functions.export", "path: /a"},
    {"promote", "mesh: http, traffic: {v2: 10 %}"},
    {"check.port check.every check.timeout check.fail check.pass check.start_period check.start_every "
     "startup.port startup.every startup.timeout startup.fail startup.pass startup.start_period startup.start_every "
     "liveness.port liveness.every liveness.timeout liveness.fail liveness.pass liveness.start_period "
     "liveness.start_every", "http: /"},
    {"resources.limits.swap resources.limits.oom_kill", "memory: 64MiB"},
    {"job.zone job.timeout job.overlap job.missed", "cron: '0 3 * * *'"},
    {"ingress.redirect_to.keep_path ingress.redirect_to.status", "url: b.example"},
    {"ingress.cors.methods ingress.cors.headers ingress.cors.expose_headers ingress.cors.credentials ingress.cors.max_age",
     "origins: ['*']"},
    {"ingress.redirect_to.regex", "replacement: //b.example"},
    {"ingress.redirect_to.replacement", "regex: '//old-(.+)'"},
    {"scale.at_once scale.cpu", "by: requests"},
    {"data.together data.every data.max_loss data.failover data.lease data.failover_wait", "copies: 1"},
};
/* clang-format on */

static struct arena mem;

static bool has_word(const char *words, const char *word)
{
    return strstr(arena_printf(&mem, " %s ", words), arena_printf(&mem, " %s ", word)) != NULL;
}

static const char *join_entries(const char *a, const char *b)
{
    return !b || !*b ? a : !*a ? b : arena_printf(&mem, "%s, %s", a, b);
}

/* Adds `entry`, unless `entries` begin with its key or have it after a comma. */
static const char *add_default(const char *entries, const char *entry)
{
    const char *key = arena_printf(&mem, ", %.*s:", (int)strcspn(entry, ":"), entry);

    return strstr(arena_printf(&mem, ", %s", entries), key) ? entries
                                                            : join_entries(entries, entry);
}

/* ---- the walk ---- */

typedef void example_visitor(const struct verdict *example);

/* Returns the first alternative of an example such as "job: {every: 5m}, once or manual". */
static const char *cut_example(const struct schema_key *key)
{
    const char *end = key->example;

    for (int depth = 0; *end && (*end != ',' || depth); end++)
        depth += (*end == '{' || *end == '[') - (*end == '}' || *end == ']');
    return arena_str(&mem, bytes_of(key->example, (size_t)(end - key->example)));
}

/* The first choice is usually the default, which would prove nothing. */
static const char *make_entry(const struct schema_key *key)
{
    const char *example = cut_example(key);

    if (key->type == SCHEMA_CHOICE)
        return arena_printf(&mem, "%s: %s", key->name,
                            key->choices[key->choices[1].name ? 1 : 0].name);
    if (strstr(example, ": NAME") || strstr(example, ": SERVICE"))
        return arena_printf(&mem, "%s: http", key->name);
    return example;
}

/* Opens the map of one item, if the key has a map of names. */
static const char *open_named_item(const struct schema_key *key)
{
    if (!key->named)
        return "";
    return !strcmp(key->name, "files")       ? "/a: {"
           : !strcmp(key->name, "functions") ? "a.b: {"
                                             : "a: {";
}

/* The text around the entries of a nested map. */
struct position {
    const char *path, *before, *after;
};

static bool has_verdict(const char *path)
{
    for (size_t i = 0; i < SCHEMA_COUNT(verdicts); i++) {
        if (has_word(verdicts[i].paths, path))
            return true;
    }
    return false;
}

/* Returns what follows the entry of `key`: the entries that it requires, and the ends of the maps around it. */
static const char *make_remainder(const struct schema *schema, const struct schema_key *key,
                                  const char *path, const char *after)
{
    for (size_t i = 0; schema != &service_schema && i < schema->count; i++) {
        if (schema->keys[i].required && &schema->keys[i] != key)
            after = arena_printf(&mem, ", %s%s", cut_example(&schema->keys[i]), after);
    }
    for (size_t i = 0; i < SCHEMA_COUNT(requirements); i++) {
        if (has_word(requirements[i].paths, path))
            after = arena_printf(&mem, ", %s%s", requirements[i].siblings, after);
    }
    return after;
}

static void visit_keys(example_visitor *visit, const struct schema *schema, struct position at)
{
    for (const struct schema_key *key = schema->keys; key < schema->keys + schema->count; key++) {
        const char *path = arena_printf(&mem, "%s%s", at.path, key->name);
        const char *after = make_remainder(schema, key, path, at.after);

        if (key->type != SCHEMA_UNSUPPORTED && !has_verdict(path))
            visit(&(struct verdict){
                .paths = path,
                .file = arena_printf(&mem, "%s%s%s", at.before, make_entry(key), after)});
        if (key->sub)
            visit_keys(
                visit, key->sub,
                (struct position){
                    arena_printf(&mem, "%s.", path),
                    arena_printf(&mem, "%s%s: {%s", at.before, key->name, open_named_item(key)),
                    arena_printf(&mem, "%s}%s", key->named ? "}" : "", after)});
    }
}

static void visit_examples(example_visitor *visit)
{
    for (size_t i = 0; i < SCHEMA_COUNT(verdicts); i++)
        visit(&verdicts[i]);
    visit_keys(visit, &service_schema, (struct position){"", "", ""});
}

#endif
