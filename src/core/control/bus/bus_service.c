#include "core/control/bus/bus_service.h"

#include "core/control/bus/bus_install.h"
#include "core/control/bus/bus_store.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/services/bus.h"
#include "core/control/services/bus_series.h"
#include "lib/base/default_ports.h"

#define SIGNAL_HUP 1

/* An unhealthy server is restarted after this time, because after a full disk it stores no messages until it
 * restarts. Long enough to load a full store. */
#define UNHEALTHY_MS 120000

/* Single and clustered servers use separate store directories. A clustered server with older single-server messages
 * would serve them until another server became the leader. */
#define SINGLE_DIR    "alone"
#define CLUSTERED_DIR "together"

/* The text of nats.conf. Kith expands the ${...} variables for each instance. */
#define SERVER_CONF(folder)                                                                        \
    "server_name: \"kith-nats-${slot}\"\n"                                                         \
    "host: \"${addr}\"\n"                                                                          \
    "port: ${port.client}\n"                                                                       \
    "http_port: ${port.http}\n"                                                                    \
    "max_payload: 1MB\n"                                                                           \
    "lame_duck_duration: \"30s\"\n"                                                                \
    "lame_duck_grace_period: \"2s\"\n"                                                             \
    "jetstream {store_dir: \"${data}/" folder                                                      \
    "\", max_memory_store: 64MB, max_file_store: 10GB}\n"                                          \
    "tls {cert_file: \"server.pem\", key_file: \"server.pem\", ca_file: \"authority.pem\", "       \
    "timeout: 10}\n"                                                                               \
    "authorization {timeout: 10}\n"                                                                \
    "include \"accounts.conf\"\n"

#define CLUSTER_CONF                                                                               \
    "cluster {\n"                                                                                  \
    "  name: \"kith\"\n"                                                                           \
    "  host: \"${addr}\"\n"                                                                        \
    "  port: ${port.route}\n"                                                                      \
    "  tls {cert_file: \"server.pem\", key_file: \"server.pem\", ca_file: \"authority.pem\", "     \
    "verify: true, timeout: 10}\n"                                                                 \
    "  routes: [\"nats-route://${slot.0.route}\", \"nats-route://${slot.1.route}\", "              \
    "\"nats-route://${slot.2.route}\"]\n"                                                          \
    "}\n"

/* An optional listener, included only if a host requests it. */
#define LISTENER_CONF(name)                                                                        \
    name                                                                                           \
        " {\n"                                                                                     \
        "  host: \"${addr}\"\n"                                                                    \
        "  port: ${port." name "}\n"                                                               \
        "  tls {cert_file: \"server.pem\", key_file: \"server.pem\", ca_file: \"authority.pem\", " \
        "timeout: 10}\n"                                                                           \
        "}\n"

#define TEXT(s)                                                                                    \
    {                                                                                              \
        (const uint8_t *)(s), sizeof(s) - 1                                                        \
    }

#define SERVER_ARGV(program)                                                                       \
    {                                                                                              \
        TEXT("kith-bus"), TEXT("messages"), TEXT("watch"), TEXT("${addr}:${port.http}"),           \
            TEXT("--"), TEXT(program), TEXT("-c"), TEXT("nats.conf")                               \
    }
static const struct bytes argv[] = SERVER_ARGV(BUS_PROGRAM),
                          installed_argv[] = SERVER_ARGV("${data}/" BUS_PROGRAM);
/* The command line that runs the maintenance script of bus_store.h. */
#define STORE_ARGV(verb, folder)                                                                   \
    {                                                                                              \
        TEXT("sh"), TEXT(BUS_STORE_FILE), TEXT(verb), TEXT("${data}/" folder)                      \
    }
#define STORE_ARGC 4
static const struct bytes prepare_single[] = STORE_ARGV("prepare", SINGLE_DIR),
                          prepare_clustered[] = STORE_ARGV("prepare", CLUSTERED_DIR),
                          keep_single[] = STORE_ARGV("keep", SINGLE_DIR),
                          keep_clustered[] = STORE_ARGV("keep", CLUSTERED_DIR);
#define INSTALL_ARGV(servers, directory)                                                           \
    {                                                                                              \
        TEXT("sh"), TEXT("-c"), TEXT(BUS_INSTALL_SCRIPT), TEXT("sh"), TEXT("${data}"),             \
            TEXT(servers), TEXT("sh"), TEXT(BUS_STORE_FILE), TEXT("prepare"),                      \
            TEXT("${data}/" directory)                                                             \
    }
static const struct bytes install_single[] = INSTALL_ARGV("1", SINGLE_DIR),
                          install_clustered[] = INSTALL_ARGV("3", CLUSTERED_DIR);
#define STORE_CHECK(words)                                                                         \
    {                                                                                              \
        .kind = CHECK_KIND_EXEC, .argv = (words), .argv_n = STORE_ARGC, .interval_ms = 2000,       \
        .timeout_ms = 20000, .failure_threshold = 2, .success_threshold = 1                        \
    }
static const struct check_spec liveness_single = STORE_CHECK(keep_single),
                               liveness_clustered = STORE_CHECK(keep_clustered);
#define PORTS                                                                                      \
    {.name = TEXT("client"), .port = PORT_BUS}, {.name = TEXT("route")},                           \
    {                                                                                              \
        .name = TEXT("http")                                                                       \
    }
static const struct port_spec ports[] = {PORTS,
                                         {.name = TEXT(BUS_MQTT), .port = PORT_BUS_MQTT},
                                         {.name = TEXT(BUS_WEBSOCKET), .port = PORT_BUS_WEBSOCKET}};
static const struct port_spec ports_websocket[] = {
    PORTS, {.name = TEXT(BUS_WEBSOCKET), .port = PORT_BUS_WEBSOCKET}};
#define BASE_PORTS 3u
static const struct pair required_tags[] = {{.key = TEXT(BUS_TAG), .value = TEXT("on")}};
static const struct bytes metered_streams[] = {TEXT("DEAD")};
static const uint32_t backoff_ms[] = {1000, 2000, 5000};

/* The other files. The server reloads accounts.conf on SIGHUP. */
#define COMMON_FILES                                                                               \
    {.path = TEXT("accounts.conf"),                                                                \
     .text = TEXT("${messages.accounts}"),                                                         \
     .mode = 0600,                                                                                 \
     .signal = SIGNAL_HUP},                                                                        \
        {.path = TEXT("server.pem"), .text = TEXT("${messages.certificate}"), .mode = 0600},       \
        {.path = TEXT(BUS_METER_KEY), .text = TEXT("${messages.key}"), .mode = 0600},              \
        {.path = TEXT(BUS_STORE_FILE), .text = TEXT(BUS_STORE_SCRIPT)},                            \
    {                                                                                              \
        .path = TEXT("authority.pem"), .text = TEXT("${messages.authority}")                       \
    }

#define MONITOR_PATH "/${messages.password}"
#define HEALTH_PAGE  "/healthz?js-enabled-only=true"
#define MONITOR_CONF "include \"" BUS_MONITOR_FILE "\"\n"

/* The last file is omitted with BUS_OPEN_MONITOR. */
#define FILES_N 7
#define FILES(conf)                                                                                \
    {                                                                                              \
        {.path = TEXT("nats.conf"), .text = TEXT(conf)}, COMMON_FILES,                             \
        {                                                                                          \
            .path = TEXT(BUS_MONITOR_FILE),                                                        \
            .text = TEXT("http_base_path: \"" MONITOR_PATH "\"\n"), .mode = 0600                   \
        }                                                                                          \
    }
/* Expands to one file list for each combination of listeners. The resulting tables are indexed by variant. */
#define BY_LISTENERS(conf)                                                                         \
    FILES(conf), FILES(conf LISTENER_CONF(BUS_MQTT)), FILES(conf LISTENER_CONF(BUS_WEBSOCKET)),    \
        FILES(conf LISTENER_CONF(BUS_MQTT) LISTENER_CONF(BUS_WEBSOCKET))
#define VARIANTS(conf)                                                                             \
    {                                                                                              \
        BY_LISTENERS(MONITOR_CONF conf), BY_LISTENERS(conf)                                        \
    }
static const struct file_spec single_files[][FILES_N] = VARIANTS(SERVER_CONF(SINGLE_DIR)),
                              clustered_files[][FILES_N] =
                                  VARIANTS(SERVER_CONF(CLUSTERED_DIR) CLUSTER_CONF);

#define COUNT(items) (sizeof(items) / sizeof(*(items)))

unsigned bus_listener_from_name(struct bytes name)
{
    return bytes_equal_str(name, BUS_MQTT)        ? BUS_LISTENER_MQTT
           : bytes_equal_str(name, BUS_WEBSOCKET) ? BUS_LISTENER_WEBSOCKET
                                                  : 0;
}

unsigned bus_listeners_read(struct bytes tag)
{
    unsigned ret = 0;
    size_t from = 0;

    for (size_t k = 0; k <= tag.len; k++) {
        if (k < tag.len && tag.data[k] != ',')
            continue;
        ret |= bus_listener_from_name(bytes_of(tag.data + from, k - from));
        from = k + 1;
    }
    return ret;
}

static void set_ports(struct service_spec *ret, unsigned listeners)
{
    ret->ports = listeners == BUS_LISTENER_WEBSOCKET ? ports_websocket : ports;
    ret->ports_n = BASE_PORTS + (listeners & BUS_LISTENER_MQTT ? 1 : 0) +
                   (listeners & BUS_LISTENER_WEBSOCKET ? 1 : 0);
}

void bus_service_fill(struct service_spec *ret, uint32_t servers, unsigned variant)
{
    bool open_monitor = variant & BUS_OPEN_MONITOR;
    unsigned files = variant & ~BUS_ANY_HOST;

    *ret = (struct service_spec){
        .name = bytes_str(BUS_SERVICE),
        .count = servers,
        .argv = argv,
        .argv_n = COUNT(argv),
        .check = {.kind = CHECK_KIND_HTTP,
                  .path = bytes_str(open_monitor ? HEALTH_PAGE : MONITOR_PATH HEALTH_PAGE),
                  .port = bytes_str("http"),
                  .interval_ms = 1000,
                  .timeout_ms = 500,
                  .failure_threshold = 10,
                  .success_threshold = 1},
        .restart = {.backoff_ms = backoff_ms,
                    .backoff_ms_n = COUNT(backoff_ms),
                    .window_ms = 600000,
                    .unhealthy_ms = UNHEALTHY_MS},
        .stop = {.grace_ms = 60000},
        .before_start = {.argv = servers > 1 ? prepare_clustered : prepare_single,
                         .argv_n = STORE_ARGC},
        .liveness = servers > 1 ? &liveness_clustered : NULL,
        .data = DATA_KIND_PERSISTENT,
        .files = servers > 1 ? clustered_files[files] : single_files[files],
        .files_n = open_monitor ? FILES_N - 1 : FILES_N,
        .bus = {.enabled = true, .streams = metered_streams, .streams_n = COUNT(metered_streams)},
        .require = required_tags,
        .require_n = COUNT(required_tags),
        .distinct_hosts = true,
    };
    set_ports(ret, variant & BUS_LISTENERS);
    if (variant & BUS_ANY_HOST) {
        ret->argv = installed_argv;
        ret->before_start.argv = servers > 1 ? install_clustered : install_single;
        ret->before_start.argv_n = COUNT(install_single);
        ret->require_n = 0;
    }
}

bool bus_service_find_variant(const struct service_spec *spec, unsigned *ret)
{
    for (*ret = 0; *ret <= BUS_VARIANTS; ++*ret) {
        struct service_spec own;

        bus_service_fill(&own, spec->count, *ret);
        if (spec_same_process(spec, &own))
            return true;
    }
    return false;
}

bool bus_service_needs_tag(const struct service_spec *servers)
{
    for (uint32_t i = 0; servers && i < servers->require_n; i++) {
        if (bytes_equal_str(servers->require[i].key, BUS_TAG))
            return true;
    }
    return !servers;
}

const struct check_spec *bus_service_grown_liveness(void)
{
    return &liveness_single;
}

/* The process is root only until it has connected to the daemon's socket. Two concurrent instances would deliver
 * messages twice. */
void bus_service_fill_bridge(struct service_spec *ret, const struct service_spec *servers)
{
    static const struct bytes words[] = {TEXT("kith-bus"), TEXT("messages"), TEXT("bridge")};
    static const struct bytes wants[] = {TEXT(BUS_SERVICE)};

    *ret = (struct service_spec){
        .name = bytes_str(BUS_BRIDGE),
        .count = 1,
        .argv = words,
        .argv_n = COUNT(words),
        .user = bytes_str("root"),
        .partition = PARTITION_QUORUM,
        .wants = wants,
        .wants_n = COUNT(wants),
        .require = required_tags,
        .require_n = bus_service_needs_tag(servers) ? COUNT(required_tags) : 0,
        .restart = {.backoff_ms = backoff_ms,
                    .backoff_ms_n = COUNT(backoff_ms),
                    .window_ms = 600000},
        .stop = {.grace_ms = 2000},
    };
}

/* It starts as root for the daemon's socket and its port. Its health port is open only while it can serve. */
void bus_service_fill_gateway(struct service_spec *ret)
{
    static const struct bytes words[] = {TEXT("kith-bus"), TEXT("gateway"), TEXT("serve"),
                                         TEXT("${addr}:${port.health}")};
    static const struct port_spec health[] = {{.name = TEXT("health")}};

    *ret = (struct service_spec){
        .name = bytes_str(BUS_GATEWAY),
        .every_host = true,
        .argv = words,
        .argv_n = COUNT(words),
        .user = bytes_str("root"),
        .ports = health,
        .ports_n = COUNT(health),
        .check = {.kind = CHECK_KIND_TCP,
                  .port = health[0].name,
                  .interval_ms = 1000,
                  .timeout_ms = 1000,
                  .failure_threshold = 10,
                  .success_threshold = 1},
        .restart = {.backoff_ms = backoff_ms,
                    .backoff_ms_n = COUNT(backoff_ms),
                    .window_ms = 600000},
        .stop = {.grace_ms = 40000},
    };
}
