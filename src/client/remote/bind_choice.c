#include "client/remote/bind_choice.h"

#include "lib/base/ipaddr.h"
#include "lib/os/listen.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

struct subnet {
    uint8_t address[16];
    size_t bits, size; /* size 0: not valid */
};

static struct bytes address_part(const char *text)
{
    return bytes_of(text, strcspn(text, "/,"));
}

/* Reads ADDRESS[/BITS], up to a comma. */
static struct subnet parse_subnet(const char *text)
{
    char address[INET6_ADDRSTRLEN] = "";
    size_t len = address_part(text).len;
    struct subnet s = {0};

    if (len >= sizeof(address) || !ipaddr_is_range(bytes_of(text, strcspn(text, ","))))
        return s;
    memcpy(address, text, len);
    s.size = inet_pton(AF_INET, address, s.address) == 1    ? 4
             : inet_pton(AF_INET6, address, s.address) == 1 ? 16
                                                            : 0;
    s.bits = text[len] == '/' ? strtoul(text + len + 1, NULL, 10) : s.size * 8;
    return s;
}

static bool range_contains(const char *range, const char *address)
{
    struct subnet r = parse_subnet(range), a = parse_subnet(address);

    for (size_t bit = 0; bit < r.bits && bit < r.size * 8; bit++) {
        if ((r.address[bit / 8] ^ a.address[bit / 8]) & (0x80 >> bit % 8))
            return false;
    }
    return r.size && r.size == a.size;
}

static const char *next_range(const char *ranges)
{
    const char *comma = strchr(ranges, ',');

    return comma ? comma + 1 : NULL;
}

bool bind_choice_ranges_ok(const char *ranges)
{
    for (; ranges; ranges = next_range(ranges)) {
        if (!parse_subnet(ranges).size)
            return false;
    }
    return true;
}

static const char *find_in_ranges(const struct bind_host *h, const char *ranges)
{
    for (; ranges; ranges = next_range(ranges)) {
        for (uint32_t i = 0; i < h->addresses_n; i++) {
            if (range_contains(ranges, h->addresses[i]))
                return h->addresses[i];
        }
    }
    return NULL;
}

static const char *find_in_subnet_of(const struct bind_host *h, const char *member)
{
    for (uint32_t i = 0; i < h->addresses_n; i++) {
        if (range_contains(h->addresses[i], member))
            return h->addresses[i];
    }
    return NULL;
}

/* True if the subnet is private and each host has a distinct address in it. An address that two hosts have belongs
 * to host-internal networks. */
static bool is_shared(const struct bind_host *hosts, uint32_t n, const char *subnet)
{
    for (uint32_t i = 0; i < n; i++) {
        const char *own = find_in_ranges(&hosts[i], subnet);

        if (!own)
            return false;
        for (uint32_t j = 0; j < i; j++) {
            if (bytes_equal(address_part(own), address_part(find_in_ranges(&hosts[j], subnet))))
                return false;
        }
    }
    return ipaddr_scope(address_part(subnet)) == IPADDR_PRIVATE;
}

static const char *find_shared_subnet(const struct bind_host *hosts, uint32_t n)
{
    const char *reached = find_in_ranges(&hosts[0], hosts[0].ssh_address);

    if (reached && is_shared(hosts, n, reached))
        return reached;
    for (uint32_t i = 0; i < hosts[0].addresses_n; i++) {
        if (is_shared(hosts, n, hosts[0].addresses[i]))
            return hosts[0].addresses[i];
    }
    return NULL;
}

static const char *choose_default_address(const struct bind_host *h, const char *const *members,
                                          uint32_t members_n)
{
    const char *found = NULL;

    for (uint32_t i = 0; i < members_n && !found; i++)
        found = find_in_subnet_of(h, members[i]);
    if (!found)
        found = find_in_ranges(h, h->ssh_address);
    return !found && h->addresses_n == 1 ? h->addresses[0] : found;
}

void bind_choice_assign(struct bind_host *hosts, uint32_t n, const char *ranges, struct arena *mem)
{
    const char **members = arena_array(mem, n + 1, sizeof(*members));
    uint32_t members_n = 0;

    for (uint32_t i = 0; i < n; i++) {
        if (hosts[i].chosen)
            members[members_n++] = hosts[i].chosen;
    }
    if (!ranges && !members_n && n > 1)
        ranges = find_shared_subnet(hosts, n);
    for (struct bind_host *h = hosts; h < hosts + n; h++) {
        if (h->chosen)
            continue;
        const char *found =
            ranges ? find_in_ranges(h, ranges) : choose_default_address(h, members, members_n);

        h->chosen = found ? arena_str(mem, address_part(found)) : NULL;
    }
}

static bool is_for_containers(const char *interface)
{
    static const char *const prefixes[] = {"docker", "br-",   "virbr", "cni",
                                           "podman", "lxcbr", "kith"};

    for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++) {
        if (bytes_starts(bytes_str(interface), bytes_str(prefixes[i])))
            return true;
    }
    return false;
}

static int prefix_length(const struct sockaddr *mask, int family)
{
    const uint8_t *bytes =
        (const uint8_t *)mask + (family == AF_INET ? offsetof(struct sockaddr_in, sin_addr)
                                                   : offsetof(struct sockaddr_in6, sin6_addr));
    int bits = 0;

    for (int i = 0; i < (family == AF_INET ? 4 : 16); i++)
        bits += __builtin_popcount(bytes[i]);
    return bits;
}

void bind_choice_list(struct buf *out)
{
    struct ifaddrs *all = NULL;

    if (getifaddrs(&all) != 0)
        return;
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        char text[INET6_ADDRSTRLEN] = "";

        if (!i->ifa_addr || !i->ifa_netmask || !(i->ifa_flags & IFF_UP) ||
            is_for_containers(i->ifa_name))
            continue;
        listen_format_address(text, sizeof(text), i->ifa_addr);
        enum ipaddr_scope scope = ipaddr_scope(bytes_str(text));

        if (scope == IPADDR_PRIVATE || scope == IPADDR_PUBLIC)
            buf_printf(out, "address=%s/%d\n", text,
                       prefix_length(i->ifa_netmask, i->ifa_addr->sa_family));
    }
    freeifaddrs(all);
}
