#include "client/diagnose/host_firewall.h"

#include "client/diagnose/host_programs.h"
#include "core/network/ipv6_edge.h"
#include "lib/base/default_ports.h"
#include "lib/os/file.h"
#include "workload/runtime/netdev.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define ALL_LINKS      NETDEV_PREFIX "+"
#define TUNNEL_LINKS   NETDEV_TUNNEL "+"
#define PORTS          7
#define DATA_DIRECTORY "/var/lib/kith"
#define CONFIG_MAX     ((size_t)4 << 20)

struct needed_port {
    unsigned number;
    const char *protocol;
    const char *service; /* its name in firewalld, or NULL */
};

static size_t count_needed_ports(const struct host_firewall *f)
{
    return PORTS + f->published.len / sizeof(uint16_t);
}

static struct needed_port needed_port_at(const struct host_firewall *f, const struct config *config,
                                         size_t index)
{
    unsigned base = config->port_base ? config->port_base : PORT_BASE;
    const struct needed_port all[PORTS] = {
        {PORT_INGRESS, "tcp", "http"},
        {PORT_INGRESS_TLS, "tcp", "https"},
        {PORT_MESH_TLS, "tcp", NULL},
        {base, "tcp", NULL},
        {base + PORT_OFFSET(PORT_BROADCAST), "tcp", NULL},
        {base + PORT_OFFSET(PORT_CLIENT), "tcp", NULL},
        {config->network_port ? config->network_port : PORT_WIREGUARD, "udp", NULL}};
    uint16_t published;

    if (index < PORTS)
        return all[index];
    memcpy(&published, f->published.data + (index - PORTS) * sizeof(published), sizeof(published));
    return (struct needed_port){published, "tcp", NULL};
}

/* Returns the text after the next separator, or the empty string. */
static const char *skip_past(const char *text, const char *separator)
{
    const char *found = strstr(text, separator);

    return found ? found + strlen(separator) : "";
}

static char *copy_until(const char *text, const char *stops, struct arena *mem)
{
    return arena_str(mem, bytes_of(text, strcspn(text, stops)));
}

/* `word` is 80, 80,443/tcp, 5481:5488/tcp or 5481-5488/tcp. */
static bool covers_port(const char *word, struct needed_port port)
{
    bool found = false;

    while (isdigit((unsigned char)*word)) {
        char *end;
        unsigned long low = strtoul(word, &end, 10);
        unsigned long high = *end == ':' || *end == '-' ? strtoul(end + 1, &end, 10) : low;

        found |= low <= port.number && port.number <= high;
        word = end + (*end == ',');
    }
    return found && (!*word || (*word == '/' && strcmp(word + 1, port.protocol) == 0));
}

/* ---- ufw ---- */

/* Removes the padding of columns, and comments. */
static const char *normalize_status(const char *text, struct arena *mem)
{
    char *result = arena_alloc(mem, strlen(text) + 1), *out = result;

    while (*text) {
        if (*text != '#' && (*text != ' ' || !strchr(" \n#", text[1])))
            *out++ = *text;
        text += *text == '#' ? strcspn(text, "\n") : 1;
    }
    *out = '\0';
    return result;
}

/* The first rule for every source and interface decides. */
static bool ufw_allows(const char *status, struct needed_port port, struct arena *mem)
{
    for (const char *at = status; *at; at = skip_past(at, "\n")) {
        const char *line = copy_until(at, "\n", mem);

        if (strcmp(skip_past(line, " IN "), "Anywhere") == 0 && !strstr(line, " on ") &&
            covers_port(copy_until(line, " ", mem), port))
            return strstr(line, " ALLOW IN ") || strstr(line, " LIMIT IN ");
    }
    return strstr(status, "allow (incoming)");
}

void host_firewall_read_ufw(struct host_firewall *f, const struct config *config,
                            const char *status)
{
    static const struct {
        const char *policy, *rule, *command;
    } links[] = {{"allow (incoming)", "\nAnywhere on " TUNNEL_LINKS " ALLOW IN Anywhere\n",
                  "allow in on " TUNNEL_LINKS},
                 {"allow (routed)", "\nAnywhere ALLOW FWD Anywhere on " ALL_LINKS "\n",
                  "route allow in on " ALL_LINKS},
                 {"allow (routed)", "\nAnywhere on " ALL_LINKS " ALLOW FWD Anywhere\n",
                  "route allow out on " ALL_LINKS}};
    struct arena mem = {0};

    if (!strstr(status, "Status: active"))
        return;
    f->name = "ufw";
    status = normalize_status(status, &mem);
    for (size_t i = 0; i < count_needed_ports(f); i++) {
        struct needed_port port = needed_port_at(f, config, i);

        if (!ufw_allows(status, port, &mem))
            buf_printf(&f->commands, "ufw allow %u/%s\n", port.number, port.protocol);
    }
    for (size_t i = 0; i < sizeof(links) / sizeof(*links); i++) {
        if (!strstr(status, links[i].policy) && !strstr(status, links[i].rule))
            buf_printf(&f->commands, "ufw %s\n", links[i].command);
    }
    arena_deinit(&mem);
}

/* ---- firewalld ---- */

static const char *zone_field(const char *zone, const char *key, struct arena *mem)
{
    return copy_until(skip_past(zone, arena_printf(mem, "\n  %s: ", key)), "\n", mem);
}

static bool zone_lists(const char *zone, const char *key, const char *word, struct arena *mem)
{
    return strstr(arena_printf(mem, " %s ", zone_field(zone, key, mem)),
                  arena_printf(mem, " %s ", word));
}

static bool zone_allows(const char *zone, struct needed_port port, struct arena *mem)
{
    for (const char *at = zone_field(zone, "ports", mem); *at; at = skip_past(at, " ")) {
        if (covers_port(copy_until(at, " ", mem), port))
            return true;
    }
    return port.service && zone_lists(zone, "services", port.service, mem);
}

static void add_zone_command(struct host_firewall *f, const struct config *config, const char *zone,
                             const char *program, struct arena *mem)
{
    struct buf *out = &f->commands;
    size_t before = out->len;

    for (size_t i = 0; i < count_needed_ports(f); i++) {
        struct needed_port port = needed_port_at(f, config, i);

        if (zone_allows(zone, port, mem))
            continue;
        if (out->len == before)
            buf_printf(out, "%s --zone=%s", program, copy_until(zone, " \n", mem));
        buf_printf(out, " --add-port=%u/%s", port.number, port.protocol);
    }
    if (out->len > before)
        buf_byte(out, '\n');
}

/* A zone is a line with its name, and the indented lines after it. */
static const char *take_zone(const char **text, struct arena *mem)
{
    const char *start = *text;

    do
        *text += strcspn(*text, "\n");
    while (**text && isspace((unsigned char)*++*text));
    return arena_str(mem, bytes_of(start, (size_t)(*text - start)));
}

/* A zone that has only sources is left alone: it may be a list of banned addresses. */
void host_firewall_read_zones(struct host_firewall *f, const struct config *config,
                              const char *zones, const char *default_zone, bool permanent)
{
    const char *program = permanent ? "firewall-cmd --permanent" : "firewall-cmd";
    struct arena mem = {0};
    bool trusts_links = false;

    f->name = "firewalld";
    while (*zones) {
        const char *zone = take_zone(&zones, &mem);
        bool is_default = strcmp(copy_until(zone, " \n", &mem), default_zone) == 0;

        if (zone_lists(zone, "target", "ACCEPT", &mem))
            trusts_links |= is_default || zone_lists(zone, "interfaces", ALL_LINKS, &mem);
        else if (is_default || *zone_field(zone, "interfaces", &mem))
            add_zone_command(f, config, zone, program, &mem);
    }
    if (!trusts_links)
        buf_printf(&f->commands, "%s --zone=trusted --add-interface=" ALL_LINKS "\n", program);
    f->blocks_containers |= !trusts_links && !permanent;
    arena_deinit(&mem);
}

/* ---- this host ---- */

static bool inspect_firewalld(struct host_firewall *f, const struct config *config,
                              struct arena *mem, struct buf *why)
{
    /* This fails unless firewalld is running. */
    const char *zone = host_programs_run("firewall-cmd --get-default-zone", mem, /* why= */ NULL);

    for (int permanent = 0; zone && permanent <= 1; permanent++) {
        const char *zones =
            host_programs_run(permanent ? "firewall-cmd --permanent --list-all-zones"
                                        : "firewall-cmd --list-all-zones",
                              mem, why);

        if (!zones)
            return false;
        host_firewall_read_zones(f, config, zones, copy_until(zone, "\n", mem), permanent);
    }
    return true;
}

static void read_published_ports(struct host_firewall *f, const struct config *config,
                                 struct arena *mem)
{
    const char *data = config->data.len ? arena_str(mem, config->data) : DATA_DIRECTORY;
    struct buf text = {0};

    (void)file_read(&text, arena_printf(mem, "%s/" IPV6_EDGE_DIRECTORY "/haproxy.cfg", data),
                    CONFIG_MAX);
    for (const char *at = buf_cstr(&text); *(at = skip_past(at, IPV6_EDGE_BIND));) {
        uint16_t port = (uint16_t)strtoul(at, NULL, 10);

        if (port != PORT_INGRESS && port != PORT_INGRESS_TLS)
            buf_append(&f->published, &port, sizeof(port));
    }
    buf_deinit(&text);
}

bool host_firewall_inspect(struct host_firewall *f, const struct config *config, struct buf *why)
{
    struct arena mem = {0};
    const char *status =
        host_programs_find("ufw", &mem) ? host_programs_run("ufw status verbose", &mem, why) : "";

    read_published_ports(f, config, &mem);
    if (status)
        host_firewall_read_ufw(f, config, status);
    bool ok = status && inspect_firewalld(f, config, &mem, why);

    arena_deinit(&mem);
    return ok;
}

bool host_firewall_open(const struct host_firewall *f, struct buf *why)
{
    struct arena mem = {0};
    const char *at = arena_str(&mem, buf_bytes(&f->commands));
    bool ok = true;

    for (; ok && *at; at = skip_past(at, "\n"))
        ok = host_programs_run(copy_until(at, "\n", &mem), &mem, why);
    arena_deinit(&mem);
    return ok;
}

void host_firewall_deinit(struct host_firewall *f)
{
    buf_deinit(&f->commands);
    buf_deinit(&f->published);
}
