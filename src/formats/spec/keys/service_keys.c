#include "formats/spec/keys/service_keys.h"

#include "core/wire/container_rules.h"
#include "formats/spec/container_settings.h"
#include "formats/spec/keys/artifact_keys.h"
#include "formats/spec/keys/backup_keys.h"
#include "formats/spec/keys/check_keys.h"
#include "formats/spec/keys/container_keys.h"
#include "formats/spec/keys/copy_keys.h"
#include "formats/spec/keys/edge_keys.h"
#include "formats/spec/keys/file_keys.h"
#include "formats/spec/keys/function_keys.h"
#include "formats/spec/keys/job_keys.h"
#include "formats/spec/keys/mesh_keys.h"
#include "formats/spec/keys/messages_keys.h"
#include "formats/spec/keys/network_keys.h"
#include "formats/spec/keys/peering_keys.h"
#include "formats/spec/keys/place_keys.h"
#include "formats/spec/keys/route_keys.h"
#include "formats/spec/keys/scale_keys.h"
#include "formats/spec/keys/secret_keys.h"
#include "formats/spec/keys/stack_keys.h"
#include "formats/spec/service_file.h"
#include "formats/spec/signals.h"
#include "formats/spec/units.h"
#include "lib/base/ascii.h"

#include <signal.h>

/* A longer duration for a check, restart or stop is probably a mistyped unit. */
#define DAY_MS (24u * 3600 * 1000)

#define FIELD(type, name) .offset = offsetof(struct type, name)
#define LIST(type, name)  FIELD(type, name), .offset_n = offsetof(struct type, name##_n)
#define TABLE(table)      .keys = (table), .count = SCHEMA_COUNT(table)
#define UNSUPPORTED(key, hint)                                                                     \
    {                                                                                              \
        .name = (key), .type = SCHEMA_UNSUPPORTED, .example = (hint)                               \
    }

/* ---- custom readers ---- */

static void read_count(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct service_spec *spec = field;
    struct schema_key number = *key;

    spec->every_host = node->kind == YAML_TEXT && bytes_equal_str(node->text, "every");
    if (spec->every_host)
        return;
    number.type = SCHEMA_U32;
    number.offset = offsetof(struct service_spec, count);
    schema_read_value(c, &number, node, spec);
}

static void read_port(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, struct port_spec *ret)
{
    uint64_t port;

    if (!schema_is_name(node->key)) {
        schema_refuse(c, key, node->key_at,
                      "a port name must have 1 to 63 lower case letters, digits and inner hyphens");
        return;
    }
    ret->name = node->key;
    if (node->kind == YAML_MAP) {
        container_read_port(c, key, node, ret);
        return;
    }
    if (!schema_expect(c, key, node, YAML_TEXT) || bytes_equal_str(node->text, "auto"))
        return;
    if (units_parse_uint(node->text, &port) || port < 1 || port > 65535)
        schema_refuse(c, key, node->at, "a port must be auto or a number from 1 to 65535");
    else
        ret->port = (uint16_t)port;
}

static void read_ports(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct service_spec *spec = field;

    if (!schema_expect(c, key, node, YAML_MAP))
        return;
    if (node->count > key->max_items) {
        schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
        return;
    }
    struct port_spec *ports = arena_array(c->mem, node->count, sizeof(*ports));
    uint32_t count = 0;

    for (const struct yaml_node *item = node->items; item; item = item->next)
        read_port(c, key, item, &ports[count++]);
    spec->ports = ports;
    spec->ports_n = count;
}

static void read_signal(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    *(uint8_t *)field = signals_parse(node->text);
    if (!*(uint8_t *)field)
        schema_refuse(c, key, node->at, "must be one of " SIGNALS_LIST);
}

static void read_user(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    bool good = node->text.len > 0 && node->text.len <= SERVICE_SPEC_USER_MAX;

    for (size_t i = 0; i < node->text.len && good; i++) {
        uint8_t letter = node->text.data[i];

        good =
            (letter >= 'a' && letter <= 'z') || letter == '_' || ascii_is_digit(letter) ||
            (i && (letter == '-' || letter == ':')); /* UID:GID, which only a container may have */
    }
    if (good)
        *(struct bytes *)field = node->text;
    else
        schema_refuse(c, key, node->at, "is not a valid user name");
}

static void read_data(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct service_spec *spec = field;
    const struct yaml_node *wait = node->kind == YAML_MAP ? yaml_get(node, "state") : NULL;
    int64_t wait_us;

    if (node->kind == YAML_MAP && node->count && !(wait && node->count == 1)) {
        copy_keys_read(c, node, spec);
        return;
    }
    spec->data = DATA_KIND_PERSISTENT;
    if (node->kind == YAML_TEXT && bytes_equal_str(node->text, "cache"))
        spec->data = DATA_KIND_CACHE;
    else if (wait && node->count == 1 && wait->kind == YAML_TEXT &&
             units_parse_duration_us(wait->text, &wait_us) == 0 && wait_us >= KITH_SEC)
        spec->data_wait_ms = (uint64_t)wait_us / KITH_MS;
    else if (node->kind != YAML_TEXT || !bytes_equal_str(node->text, "state"))
        schema_refuse(c, key, node->at,
                      "must be state (Kith waits for the host that has the data) or cache (the "
                      "data may be lost); state may have a timeout of 1s or more");
}

/* Stores `off` or a zero duration as UINT32_MAX, because 0 in the field means the default. */
static void read_duration_or_off(struct schema_context *c, const struct schema_key *key,
                                 const struct yaml_node *node, void *field)
{
    struct schema_key duration = *key;
    int64_t us;

    if (node->kind == YAML_TEXT &&
        (schema_is_false(node->text) || bytes_equal_str(node->text, "0") ||
         (units_parse_duration_us(node->text, &us) == 0 && us == 0))) {
        *(uint32_t *)field = UINT32_MAX;
        return;
    }
    duration.type = SCHEMA_DURATION_MS;
    duration.offset = 0;
    schema_read_value(c, &duration, node, field);
}

/* ---- tables ---- */

static const struct schema_key run_keys[] = {
    {"exec", "exec: [prog, arg, \"${addr}\"]", SCHEMA_TEXTS, LIST(service_spec, argv),
     .max_items = SERVICE_SPEC_ARGV_MAX_ITEMS, .max = SERVICE_SPEC_ARGV_MAX},
    {"function", "function: [prog, arg]", SCHEMA_TEXTS, LIST(service_spec, argv),
     .max_items = SERVICE_SPEC_ARGV_MAX_ITEMS, .max = SERVICE_SPEC_ARGV_MAX},
    {"image", "image: nginx:1.25, or image: \"oci:/srv/images:nginx\"", SCHEMA_CUSTOM,
     .read = container_read_image, .min = 1, .max = CONTAINER_SPEC_IMAGE_MAX},
    {"args", "args: [arg]", SCHEMA_CUSTOM, .read = container_read_args,
     .max_items = SERVICE_SPEC_ARGV_MAX_ITEMS, .max = SERVICE_SPEC_ARGV_MAX},
    {"workdir", "workdir: /app", SCHEMA_TEXT, FIELD(service_spec, container.workdir), .min = 1,
     .max = CONTAINER_SPEC_WORKDIR_MAX},
    {"hosts", "hosts: {db: \"${endpoint.db}\"}", SCHEMA_PAIRS,
     LIST(service_spec, container.extra_hosts), .max_items = CONTAINER_SPEC_EXTRA_HOSTS_MAX_ITEMS},
    UNSUPPORTED("oci", "use image: \"oci:PATH:TAG\""),
};
static const struct schema run_schema = {"run", "run.", TABLE(run_keys)};

/* Reads devices: {gpu: 0.5, model: [A100, H100]}. There is one device name, with a fraction of one device or a whole
 * number. */
static void read_devices(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    static const struct schema_key models = {"model",
                                             "model: [A100, H100], or one",
                                             SCHEMA_TEXTS,
                                             LIST(service_spec, resources.models),
                                             .min = 1,
                                             .max = RESOURCES_MODELS_MAX,
                                             .max_items = RESOURCES_MODELS_MAX_ITEMS};
    static const struct schema_key count = {"devices", "gpu: 0.5, or gpu: 2", SCHEMA_MILLIS,
                                            .min = 10, .max = 16000};
    struct service_spec *spec = field;
    struct resources *r = &spec->resources;
    struct yaml_node single; /* for a single model: A100 */
    uint64_t millis = 0;

    for (const struct yaml_node *item = node->kind == YAML_MAP ? node->items : NULL; item;
         item = item->next) {
        if (bytes_equal_str(item->key, "model")) {
            struct yaml_node list = {.kind = YAML_LIST,
                                     .at = item->at,
                                     .key = item->key,
                                     .key_at = item->key_at,
                                     .items = &single,
                                     .count = 1};

            single = *item;
            single.next = NULL;
            schema_read_value(c, &models, item->kind == YAML_TEXT ? &list : item, spec);
            continue;
        }
        if (r->device.len || !schema_is_name(item->key) || item->key.len > RESOURCES_DEVICE_MAX) {
            schema_refuse(c, key, item->key_at, "takes one device name, and model");
            return;
        }
        r->device = item->key;
        schema_read_value(c, &count, item, &millis);
    }
    r->devices = (uint32_t)millis;
    if (!r->device.len)
        schema_refuse(c, key, node->at, "needs a device name and an amount");
    else if (millis > 1000 && millis % 1000)
        schema_refuse(c, key, node->at, "must be a fraction of one device, or a whole number");
}

static const struct schema_choice oom_kills[] = {
    {"instance", OOM_KILL_INSTANCE, false}, {"process", OOM_KILL_PROCESS, false}, {NULL, 0, false}};

/* The kernel's smallest CPU quota is 1 %, and a process needs some pages of memory to start. */
static const struct schema_key limits_keys[] = {
    {"cpu", "cpu: 1", SCHEMA_MILLIS, FIELD(usage_limits, cpu_millis), .min = 10},
    {"memory", "memory: 128MiB", SCHEMA_SIZE, FIELD(usage_limits, memory_bytes), .min = 1 << 20},
    {"processes", "processes: 100", SCHEMA_U32, FIELD(usage_limits, processes), .min = 1,
     .max = 4194304},
    {"disk", "disk: 1GiB", SCHEMA_SIZE, FIELD(usage_limits, disk_bytes), .min = 1 << 20},
    {"numa", "numa: 1", SCHEMA_U32, FIELD(usage_limits, numa_nodes), .min = 1, .max = 64},
    {"swap", "swap: 1GiB", SCHEMA_SIZE, FIELD(usage_limits, swap_bytes)},
    {"oom_kill", "oom_kill: instance, or process", SCHEMA_CHOICE, FIELD(usage_limits, oom_kill),
     .choices = oom_kills},
    {"cpu_shares", "cpu_shares: 512", SCHEMA_U32, FIELD(usage_limits, cpu_shares),
     .min = CPU_SHARES_MIN, .max = CPU_SHARES_MAX},
};
static const struct schema limits_schema = {"limits", "resources.limits.", TABLE(limits_keys)};

static const struct schema_key resources_keys[] = {
    {"cpu", "cpu: 0.5", SCHEMA_MILLIS, FIELD(service_spec, resources.cpu_millis)},
    {"memory", "memory: 64MiB", SCHEMA_SIZE, FIELD(service_spec, resources.memory_bytes)},
    {"disk", "disk: 100MiB", SCHEMA_SIZE, FIELD(service_spec, resources.disk_bytes)},
    {"devices", "devices: {gpu: 0.5, model: [A100, H100]}", SCHEMA_CUSTOM, .read = read_devices},
    {"limits", "limits: {cpu: 1, memory: 128MiB, processes: 100}", SCHEMA_MAP,
     FIELD(service_spec, limits), .sub = &limits_schema},
};
static const struct schema resources_schema = {"resources", "resources.", TABLE(resources_keys)};

static const struct schema_key hook_keys[] = {
    {"exec", "exec: [prog, arg]", SCHEMA_TEXTS, .required = true, LIST(hook_spec, argv),
     .max_items = HOOK_SPEC_ARGV_MAX_ITEMS, .max = HOOK_SPEC_ARGV_MAX},
    {"timeout", "timeout: 30s", SCHEMA_DURATION_MS, FIELD(hook_spec, timeout_ms), .min = 1,
     .max = DAY_MS},
};
static const struct schema before_start_schema = {"before_start", "before_start.",
                                                  TABLE(hook_keys)};
static const struct schema before_stop_schema = {"before_stop", "before_stop.", TABLE(hook_keys)};

static const struct schema_choice exits[] = {{"restart", ON_EXIT_RESTART, false},
                                             {"on-failure", ON_EXIT_ON_FAILURE, false},
                                             {"never", ON_EXIT_NEVER, false},
                                             {NULL, 0, false}};

static const struct schema_key restart_keys[] = {
    {"backoff", "backoff: [2s, 4s, 8s]", SCHEMA_DURATIONS_MS, LIST(restart_policy, backoff_ms),
     .max_items = RESTART_POLICY_BACKOFF_MS_MAX_ITEMS, .max = DAY_MS},
    {"max", "max: 3, or 0 for no limit", SCHEMA_U32, FIELD(restart_policy, max), .max = 1000000},
    {"per", "per: 10m", SCHEMA_DURATION_MS, FIELD(restart_policy, window_ms), .min = 1000,
     .max = 7 * DAY_MS},
    {"unhealthy", "unhealthy: 1m", SCHEMA_DURATION_MS, FIELD(restart_policy, unhealthy_ms),
     .min = 1000, .max = DAY_MS},
};
static const struct schema restart_schema = {"restart", "restart.", TABLE(restart_keys)};

static const struct schema_key stop_keys[] = {
    {"signal", "signal: TERM", SCHEMA_CUSTOM, FIELD(stop_policy, signal), .read = read_signal},
    {"grace", "grace: 10s", SCHEMA_DURATION_MS, FIELD(stop_policy, grace_ms), .max = DAY_MS},
    {"after", "after: 1s, or off", SCHEMA_CUSTOM, FIELD(stop_policy, drain_delay_ms),
     .read = read_duration_or_off, .min = 1, .max = DAY_MS},
};
static const struct schema stop_schema = {"stop", "stop.", TABLE(stop_keys)};

static const struct schema_choice partitions[] = {{"available", PARTITION_AVAILABLE, false},
                                                  {"quorum", PARTITION_QUORUM, false},
                                                  {"owner", PARTITION_OWNER, false},
                                                  {NULL, 0, false}};

static const struct schema_choice changes[] = {{"restart", ON_CHANGE_RESTART, false},
                                               {"signal", ON_CHANGE_SIGNAL, false},
                                               {"ignore", ON_CHANGE_IGNORE, false},
                                               {NULL, 0, false}};

static const struct schema_choice orders[] = {{"stop-first", UPDATE_ORDER_STOP_FIRST, false},
                                              {"start-first", UPDATE_ORDER_START_FIRST, false},
                                              {NULL, 0, false}};

static void read_percentage(struct schema_context *c, const struct schema_key *key,
                            const struct yaml_node *node, void *field)
{
    uint32_t *ppm = field;

    if (schema_expect(c, key, node, YAML_TEXT) && (units_parse_percent(node->text, ppm) || !*ppm))
        schema_refuse(c, key, node->at, "must be a percentage above 0 %% and at most 100 %%");
}

static const struct schema_key sla_keys[] = {
    {"available", "available: 99.9 %", SCHEMA_CUSTOM, FIELD(sla_spec, available_ppm),
     .read = read_percentage},
    {"latency_p95", "latency_p95: 200ms", SCHEMA_DURATION_MS, FIELD(sla_spec, latency_p95_ms),
     .min = 1, .max = DAY_MS},
};
static const struct schema sla_schema = {"an SLO", "sla.", TABLE(sla_keys)};

static void read_ship(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct schema_key as_bool = *key;
    bool ships = true;

    as_bool.type = SCHEMA_BOOL;
    as_bool.offset = 0;
    schema_read_value(c, &as_bool, node, &ships);
    *(bool *)field = !ships;
}

static const struct schema_key logs_keys[] = {
    {"size", "size: 50MiB", SCHEMA_SIZE, FIELD(logs_spec, size_bytes),
     .min = SERVICE_FILE_MIN_LOG_BYTES, .max = SERVICE_FILE_MAX_LOG_BYTES},
    {"age", "age: 7d", SCHEMA_DURATION_US, FIELD(logs_spec, age_us), .min = 10 * KITH_SEC,
     .max = KITH_HOUR * 24 * 3650},
    {"ship", "ship: false", SCHEMA_CUSTOM, FIELD(logs_spec, local), .read = read_ship},
};
static const struct schema logs_schema = {"logs", "logs.", TABLE(logs_keys)};

static const struct schema_key service_keys[] = {
    {"service", "service: NAME", SCHEMA_CUSTOM, .required = true, .read = stack_keys_read_name},
    {"count", "count: 3, or count: every for one per host", SCHEMA_CUSTOM, .read = read_count,
     .max = SERVICE_FILE_MAX_COUNT},
    {"run", "run: {exec: [prog, arg]}", SCHEMA_MAP, .required = true, .sub = &run_schema},
    {"ports", "ports: {http: auto}", SCHEMA_CUSTOM, .read = read_ports,
     .max_items = SERVICE_SPEC_PORTS_MAX_ITEMS, .sub = &container_port_schema, .named = true},
    {"network", "network: private, or {publish: [\"8080:80\"]}", SCHEMA_CUSTOM,
     FIELD(service_spec, network), .read = network_keys_read, .sub = &network_schema},
    {"needs", "needs: [redis]", SCHEMA_CUSTOM, .read = edge_keys_read_needs,
     .max_items = SERVICE_SPEC_NEEDS_MAX_ITEMS},
    {"wants", "wants: [cache]", SCHEMA_CUSTOM, .read = edge_keys_read_wants,
     .max_items = SERVICE_SPEC_WANTS_MAX_ITEMS},
    {"stack", "stack: shop", SCHEMA_CUSTOM, .read = stack_keys_read_stack},
    {"depends_on", "depends_on: {db: healthy}", SCHEMA_CUSTOM, .read = stack_keys_read_depends_on,
     .max_items = SERVICE_SPEC_DEPENDS_ON_MAX_ITEMS, .sub = &stack_dependency_schema,
     .named = true},
    {"check", "check: {http: /, port: http}", SCHEMA_MAP, FIELD(service_spec, check),
     .sub = &check_schema},
    {"startup", "startup: {http: /started, fail: 60}", SCHEMA_CUSTOM,
     .read = check_keys_read_startup, .sub = &check_schema},
    {"liveness", "liveness: {http: /alive}", SCHEMA_CUSTOM, .read = check_keys_read_liveness,
     .sub = &check_schema},
    {"readiness", "check: {http: /ready}", SCHEMA_CUSTOM, .read = check_keys_refuse_readiness},
    {"resources", "resources: {cpu: 0.5, memory: 64MiB}", SCHEMA_MAP, .sub = &resources_schema},
    {"place", "place: {strategy: spread}", SCHEMA_MAP, .sub = &place_keys_schema},
    {"partition", "partition: available, quorum or owner", SCHEMA_CHOICE,
     FIELD(service_spec, partition), .choices = partitions},
    {"restart", "restart: {backoff: [2s, 4s], max: 3, per: 10m}", SCHEMA_MAP,
     FIELD(service_spec, restart), .sub = &restart_schema},
    {"stop", "stop: {signal: TERM, grace: 10s}", SCHEMA_MAP, FIELD(service_spec, stop),
     .sub = &stop_schema},
    {"job", "job: {every: 5m}, {cron: \"0 3 * * *\"}, once or manual", SCHEMA_CUSTOM,
     .read = job_read, .sub = &job_schema},
    {"on_exit", "on_exit: restart, on-failure or never", SCHEMA_CHOICE,
     FIELD(service_spec, on_exit), .choices = exits},
    {"before_start", "before_start: {exec: [prog, arg]}", SCHEMA_MAP,
     FIELD(service_spec, before_start), .sub = &before_start_schema},
    {"before_stop", "before_stop: {exec: [prog, arg]}", SCHEMA_MAP,
     FIELD(service_spec, before_stop), .sub = &before_stop_schema},
    {"logs", "logs: {size: 50MiB, age: 7d}", SCHEMA_MAP, FIELD(service_spec, logs),
     .sub = &logs_schema},
    {"min_up", "min_up: 5s", SCHEMA_DURATION_MS, FIELD(service_spec, min_up_ms), .min = 1,
     .max = DAY_MS},
    {"rollback", "rollback: 5m, or off", SCHEMA_CUSTOM, FIELD(service_spec, rollback_ms),
     .read = read_duration_or_off, .min = 1000, .max = 7 * DAY_MS},
    {"mesh", "mesh: http, or tcp", SCHEMA_CUSTOM, .read = mesh_read},
    {"balance", "balance: adaptive", SCHEMA_CUSTOM, .read = mesh_read_balance},
    {"sticky", "sticky: true", SCHEMA_CUSTOM, .read = mesh_read_sticky, .sub = &mesh_sticky_schema},
    {"client_close", "client_close: finish", SCHEMA_CHOICE, FIELD(service_spec, mesh.client_close),
     .choices = mesh_client_closes},
    {"fallback", "fallback: SERVICE, or {status: 503, text: \"back soon\"}", SCHEMA_CUSTOM,
     .read = mesh_read_fallback, .sub = &mesh_fallback_schema},
    {"allow", "allow: [web, admin]", SCHEMA_NAMES, LIST(service_spec, mesh.allow),
     .max_items = MESH_SPEC_ALLOW_MAX_ITEMS},
    {"ingress", "ingress: shop.example", SCHEMA_CUSTOM, .read = routes_read, .sub = &route_schema},
    {"shed_load", "shed_load: true", SCHEMA_BOOL, FIELD(service_spec, mesh.sheds_load)},
    {"duplex", "duplex: true", SCHEMA_BOOL, FIELD(service_spec, mesh.duplex)},
    {"require_tls", "require_tls: true", SCHEMA_BOOL, FIELD(service_spec, mesh.require_tls)},
    {"promote", "promote: 10m", SCHEMA_DURATION_MS, FIELD(service_spec, mesh.promote_ms),
     .min = 1000, .max = 7 * DAY_MS},
    {"answer_timeout", "answer_timeout: 15m", SCHEMA_DURATION_MS,
     FIELD(service_spec, mesh.response_timeout_ms), .min = 1, .max = DAY_MS},
    {"traffic", "traffic: {api-v2: 10 %}", SCHEMA_CUSTOM, .read = mesh_read_traffic,
     .max_items = MESH_SPEC_TRAFFIC_MAX_ITEMS},
    {"export", "export: {to: [us], ports: [http]}", SCHEMA_CUSTOM, FIELD(service_spec, remote),
     .read = peering_keys_read_export, .sub = &export_schema},
    {"failover", "failover: {to: [us], when: busy}", SCHEMA_CUSTOM, FIELD(service_spec, remote),
     .read = peering_keys_read_failover, .sub = &failover_schema},
    {"priority", "priority: 10", SCHEMA_U32, FIELD(service_spec, priority),
     .max = SERVICE_FILE_MAX_PRIORITY},
    {"sla", "sla: {available: 99.9 %, latency_p95: 200ms}", SCHEMA_MAP, FIELD(service_spec, sla),
     .sub = &sla_schema},
    {"messages", "messages: {publish: [orders.new], subscribe: [orders.>]}", SCHEMA_CUSTOM,
     FIELD(service_spec, bus), .read = messages_read, .sub = &messages_schema},
    {"functions", "functions: {shop.price: {version: 1.0.0}}", SCHEMA_CUSTOM,
     .read = functions_read, .sub = &function_schema, .named = true},
    {"queues", "queues: {mail: {path: /jobs/mail}}", SCHEMA_CUSTOM, .read = queues_read,
     .sub = &queue_schema, .named = true},
    {"scale", "scale: {min: 1, max: 10, by: requests}", SCHEMA_CUSTOM, .read = scale_read,
     .sub = &scale_schema},
    {"env", "env: {NAME: \"value\"}", SCHEMA_PAIRS, LIST(service_spec, env),
     .max_items = SERVICE_SPEC_ENV_MAX_ITEMS},
    {"secrets", "secrets: {PW: db-password}", SCHEMA_CUSTOM, .read = secret_keys_read,
     .max_items = SERVICE_SPEC_SECRETS_MAX_ITEMS},
    {"data", "data: state, data: cache, data: {state: 1h}, or data: {copies: 1}", SCHEMA_CUSTOM,
     .read = read_data, .sub = &data_schema},
    {"backup", "backup: {to: /mnt/backups, every: 1h}", SCHEMA_CUSTOM, .read = backup_keys_read,
     .sub = &backup_schema},
    {"on_change", "on_change: restart, signal or ignore", SCHEMA_CHOICE,
     FIELD(service_spec, on_change), .choices = changes},
    {"tags", "tags: [v1]", SCHEMA_TEXTS, LIST(service_spec, tags), .min = 1,
     .max = SERVICE_SPEC_TAGS_MAX, .max_items = SERVICE_SPEC_TAGS_MAX_ITEMS},
    {"meta", "meta: {team: web}", SCHEMA_PAIRS, LIST(service_spec, meta),
     .max_items = SERVICE_SPEC_META_MAX_ITEMS},
    {"artifact", "artifact: {url: https://example.org/app.tar.gz, sha256: SUM}", SCHEMA_MAP,
     FIELD(service_spec, artifact), .sub = &artifact_schema},
    {"files", "files: {app.conf: \"listen ${port.http}\"}", SCHEMA_CUSTOM, .read = file_keys_read,
     .max_items = SERVICE_SPEC_FILES_MAX_ITEMS, .sub = &file_keys_schema, .named = true},
    {"volumes", "volumes: [{data: /var/lib/x}, {host: /srv, at: /srv}]", SCHEMA_CUSTOM,
     .read = container_read_volumes, .max_items = CONTAINER_SPEC_VOLUMES_MAX_ITEMS,
     .sub = &container_volume_schema},
    {"mounts", "mounts: [{volume: uploads, at: /srv/uploads}]", SCHEMA_CUSTOM,
     FIELD(service_spec, container), .read = container_settings_read_mounts,
     .max_items = CONTAINER_SPEC_MOUNTS_MAX_ITEMS, .sub = &container_mount_schema},
    {"container", "container: {shm_size: 256MiB, read_only: true}", SCHEMA_MAP,
     FIELD(service_spec, container), .sub = &container_settings_schema},
    {"order", "order: stop-first, or start-first", SCHEMA_CHOICE, FIELD(service_spec, order),
     .choices = orders},
    {"parallelism", "parallelism: 2", SCHEMA_U32, FIELD(service_spec, parallelism), .min = 1,
     .max = SERVICE_FILE_MAX_COUNT},
    {"user", "user: www-data", SCHEMA_CUSTOM, FIELD(service_spec, user), .read = read_user},
    UNSUPPORTED("owner", "remove it"),
};
const struct schema service_schema = {"a service", "", TABLE(service_keys)};

static const uint32_t default_backoff_ms[] = {1000, 2000, 4000, 8000, 15000, 30000};

const struct service_spec service_defaults = {
    .count = 1,
    .check = {.interval_ms = 1000,
              .timeout_ms = 500,
              .failure_threshold = 3,
              .success_threshold = 1},
    .restart = {.backoff_ms = default_backoff_ms,
                .backoff_ms_n = SCHEMA_COUNT(default_backoff_ms),
                .window_ms = 10 * 60 * 1000},
    .stop = {.signal = SIGTERM, .grace_ms = 10000},
};
