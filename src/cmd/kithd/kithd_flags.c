#include "cmd/kithd/kithd_flags.h"
#include "cmd/kithd/kithd_given.h"
#include "core/control/bus/bus_service.h"
#include "core/network/network_range.h"
#include "daemon/net/server_sockets.h"
#include "daemon/transfer/stream_actor.h"
#include "formats/spec/config.h"
#include "formats/spec/spec_load.h"
#include "lib/base/arena.h"
#include "lib/base/default_ports.h"
#include "lib/base/nearest.h"
#include "lib/os/log.h"
#include "lib/os/outbound_proxy.h"
#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PORTS_DEFAULT       PORT_TEXT(PORT_SERVICE_FIRST) "-" PORT_TEXT(PORT_SERVICE_LAST)
#define USER_DEFAULT        "nobody"
#define BACK_WITHIN_DEFAULT (60 * KITH_SEC)
#define IMAGE_BYTES_DEFAULT (UINT64_C(10) << 30)
#define FLAGS_MAX           64 /* more than the number of flags */

/* ---- the flags ---- */

static const struct flag main_flags[] = {
    {"--data", "DIR", "data directory (default " FLAGS_DATA ")"},
    {"--name", "NAME", "name of this host (default: its hostname)"},
    {"--bind", "ADDR|URI", "listen address (default 127.0.0.1); may be repeated"},
    {"--advertise", "ADDR|URI",
     "address that other hosts connect to (default: --bind); may be repeated"},
    {"--seed", "ADDR[:PORT]", "a host of the cluster to join; may be repeated"},
    {"--token", "FILE", "join token, see `kith cluster join-token`"},
    {"--restore", "FILE",
     "restore the cluster state from a `kith cluster backup` file at this start"},
    {"--tag", "K=V", "label for this host; may be repeated"},
    {"--profile", "lan|wan", "timeouts for one site (lan) or several (wan) (default lan)"},
    {"--conflicts", "TIME", "how long to keep values that lost a write conflict (default 24h)"},
    {"--horizon", "TIME", "forget a host and its state after it is dead this long (default 30d)"},
    {"--vote-away", "TIME", "suspend a host's vote after it is away this long (default 15m)"},
    {"--back-within", "TIME",
     "how long other hosts wait for a restart after SIGTERM (default 60s)"},
    {"--fold", "SIZE", "checkpoint the write-ahead log at this size (default 16MiB)"},
    {"--stream-rate", "SIZE", "limit per second for data transfers to other hosts (default 64MiB)"},
    {"--image-size", "SIZE", "maximum size of a container image (default 10GiB)"},
    {"--plain-pool", NULL, "create the pool for standby copies and snapshots without btrfs"},
    {"--hook", "PROGRAM", "program that auto-remediation workflows may run on this host"},
    {"--reboot-command", "PROGRAM",
     "program that reboots this host for `kith host reboot`; default: systemctl reboot"},
    {"--devices", "NAME=N[:MODEL]",
     "devices that services may request, such as gpu=4:A100 (at most 16)"},
    {"--reserve", "cpu=N,memory=SIZE", "resources to keep free of services; also disk=SIZE"},
    {"--overcommit", "cpu=N",
     "allow requests of N times the capacity (default 1.5); also memory, disk"},
    {"--config", "FILE", "YAML configuration file; every flag is a key in it"},
    {"--messages", NULL, "let this host run the message bus (NATS, on one host or three)"},
    {"--insecure", NULL, "disable authentication and encryption; loopback addresses only"},
    {"--port-base", "N", "first of the daemon's own ports (default " PORT_TEXT(PORT_BASE) ")"},
    {"--ports", "LOW-HIGH", "port range for services (default " PORTS_DEFAULT ")"},
    {"--network-range", "CIDR",
     "range for private networks, same on all hosts (default 10.72.0.0/14)"},
    {"--network-port", "N",
     "UDP port for WireGuard between hosts (default " PORT_TEXT(PORT_WIREGUARD) ")"},
    {"--network-mtu", "N", "MTU of private networks (default: the uplink's MTU minus 80)"},
    {"--proxy", "URL", "HTTP proxy for images, certificates, backups and alerts"},
    {"--no-proxy", "LIST", "names and address ranges that are reached without the proxy"},
    {"--user", "NAME",
     "default user for services when kithd runs as root (default " USER_DEFAULT ")"},
    {"--lookup", "DIR", "directory of the service lookup file (default DATA/lookup)"},
    {"--lookup-group", "NAME", "group that may read the lookup file (default: all users)"},
    {"--history", "on|off", "keep a metrics history of 20 MiB (default on)"},
};

/* The HTTP and DNS flags are listed between these two tables. */
static const struct flag trailing_flags[] = {
    {"--log-level", "LEVEL", "debug, info, warn or error (default info)"},
    {"--sample", NULL, "print a sample configuration file that explains every key"},
    {"--manual", NULL, "print the manual page, for man(1)"},
    {"--markdown", NULL, "print the reference of these flags, for the documentation"},
    {"--version", NULL, "print the version"},
    {"--help", NULL, "print this help (also -h)"},
};

#define MAIN_COUNT     (sizeof main_flags / sizeof *main_flags)
#define TRAILING_COUNT (sizeof trailing_flags / sizeof *trailing_flags)

/* ---- tags ---- */

/* Returns "mqtt,websocket". Reports unknown protocols in *why. */
static struct bytes join_bus_listeners(const struct config *c, struct arena *mem, struct buf *why)
{
    struct buf text = {0};

    for (uint32_t i = 0; i < c->bus_listeners_n; i++) {
        if (!bus_listener_from_name(c->bus_listeners[i]))
            buf_printf(why,
                       "messages: unknown protocol " BYTES_FMT "; expected [mqtt, websocket]\n",
                       BYTES_ARG(c->bus_listeners[i]));
        buf_printf(&text, "%s" BYTES_FMT, i ? "," : "", BYTES_ARG(c->bus_listeners[i]));
    }
    struct bytes ret = arena_bytes(mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

/* Builds the tags that this host advertises. They also state whether it may run the message bus
 * (core/control/bus/bus_service.h), and with which extra protocols. Returns 0, or 1 with the error appended to *why. */
static int build_tags(struct flags *f, const struct config *c, struct arena *mem, struct buf *why)
{
    struct pair *tags = arena_array(mem, c->tags_n + 2, sizeof(*tags));

    for (uint32_t i = 0; i < c->tags_n; i++)
        tags[i] = c->tags[i];
    f->tags = tags;
    f->tags_n = c->tags_n;
    if (!c->messages)
        return 0;
    tags[f->tags_n++] = (struct pair){bytes_str(BUS_TAG), bytes_str("on")};
    if (c->bus_listeners_n)
        tags[f->tags_n++] =
            (struct pair){bytes_str(BUS_LISTENERS_TAG), join_bus_listeners(c, mem, why)};
    if (c->insecure)
        buf_str(why,
                "--messages cannot be used with --insecure: the bus derives its keys from the "
                "cluster's; create them with `kith cluster init` and `kith cluster join-token`\n");
    else if (f->tags_n > CONFIG_MAX_TAGS)
        buf_printf(why, "--messages uses one tag, so at most %d other tags are allowed\n",
                   CONFIG_MAX_TAGS - 1);
    return why->len > 0;
}

/* ---- flags ---- */

size_t flags_count(void)
{
    return MAIN_COUNT + kithd_http_flags_n + kithd_dns_flags_n + TRAILING_COUNT;
}

const struct flag *flags_at(size_t i)
{
    if (i < MAIN_COUNT)
        return &main_flags[i];
    i -= MAIN_COUNT;
    if (i < kithd_http_flags_n)
        return &kithd_http_flags[i];
    i -= kithd_http_flags_n;
    return i < kithd_dns_flags_n ? &kithd_dns_flags[i] : &trailing_flags[i - kithd_dns_flags_n];
}

void flags_print_help(struct buf *out)
{
    buf_str(out,
            "usage: kithd [FLAG]...\n"
            "Run the Kith daemon on this host. SIGTERM stops the daemon and leaves its services\n"
            "running; other hosts wait for it, and it adopts the services at its next start. "
            "SIGINT\n"
            "leaves the cluster. During a system shutdown, and as process 1 of a container, "
            "SIGTERM\n"
            "also leaves the cluster and stops the services.\n\n");
    for (size_t i = 0; i < flags_count(); i++) {
        const struct flag *f = flags_at(i);
        if (f->value != NULL)
            buf_printf(out, "  %-14s %-12s %s\n", f->name, f->value, f->help);
        else
            buf_printf(out, "  %-27s %s\n", f->name, f->help);
    }
    buf_str(out,
            "\n"
            "Repeat --bind and --advertise for several addresses, the preferred one first. Both "
            "take an\n"
            "IP address (tcp at --port-base), tcp://ADDR[:PORT], ws://ADDR[:PORT] (WebSocket, by "
            "default\n"
            "10 ports higher) or ipc:///PATH (for daemons on this host: PATH.probe, .pub and "
            ".bulk).\n"
            "`auto` selects the host's only non-loopback address, as in most containers.\n");
}

/* ---- the command line ---- */

static const struct flag *find_flag(const char *arg, size_t len)
{
    if (len == 2 && strncmp(arg, "-h", len) == 0)
        return find_flag("--help", strlen("--help"));
    for (size_t i = 0; i < flags_count(); i++)
        if (strlen(flags_at(i)->name) == len && strncmp(flags_at(i)->name, arg, len) == 0)
            return flags_at(i);
    return NULL;
}

static int refuse_unknown(const char *arg, size_t len, struct buf *why)
{
    const char *names[FLAGS_MAX];
    size_t n = flags_count();
    for (size_t i = 0; i < n; i++)
        names[i] = flags_at(i)->name;
    const char *near = nearest_word(bytes_of(arg, len), names, n);
    if (near != NULL)
        buf_printf(why, "unknown flag %.*s: did you mean %s?\n", (int)len, arg, near);
    else
        buf_printf(why, "unknown flag %.*s: see kithd --help\n", (int)len, arg);
    return 1;
}

static bool has_info_flag(const struct given_flags *g)
{
    return g->help || g->version || g->sample || g->manual || g->markdown;
}

/* Handles the flags that are not configuration keys. Returns false if the caller must apply the flag as a key. */
static bool apply_cli_only_flag(struct given_flags *g, const char *name, const char *value)
{
    g->help = g->help || strcmp(name, "--help") == 0;
    g->version = g->version || strcmp(name, "--version") == 0;
    g->sample = g->sample || strcmp(name, "--sample") == 0;
    g->manual = g->manual || strcmp(name, "--manual") == 0;
    g->markdown = g->markdown || strcmp(name, "--markdown") == 0;
    if (strcmp(name, "--config") == 0)
        g->file = value;
    else if (strcmp(name, "--restore") == 0)
        g->restore = value;
    else
        return has_info_flag(g);
    return true;
}

static int apply_flag(struct given_flags *g, const struct flag *f, const char *value,
                      struct arena *mem, struct buf *why)
{
    const char *wanted = arena_printf(mem, "%s %s", f->name, f->value != NULL ? f->value : "");
    struct spec_errors errors;
    if (value[0] == '\0') {
        buf_printf(why, "%s needs a value: expected %s\n", f->name, wanted);
        return 1;
    }
    if (apply_cli_only_flag(g, f->name, value))
        return 0;
    spec_errors_init(&errors, "", (struct bytes){0}, mem);
    if (config_apply_flag(&g->config, f->name + 2, bytes_str(value), wanted, mem, &errors) == 0)
        return 0;
    buf_printf(why, "%s\n", errors.list[0].message);
    return 1;
}

/* Records the flag, and detects a repeated value unless its help has "may be repeated". */
static void record_flag(struct given_flags *g, const struct flag *f)
{
    uint64_t bit = 1;
    for (size_t i = 0; flags_at(i) != f; i++)
        bit <<= 1;
    if ((g->flags & bit) != 0 && f->value != NULL && strstr(f->help, "may be repeated") == NULL)
        g->repeated = f->name;
    g->flags |= bit;
}

/* Reads argv[*at] and its value, which follows '=' or is the next argument. */
static int read_flag(struct given_flags *g, char **argv, int *at, struct arena *mem,
                     struct buf *why)
{
    const char *arg = argv[*at];
    size_t len = strcspn(arg, "=");
    const struct flag *f = find_flag(arg, len);
    if (f == NULL)
        return refuse_unknown(arg, len, why);
    const char *value = arg[len] == '=' ? arg + len + 1 : NULL;
    if (f->value == NULL && value != NULL) {
        buf_printf(why, "%s takes no value\n", f->name);
        return 1;
    }
    record_flag(g, f);
    if (f->value == NULL)
        value = "true"; /* a switch is a boolean key */
    else if (value == NULL)
        value = argv[*at + 1] != NULL ? argv[++*at] : "";
    return apply_flag(g, f, value, mem, why);
}

static int read_argv(struct given_flags *g, int argc, char **argv, struct arena *mem,
                     struct buf *why)
{
    for (int i = 1; i < argc; i++)
        if (read_flag(g, argv, &i, mem, why) != 0)
            return 1;
    return 0;
}

/* ---- the configuration file ---- */

static void set_if_empty(struct bytes *field, struct bytes other)
{
    if (field->len == 0)
        *field = other;
}

/* Fills the settings that no flag has set from the file. */
static void merge_config_file(struct config *c, const struct config *file)
{
    set_if_empty(&c->data, file->data);
    set_if_empty(&c->name, file->name);
    set_if_empty(&c->token, file->token);
    set_if_empty(&c->ports, file->ports);
    set_if_empty(&c->network_range, file->network_range);
    set_if_empty(&c->proxy, file->proxy);
    set_if_empty(&c->no_proxy, file->no_proxy);
    set_if_empty(&c->user, file->user);
    set_if_empty(&c->devices, file->devices);
    set_if_empty(&c->reserve, file->reserve);
    set_if_empty(&c->overcommit, file->overcommit);
    set_if_empty(&c->lookup, file->lookup);
    set_if_empty(&c->lookup_group, file->lookup_group);
    set_if_empty(&c->log_level, file->log_level);
    kithd_http_merge(c, file);
    kithd_dns_merge(c, file);
    if (c->binds_n == 0) {
        c->binds = file->binds;
        c->binds_n = file->binds_n;
    }
    if (c->advertises_n == 0) {
        c->advertises = file->advertises;
        c->advertises_n = file->advertises_n;
    }
    if (c->seeds_n == 0) {
        c->seeds = file->seeds;
        c->seeds_n = file->seeds_n;
    }
    if (c->tags_n == 0) {
        c->tags = file->tags;
        c->tags_n = file->tags_n;
    }
    if (c->profile == CONFIG_PROFILE_UNSET)
        c->profile = file->profile;
    if (c->history == CONFIG_HISTORY_UNSET)
        c->history = file->history;
    if (c->conflicts_us == 0)
        c->conflicts_us = file->conflicts_us;
    if (c->forget_after_us == 0)
        c->forget_after_us = file->forget_after_us;
    if (c->vote_away_us == 0)
        c->vote_away_us = file->vote_away_us;
    if (c->stream_rate == 0)
        c->stream_rate = file->stream_rate;
    if (c->hook.len == 0)
        c->hook = file->hook;
    if (c->reboot_command.len == 0)
        c->reboot_command = file->reboot_command;
    if (c->image_bytes == 0)
        c->image_bytes = file->image_bytes;
    if (c->back_within_us == 0)
        c->back_within_us = file->back_within_us;
    if (c->checkpoint_bytes == 0)
        c->checkpoint_bytes = file->checkpoint_bytes;
    if (c->network_port == 0)
        c->network_port = file->network_port;
    if (c->network_mtu == 0)
        c->network_mtu = file->network_mtu;
    if (c->port_base == 0)
        c->port_base = file->port_base;
    c->insecure = c->insecure || file->insecure;
    c->plain_pool = c->plain_pool || file->plain_pool;
    c->messages = c->messages || file->messages;
    c->bus_listeners = file->bus_listeners; /* only the file can set these */
    c->bus_listeners_n = file->bus_listeners_n;
}

static int read_file(struct given_flags *g, struct arena *mem, struct buf *why)
{
    struct buf text = {0};
    struct spec_errors errors;
    struct config file = {0};
    int rc = spec_load(g->file, &text, mem, &errors);
    if (rc == 0)
        rc = config_read(&file, buf_bytes(&text), mem, &errors);
    if (rc == 0)
        merge_config_file(&g->config, &file);
    else
        spec_errors_print(&errors, why);
    buf_deinit(&text);
    return rc != 0;
}

/* ---- checks and defaults ---- */

static bool is_loopback(const char *addr)
{
    struct in_addr v4;
    struct in6_addr v6;
    if (inet_pton(AF_INET, addr, &v4) == 1)
        return ntohl(v4.s_addr) >> 24 == 127;
    return inet_pton(AF_INET6, addr, &v6) == 1 && IN6_IS_ADDR_LOOPBACK(&v6);
}

/* True if every IP address is loopback. Without keys, any client that reaches a port has full access. */
static bool all_loopback(const struct listen_list *list)
{
    for (size_t i = 0; i < list->n; i++) {
        char host[64];
        if (sscanf(list->bases[i], "%*[a-z]://[%63[^]]", host) != 1 &&
            sscanf(list->bases[i], "%*[a-z]://%63[^:/]", host) != 1)
            continue; /* ipc */
        if (!is_loopback(host))
            return false;
    }
    return true;
}

static int read_addresses(struct flags *f, const struct config *c, struct arena *mem,
                          struct buf *why)
{
    struct listen_options options = {.binds = c->binds,
                                     .binds_n = c->binds_n,
                                     .advertises = c->advertises,
                                     .advertises_n = c->advertises_n,
                                     .seeds = c->seeds,
                                     .seeds_n = c->seeds_n,
                                     .port_base = f->port_base};
    struct listen_addresses addresses;
    if (listen_addresses_parse(&addresses, &options, mem, why) != 0)
        return 1;
    f->bind = addresses.bind;
    f->advertise = addresses.advertise;
    f->binds = addresses.binds;
    f->advertised = addresses.advertised;
    if (!f->insecure || all_loopback(&f->binds))
        return kithd_http_read(&f->http, c, addresses.http, f->name, mem, why) != 0 ||
               kithd_dns_read(&f->dns, c, addresses.dns, mem, why) != 0;
    buf_printf(why,
               "--insecure requires a loopback address such as 127.0.0.1, but --bind is %s; "
               "create keys with `kith cluster init` and `kith cluster join-token`\n",
               f->bind);
    return 1;
}

static int read_port_range(struct flags *f, struct bytes text, struct arena *mem, struct buf *why)
{
    unsigned low, high;
    char rest;
    const char *s = text.len > 0 ? arena_str(mem, text) : PORTS_DEFAULT;
    if (sscanf(s, "%5u-%5u%c", &low, &high, &rest) == 2 && low > 0 && low <= high &&
        high <= UINT16_MAX) {
        f->port_low = (uint16_t)low;
        f->port_high = (uint16_t)high;
        return 0;
    }
    buf_printf(why, "--ports \"%s\": expected LOW-HIGH, such as " PORTS_DEFAULT "\n", s);
    return 1;
}

static int read_network(struct flags *f, const struct config *c, struct buf *why)
{
    f->network_port = (uint16_t)c->network_port;
    f->network_mtu = c->network_mtu;
    if (c->network_range.len == 0 || range_parse(&f->network_range, c->network_range))
        return 0;
    buf_printf(why,
               "--network-range \"" BYTES_FMT
               "\": expected an IPv4 network with a prefix length of %u to %u, such as "
               "10.72.0.0/14\n",
               BYTES_ARG(c->network_range), RANGE_BITS_MIN, RANGE_BITS_MAX);
    return 1;
}

/* The error omits the URL, which may have a password. */
static int read_proxy(struct flags *f, const struct config *c, struct arena *mem, struct buf *why)
{
    struct network_range range = f->network_range.bits ? f->network_range : RANGE_DEFAULT;

    if (!c->proxy.len && !c->no_proxy.len)
        return 0;
    if (!outbound_proxy_is_valid(c->proxy)) {
        buf_str(
            why,
            c->proxy.len
                ? "--proxy: expected http://[USER:PASSWORD@]HOST:PORT, with special characters in the password percent-encoded\n"
                : "--no-proxy needs --proxy\n");
        return 1;
    }
    const char *bypass = arena_printf(mem, "%s/%u,%s", ipv4_text(range.base).s, range.bits,
                                      arena_str(mem, c->no_proxy));

    f->proxy_env = outbound_proxy_make_env(c->proxy, bytes_str(bypass), mem);
    return 0;
}

static int read_log_level(struct flags *f, struct bytes text, struct arena *mem, struct buf *why)
{
    const char *s = text.len > 0 ? arena_str(mem, text) : "info";
    if (log_parse_level(&f->log_level, s) == 0)
        return 0;
    buf_printf(why, "--log-level \"%s\": expected debug, info, warn or error\n", s);
    return 1;
}

/* Converts ADDR[:PORT] to the URI of a probe ROUTER socket. An IPv6 address with a port must be in brackets. */
static struct bytes seed_uri(struct bytes seed, struct arena *mem)
{
    char *s = arena_str(mem, seed);
    char *colon = strrchr(s, ':');
    if (strstr(s, "://") != NULL)
        return bytes_str(s);
    bool ipv6 = s[0] != '[' && colon != NULL && strchr(s, ':') != colon;
    bool has_port = colon != NULL && !ipv6 && isdigit((unsigned char)colon[1]);
    const char *open = ipv6 ? "[" : "", *close = ipv6 ? "]" : "";
    char *uri = has_port ? arena_printf(mem, "tcp://%s", s)
                         : arena_printf(mem, "tcp://%s%s%s:%d", open, s, close, PORT_BASE);
    return bytes_str(uri);
}

static const char *text_or_default(struct bytes text, const char *other, struct arena *mem)
{
    return text.len > 0 ? arena_str(mem, text) : other;
}

/* Paths are made absolute because they are passed to services, which have other working directories. */
static const char *make_absolute(const char *path, struct arena *mem)
{
    char *cwd = path[0] == '/' ? NULL : getcwd(NULL, 0);
    const char *full_path = cwd != NULL ? arena_printf(mem, "%s/%s", cwd, path) : path;
    free(cwd);
    return full_path;
}

/* The host's name up to the first dot, in lower case. */
static const char *host_name(struct arena *mem)
{
    char name[65] = "";
    gethostname(name, sizeof name - 1);
    name[strcspn(name, ".")] = '\0';
    for (char *p = name; *p != '\0'; p++)
        *p = (char)tolower((unsigned char)*p);
    return arena_str(mem, bytes_str(name[0] != '\0' ? name : "host"));
}

static int resolve_settings(struct flags *f, const struct config *c, struct arena *mem,
                            struct buf *why)
{
    f->data = text_or_default(c->data, FLAGS_DATA, mem);
    f->socket = c->data.len > 0 ? arena_printf(mem, "%s/kithd.sock", f->data) : FLAGS_SOCKET;
    f->data = make_absolute(f->data, mem);
    f->lookups = make_absolute(c->lookup.len > 0 ? arena_str(mem, c->lookup)
                                                 : arena_printf(mem, "%s/lookup", f->data),
                               mem);
    f->lookup_group = text_or_default(c->lookup_group, NULL, mem);
    f->name = c->name.len > 0 ? arena_str(mem, c->name) : host_name(mem);
    f->token = text_or_default(c->token, NULL, mem);
    f->user = geteuid() == 0 ? text_or_default(c->user, USER_DEFAULT, mem) : "";
    f->wan = c->profile == CONFIG_PROFILE_WAN;
    f->history = c->history != CONFIG_HISTORY_OFF;
    f->conflicts_us = c->conflicts_us;
    f->horizon_us = c->forget_after_us;
    f->vote_away_us = c->vote_away_us;
    f->back_within_us = c->back_within_us > 0 ? c->back_within_us : BACK_WITHIN_DEFAULT;
    f->checkpoint_bytes = c->checkpoint_bytes;
    f->stream_rate = c->stream_rate != 0 ? c->stream_rate : STREAM_ACTOR_RATE;
    f->hook = text_or_default(c->hook, NULL, mem);
    f->reboot_command = text_or_default(c->reboot_command, NULL, mem);
    f->image_bytes = c->image_bytes != 0 ? c->image_bytes : IMAGE_BYTES_DEFAULT;
    f->insecure = c->insecure;
    f->plain_pool = c->plain_pool;
    f->bind_by_default = c->binds_n == 0;
    f->check_scripts = c->check_scripts;
    f->check_other_hosts = c->check_other_hosts;
    f->port_base = c->port_base != 0 ? (uint16_t)c->port_base : PORT_BASE;
    struct bytes *seeds = arena_array(mem, c->seeds_n, sizeof *seeds);
    for (uint32_t i = 0; i < c->seeds_n; i++)
        seeds[i] = seed_uri(c->seeds[i], mem);
    f->seeds = seeds;
    f->seeds_n = c->seeds_n;
    if (build_tags(f, c, mem, why) != 0 || read_addresses(f, c, mem, why) != 0 ||
        read_port_range(f, c->ports, mem, why) != 0 ||
        host_shares_read(&f->shares, c, mem, why) != 0 || read_network(f, c, why) != 0 ||
        read_proxy(f, c, mem, why) != 0 || read_log_level(f, c->log_level, mem, why) != 0)
        return 1;
    if (f->http.ingress_cert != NULL) /* HAProxy has another working directory */
        f->http.ingress_cert = make_absolute(f->http.ingress_cert, mem);
    return 0;
}

int flags_read(struct flags *ret, int argc, char **argv, struct arena *mem, struct buf *why)
{
    struct given_flags g = {0};
    *ret = (struct flags){0};
    if (read_argv(&g, argc, argv, mem, why) != 0)
        return 1;
    ret->help = g.help;
    ret->version = g.version;
    ret->sample = g.sample;
    ret->manual = g.manual;
    ret->markdown = g.markdown;
    if (has_info_flag(&g))
        return 0;
    if (g.file != NULL && read_file(&g, mem, why) != 0)
        return 1;
    ret->restore = g.restore;
    ret->repeated = g.repeated;
    return resolve_settings(ret, &g.config, mem, why);
}
