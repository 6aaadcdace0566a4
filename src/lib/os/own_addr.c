#include "lib/os/own_addr.h"

#include "lib/base/default_ports.h"
#include "lib/os/tcp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

static char *format_address(struct arena *mem, const struct sockaddr *addr)
{
    char text[INET6_ADDRSTRLEN] = "";

    if (addr->sa_family == AF_INET)
        inet_ntop(AF_INET, &((const struct sockaddr_in *)(const void *)addr)->sin_addr, text,
                  sizeof(text));
    else
        inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)(const void *)addr)->sin6_addr, text,
                  sizeof(text));
    return arena_str(mem, bytes_str(text));
}

/* Extracts the host from HOST, HOST:PORT, [HOST]:PORT or a bare IPv6 address. */
static char *extract_host(struct arena *mem, struct bytes seed)
{
    char *host = arena_str(mem, seed), *colon = strrchr(host, ':');

    if (host[0] == '[') {
        host++;
        host[strcspn(host, "]")] = '\0';
    } else if (colon && strchr(host, ':') == colon) {
        *colon = '\0';
    }
    return host;
}

bool own_addr_is_missing(const char *address)
{
    return tcp_try_port(bytes_str(address), /* port= */ 0) != 0 && errno == EADDRNOTAVAIL;
}

bool own_addr_is_lost(const char *address)
{
    struct ifaddrs *all;
    struct in_addr ipv4;
    bool found = false;

    if (inet_pton(AF_INET, address, &ipv4) != 1 || !ipv4.s_addr ||
        ntohl(ipv4.s_addr) >> 24 == IN_LOOPBACKNET || getifaddrs(&all) != 0)
        return own_addr_is_missing(address);
    for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next)
        found =
            i->ifa_addr && i->ifa_addr->sa_family == AF_INET &&
            ((const struct sockaddr_in *)(const void *)i->ifa_addr)->sin_addr.s_addr == ipv4.s_addr;
    freeifaddrs(all);
    return !found;
}

char *own_addr_towards(struct arena *mem, struct bytes seed)
{
    struct addrinfo hints = {.ai_socktype = SOCK_DGRAM}, *found = NULL;
    struct sockaddr_storage own = {0};
    socklen_t len = sizeof(own);
    char *text = NULL;

    /* Any port will do, because nothing is sent. */
    if (getaddrinfo(extract_host(mem, seed), PORT_TEXT(PORT_BASE), &hints, &found) != 0)
        return NULL;
    int fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) == 0 &&
        getsockname(fd, (struct sockaddr *)&own, &len) == 0)
        text = format_address(mem, (struct sockaddr *)&own);
    if (fd >= 0)
        close(fd);
    freeaddrinfo(found);
    return text;
}

/* Returns whether the interface is up and its address is neither loopback nor IPv6 link-local. */
static bool is_external(const struct ifaddrs *i)
{
    if (bytes_starts(bytes_str(i->ifa_name), bytes_str("kith"))) /* of the private networks */
        return false;
    if (!i->ifa_addr || !(i->ifa_flags & IFF_UP) || (i->ifa_flags & IFF_LOOPBACK))
        return false;
    if (i->ifa_addr->sa_family == AF_INET)
        return true;
    return i->ifa_addr->sa_family == AF_INET6 &&
           !IN6_IS_ADDR_LINKLOCAL(
               &((const struct sockaddr_in6 *)(const void *)i->ifa_addr)->sin6_addr);
}

char *own_addr_find_single(struct arena *mem, char **ret_all)
{
    struct ifaddrs *all = NULL;
    char *first = NULL;
    size_t n = 0;

    *ret_all = arena_str(mem, bytes_str(""));
    if (getifaddrs(&all) != 0)
        return NULL;
    /* IPv6 addresses count only if there is no IPv4 address, because most hosts have one of each. */
    for (int family = AF_INET; n == 0; family = AF_INET6) {
        for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
            if (!is_external(i) || i->ifa_addr->sa_family != family)
                continue;
            char *text = format_address(mem, i->ifa_addr);

            *ret_all = arena_printf(mem, "%s%s%s", *ret_all, n ? ", " : "", text);
            first = n++ ? first : text;
        }
        if (family == AF_INET6)
            break;
    }
    freeifaddrs(all);
    return n == 1 ? first : NULL;
}
