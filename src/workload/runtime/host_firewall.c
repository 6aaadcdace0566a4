#include "workload/runtime/host_firewall.h"

#include "core/network/ipv6_edge.h"
#include "lib/base/default_ports.h"
#include "lib/os/file.h"
#include "lib/os/system_tool.h"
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

static struct needed_port tcp_port(unsigned number)
{
    const char *service = number == PORT_INGRESS       ? "http"
                          : number == PORT_INGRESS_TLS ? "https"
                                                       : NULL;

    return (struct needed_port){number, "tcp", service};
}

static size_t count_needed_ports(const struct host_firewall *f)
{
    return PORTS + f->published.len / sizeof(uint16_t);
}

static struct needed_port needed_port_at(const struct host_firewall *f, const struct config *config,
                                         size_t index)
{
    unsigned base = config->port_base ? config->port_base : PORT_BASE;
    const struct needed_port all[PORTS] = {
        tcp_port(PORT_INGRESS),
        tcp_port(PORT_INGRESS_TLS),
        tcp_port(PORT_MESH_TLS),
        tcp_port(base),
        tcp_port(base + PORT_OFFSET(PORT_BROADCAST)),
        tcp_port(base + PORT_OFFSET(PORT_CLIENT)),
        {config->network_port ? config->network_port : PORT_WIREGUARD, "udp", NULL}};
    uint16_t published;

    if (index < PORTS)
        return all[index];
    memcpy(&published, f->published.data + (index - PORTS) * sizeof(published), sizeof(published));
    return tcp_port(published);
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

/* `to` is the first column of a rule, such as "80/tcp", "192.0.2.1 80 on eth1" or "Anywhere". */
static bool ufw_rule_covers(const char *to, struct needed_port port, struct arena *mem)
{
    for (const char *at = to; *at && *at != '(' && strncmp(at, "on ", 3) != 0;
         at = skip_past(at, " ")) {
        const char *word = copy_until(at, " ", mem);
        size_t digits = strspn(word, "0123456789,:");

        if (digits &&
            (!word[digits] || (word[digits] == '/' && isalpha((unsigned char)word[digits + 1]))) &&
            !strstr(word, "::"))
            return covers_port(word, port);
    }
    return !strstr(to, "/udp");
}

bool host_firewall_ufw_closes(const char *status, uint16_t port)
{
    struct arena mem = {0};
    bool closes = strstr(status, "Status: active") && !strstr(status, "allow (incoming)");

    for (const char *at = normalize_status(status, &mem); *at; at = skip_past(at, "\n")) {
        char *to = copy_until(at, "\n", &mem), *direction = strstr(to, " IN ");

        if (!direction || strstr(to, "(v6)") || strstr(to, " on " NETDEV_PREFIX))
            continue;
        bool allows = strstr(to, " ALLOW IN ") || strstr(to, " LIMIT IN ");
        bool is_general =
            strcmp(direction, " IN Anywhere") == 0 && !strstr(to, " on ") && !strchr(to, '.');

        *direction = '\0';
        if ((allows || is_general) && ufw_rule_covers(to, tcp_port(port), &mem)) {
            closes = !allows;
            break;
        }
    }
    arena_deinit(&mem);
    return closes;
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

/* The listing does not give the ports of services, and rich rules are not evaluated. */
static bool zone_may_allow(const char *zone, struct needed_port port, struct arena *mem)
{
    static const char known[] =
        " cockpit dhcpv6-client http https mdns samba-client ssh wireguard ";

    for (const char *at = zone_field(zone, "services", mem); *at; at = skip_past(at, " ")) {
        if (!strstr(known, arena_printf(mem, " %s ", copy_until(at, " ", mem))))
            return true;
    }
    return zone_allows(zone, port, mem) || zone_lists(zone, "target", "ACCEPT", mem) ||
           zone_lists(zone, "protocols", "tcp", mem) || strstr(zone, " accept");
}

static bool zone_has_outside_clients(const char *zone, struct arena *mem)
{
    const char *interfaces = zone_field(zone, "interfaces", mem);

    return *zone_field(zone, "sources", mem) ||
           (*interfaces && strcmp(interfaces, ALL_LINKS) != 0 &&
            !zone_lists(zone, "interfaces", "docker0", mem));
}

bool host_firewall_zones_close(const char *zones, const char *default_zone, uint16_t port)
{
    struct arena mem = {0};
    bool closes = *zones != '\0';

    while (*zones && closes) {
        const char *zone = take_zone(&zones, &mem);

        if (strcmp(copy_until(zone, " \n", &mem), default_zone) == 0 ||
            zone_has_outside_clients(zone, &mem))
            closes = !zone_may_allow(zone, tcp_port(port), &mem);
    }
    arena_deinit(&mem);
    return closes;
}

/* ---- this host ---- */

/* Empty without ufw, and NULL if it fails. */
static const char *read_ufw_status(struct arena *mem, struct buf *why)
{
    return system_tool_find("ufw", mem) ? system_tool_run("ufw status verbose", mem, why) : "";
}

/* NULL unless firewalld is running. */
static const char *read_default_zone(struct arena *mem)
{
    const char *line = system_tool_run("firewall-cmd --get-default-zone", mem, /* why= */ NULL);

    return line ? copy_until(line, "\n", mem) : NULL;
}

static bool inspect_firewalld(struct host_firewall *f, const struct config *config,
                              struct arena *mem, struct buf *why)
{
    const char *zone = read_default_zone(mem);

    for (int permanent = 0; zone && permanent <= 1; permanent++) {
        const char *zones = system_tool_run(permanent ? "firewall-cmd --permanent --list-all-zones"
                                                      : "firewall-cmd --list-all-zones",
                                            mem, why);

        if (!zones)
            return false;
        host_firewall_read_zones(f, config, zones, zone, permanent);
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
    const char *status = read_ufw_status(&mem, why);

    read_published_ports(f, config, &mem);
    if (status)
        host_firewall_read_ufw(f, config, status);
    bool ok = status && inspect_firewalld(f, config, &mem, why);

    arena_deinit(&mem);
    return ok;
}

bool host_firewall_is_installed(struct arena *mem)
{
    return system_tool_find("ufw", mem) || system_tool_find("firewall-cmd", mem);
}

bool host_firewall_find_closed(struct buf *ret, struct buf *ret_ports, const uint16_t *ports,
                               uint32_t ports_n, struct buf *why)
{
    struct arena mem = {0};
    const char *status = read_ufw_status(&mem, why), *zone = read_default_zone(&mem);
    const char *zones = zone ? system_tool_run("firewall-cmd --list-all-zones", &mem, why) : "";
    bool ok = status && zones;

    if (ok) {
        buf_reset(ret);
        buf_reset(ret_ports);
    }
    for (uint32_t i = 0; ok && i < ports_n; i++) {
        bool by_ufw = host_firewall_ufw_closes(status, ports[i]);

        if (!by_ufw && !(zone && host_firewall_zones_close(zones, zone, ports[i])))
            continue;
        buf_append(ret_ports, &ports[i], sizeof(*ports));
        if (ret->len)
            buf_printf(ret, ", %u", ports[i]);
        else
            buf_printf(ret, "%s blocks TCP %u", by_ufw ? "ufw" : "firewalld", ports[i]);
    }
    arena_deinit(&mem);
    return ok;
}

bool host_firewall_open(const struct host_firewall *f, struct buf *why)
{
    struct arena mem = {0};
    const char *at = arena_str(&mem, buf_bytes(&f->commands));
    bool ok = true;

    for (; ok && *at; at = skip_past(at, "\n"))
        ok = system_tool_run(copy_until(at, "\n", &mem), &mem, why);
    arena_deinit(&mem);
    return ok;
}

void host_firewall_deinit(struct host_firewall *f)
{
    buf_deinit(&f->commands);
    buf_deinit(&f->published);
}
