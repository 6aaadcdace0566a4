#include "daemon/net/listen_addresses.h"
#include "daemon/net/server_sockets.h"
#include "lib/base/default_ports.h"
#include "lib/base/ipaddr.h"
#include "lib/os/log.h"
#include "lib/os/own_addr.h"
#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IPC_PATH_MAX 100 /* the kernel's limit is 107, including the suffix */
#define RETRY_MS     250

struct base_address {
    const char *scheme; /* "tcp", "ws", "ipc" */
    const char *host;   /* an address without brackets, or a path */
    unsigned port;
    bool plain; /* given as a bare IP address */
};

static bool is_address(const char *text)
{
    struct in6_addr any;
    return inet_pton(AF_INET, text, &any) == 1 || inet_pton(AF_INET6, text, &any) == 1;
}

static bool is_wildcard(const char *text)
{
    return ipaddr_scope(bytes_str(text)) == IPADDR_UNSPECIFIED;
}

/* ADDR[:PORT], with brackets around an IPv6 address that has a port. */
static bool parse_host_port(struct base_address *base, char *text)
{
    char *end = text[0] == '[' ? strchr(text, ']') : strrchr(text, ':');
    if (text[0] == '[' && end != NULL) {
        *end++ = '\0';
        text++;
        end = *end != '\0' ? end : NULL;
    } else if (end != NULL && strchr(text, ':') != end) {
        end = NULL; /* IPv6 without a port */
    }
    if (end != NULL) {
        char *rest;
        if (*end != ':')
            return false;
        *end++ = '\0';
        base->port = (unsigned)strtoul(end, &rest, 10);
        if (*end == '\0' || *rest != '\0')
            return false;
    }
    base->host = text;
    return is_address(text) && base->port > 0 &&
           base->port <= UINT16_MAX - PORT_OFFSET(PORT_CLIENT);
}

static bool parse_base_address(struct base_address *base, struct bytes given, uint16_t port_base,
                               struct arena *mem)
{
    char *text = arena_str(mem, given);
    *base = (struct base_address){.scheme = "tcp", .host = text, .port = port_base, .plain = true};
    if (strstr(text, "://") == NULL)
        return is_address(text);
    base->plain = false;
    if (strncmp(text, "tcp://", 6) == 0)
        return parse_host_port(base, text + 6);
    if (strncmp(text, "ws://", 5) == 0) {
        base->scheme = "ws";
        base->port += PORT_OFFSET(PORT_WEBSOCKET);
        return parse_host_port(base, text + 5);
    }
    base->scheme = "ipc";
    base->host = text + 6;
    return strncmp(text, "ipc:///", 7) == 0 && strlen(base->host) <= IPC_PATH_MAX;
}

static int report_bad_address(struct buf *why, const char *flag, struct bytes given)
{
    buf_printf(why,
               "%s \"" BYTES_FMT
               "\": expected an IP address of this host, auto, tcp://ADDR[:PORT], "
               "ws://ADDR[:PORT] or ipc:///PATH (of up to %d characters)\n",
               flag, BYTES_ARG(given), IPC_PATH_MAX);
    return 1;
}

/* Resolves "auto", which is for containers that get a new address at each start. */
static int resolve_auto(struct bytes *ret, const char *flag, const struct listen_options *opts,
                        struct arena *mem, struct buf *why)
{
    char *all;
    const char *own = own_addr_find_single(mem, &all);
    if (own == NULL && all[0] != '\0' && opts->seeds_n > 0)
        own = own_addr_towards(mem, opts->seeds[0]);
    if (own == NULL) {
        buf_printf(why,
                   all[0] != '\0'
                       ? "%s auto: this host has several addresses; give the one that other hosts "
                         "reach: %s\n"
                       : "%s auto: this host has only a loopback address%s\n",
                   flag, all);
        return 1;
    }
    *ret = bytes_str(own);
    return 0;
}

static int parse_flag_values(struct base_address bases[LISTEN_ADDRESSES_MAX], const char *flag,
                             const struct bytes *given, uint32_t n,
                             const struct listen_options *opts, struct arena *mem, struct buf *why)
{
    if (n > LISTEN_ADDRESSES_MAX) {
        buf_printf(why, "%s: at most %d addresses\n", flag, LISTEN_ADDRESSES_MAX);
        return 1;
    }
    for (uint32_t i = 0; i < n; i++) {
        struct bytes value = given[i];
        if (bytes_equal(value, bytes_str("auto")) &&
            resolve_auto(&value, flag, opts, mem, why) != 0)
            return 1;
        if (!parse_base_address(&bases[i], value, opts->port_base, mem))
            return report_bad_address(why, flag, value);
    }
    return 0;
}

static bool has_ip_address(const struct base_address *base)
{
    return strcmp(base->scheme, "ipc") != 0;
}

static const char *first_address(const struct base_address *bases, size_t n, const char *fallback)
{
    for (size_t i = 0; i < n; i++)
        if (has_ip_address(&bases[i]))
            return bases[i].host;
    return fallback;
}

/* Returns ADDR:PORT for the first IP address, at `offset` from the tcp base port, even if that entry is for
 * WebSocket. */
static const char *address_at_offset(const struct base_address *bases, size_t n, unsigned offset,
                                     struct arena *mem)
{
    for (size_t i = 0; i < n; i++) {
        const struct base_address *base = &bases[i];
        unsigned ws = strcmp(base->scheme, "ws") == 0 && base->port > PORT_OFFSET(PORT_WEBSOCKET)
                          ? PORT_OFFSET(PORT_WEBSOCKET)
                          : 0;
        if (has_ip_address(base))
            return arena_printf(mem, strchr(base->host, ':') != NULL ? "[%s]:%u" : "%s:%u",
                                base->host, base->port - ws + offset);
    }
    return NULL;
}

static void add_base_uri(struct listen_list *list, const struct base_address *base,
                         struct arena *mem)
{
    bool ipv6 = strchr(base->host, ':') != NULL;
    list->hosts[list->n] = base->host;
    list->bases[list->n++] =
        !has_ip_address(base) ? arena_printf(mem, "ipc://%s", base->host)
        : ipv6 ? arena_printf(mem, "%s://[%s]:%u", base->scheme, base->host, base->port)
               : arena_printf(mem, "%s://%s:%u", base->scheme, base->host, base->port);
}

static int check_wildcards(const struct listen_addresses *addrs,
                           const struct base_address *advertised, size_t n, struct buf *why)
{
    for (size_t i = 0; i < n; i++) {
        if (!has_ip_address(&advertised[i]) || !is_wildcard(advertised[i].host))
            continue;
        buf_printf(why,
                   "--bind %s: use --advertise to give the address at which other hosts "
                   "reach this one\n",
                   addrs->bind);
        return 1;
    }
    return 0;
}

bool listen_addresses_wait(const struct listen_list *binds, int cancel_fd)
{
    for (size_t i = 0; i < binds->n; i++) {
        if (own_addr_is_missing(binds->hosts[i]))
            log_line(
                LOG_WARN_,
                "waiting for the address %s, which this host does not have; if it has changed, run `kith setup` again or correct --bind",
                binds->hosts[i]);
        while (own_addr_is_missing(binds->hosts[i])) {
            if (poll(&(struct pollfd){.fd = cancel_fd, .events = POLLIN}, 1, RETRY_MS) > 0)
                return false;
        }
    }
    return true;
}

int listen_addresses_parse(struct listen_addresses *ret, const struct listen_options *options,
                           struct arena *mem, struct buf *why)
{
    static const struct bytes loopback = {(const uint8_t *)"127.0.0.1", 9};
    const struct bytes *given_binds = options->binds_n > 0 ? options->binds : &loopback;
    size_t binds_n = options->binds_n > 0 ? options->binds_n : 1, n = options->advertises_n;
    struct base_address binds[LISTEN_ADDRESSES_MAX], advertised[LISTEN_ADDRESSES_MAX];
    *ret = (struct listen_addresses){0};
    if (parse_flag_values(binds, "--bind", given_binds, (uint32_t)binds_n, options, mem, why) !=
            0 ||
        parse_flag_values(advertised, "--advertise", options->advertises, options->advertises_n,
                          options, mem, why) != 0)
        return 1;
    ret->bind = first_address(binds, binds_n, "127.0.0.1");
    ret->http = address_at_offset(binds, binds_n, PORT_OFFSET(PORT_HTTP_API), mem);
    ret->dns = address_at_offset(binds, binds_n, PORT_OFFSET(PORT_DNS), mem);
    const char *host = n == 1 && advertised[0].plain ? advertised[0].host : NULL;
    if (n == 0 || host != NULL) { /* advertise the bound addresses, with any replacement host */
        n = binds_n;
        memcpy(advertised, binds, sizeof advertised);
        for (size_t i = 0; host != NULL && i < n; i++)
            advertised[i].host = has_ip_address(&advertised[i]) ? host : advertised[i].host;
    }
    ret->advertise = first_address(advertised, n, ret->bind);
    for (size_t i = 0; i < binds_n; i++)
        add_base_uri(&ret->binds, &binds[i], mem);
    for (size_t i = 0; i < n; i++)
        add_base_uri(&ret->advertised, &advertised[i], mem);
    return check_wildcards(ret, advertised, n, why);
}
