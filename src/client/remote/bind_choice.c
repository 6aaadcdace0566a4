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

static bool is_in_ranges(const char *ranges, const char *address)
{
    for (const char *range = ranges; range; range = next_range(range)) {
        if (range_contains(range, address))
            return true;
    }
    return !ranges;
}

static bool has_address_in(const struct bind_host *h, const char *range)
{
    for (uint32_t i = 0; i < h->addresses_n; i++) {
        if (range_contains(range, h->addresses[i]))
            return true;
    }
    return false;
}

bool bind_choice_host_has(const struct bind_host *h, const char *address)
{
    return has_address_in(h, address);
}

static bool is_public(const char *address)
{
    return ipaddr_scope(bytes_str(address)) == IPADDR_PUBLIC;
}

/* ---- candidates ---- */

enum drawback { /* each outweighs all before it */
                NOT_OF_SSH = 1,
                NO_NEIGHBOUR = 2,
                TRANSLATED = 4,
                IS_IPV6 = 8,
                IS_PUBLIC = 16,
                DUPLICATE = 32,
};

struct ranking {
    const struct bind_host *host, *hosts;
    const char *outer; /* of a NAT, or NULL */
    uint32_t hosts_n, n;
    struct {
        struct bind_candidate candidate;
        unsigned drawbacks;
    } best[BIND_CHOICE_MAX + 1]; /* the last one is dropped */
};

static unsigned find_drawbacks(const struct ranking *r, struct bind_candidate c, const char *subnet)
{
    bool has_neighbour = false, is_duplicate = false;

    for (const struct bind_host *o = r->hosts; o < r->hosts + r->hosts_n; o++) {
        if (o == r->host)
            continue;
        has_neighbour |= o->current.bind && !o->lost_address
                             ? range_contains(subnet, o->current.bind)
                             : has_address_in(o, subnet);
        is_duplicate |= has_address_in(o, c.advertise);
    }
    return (strcmp(c.bind, r->host->ssh_address) != 0 ? NOT_OF_SSH : 0u) |
           (has_neighbour ? 0u : NO_NEIGHBOUR) |
           (strcmp(c.bind, c.advertise) != 0 ? TRANSLATED : 0u) |
           (strchr(c.advertise, ':') ? IS_IPV6 : 0u) | (is_public(c.advertise) ? IS_PUBLIC : 0u) |
           (is_duplicate ? DUPLICATE : 0u);
}

static void add_candidate(struct ranking *r, struct bind_candidate c, const char *subnet)
{
    unsigned drawbacks = find_drawbacks(r, c, subnet);
    uint32_t at = r->n;

    for (; at > 0 && r->best[at - 1].drawbacks > drawbacks; at--)
        r->best[at] = r->best[at - 1];
    r->best[at].candidate = c;
    r->best[at].drawbacks = drawbacks;
    r->n += r->n < BIND_CHOICE_MAX;
}

static const char *find_outer_address(const struct bind_host *h)
{
    const char *address = h->advertise ? h->advertise : h->dialled;

    return address && !has_address_in(h, address) ? address : NULL;
}

/* Whether a NAT might forward to `own`. The ssh connection shows the mapping of the address that it used. */
static bool may_translate(const struct ranking *r, const char *own)
{
    const struct bind_host *h = r->host;
    size_t family = parse_subnet(own).size;
    bool is_known = !h->advertise && parse_subnet(h->ssh_address).size == family;

    return r->outer && parse_subnet(r->outer).size == family &&
           (!is_known || strcmp(own, h->ssh_address) == 0);
}

static bool may_advertise(const struct bind_host *h, const char *address, const char *ranges)
{
    return ranges ? is_in_ranges(ranges, address)
                  : !h->current.bind || is_public(h->current.advertise) || !is_public(address);
}

static void add_address(struct ranking *r, const char *subnet, const char *ranges,
                        struct arena *mem)
{
    const struct bind_host *h = r->host;
    const char *own = arena_str(mem, address_part(subnet));

    if (h->advertise) {
        if (is_in_ranges(ranges, own) &&
            (range_contains(h->advertise, own) || may_translate(r, own)))
            add_candidate(r, (struct bind_candidate){own, h->advertise}, own);
        return;
    }
    if (may_advertise(h, own, ranges))
        add_candidate(r, (struct bind_candidate){own, own}, subnet);
    if (may_translate(r, own) && may_advertise(h, h->dialled, ranges))
        add_candidate(r, (struct bind_candidate){own, h->dialled}, own);
}

static bool keeps_address(const struct bind_host *h, const char *ranges)
{
    return h->current.bind && !h->lost_address &&
           (is_in_ranges(ranges, h->current.bind) || is_in_ranges(ranges, h->current.advertise)) &&
           (!h->advertise || range_contains(h->advertise, h->current.advertise));
}

/* A host cannot see that the outer address of its NAT has changed. */
static bool may_have_new_outer_address(const struct ranking *r)
{
    struct bind_candidate now = r->host->current;

    return may_translate(r, now.bind) && strcmp(now.bind, now.advertise) != 0 &&
           strcmp(r->outer, now.advertise) != 0 &&
           may_advertise(r->host, r->outer, /* ranges= */ NULL);
}

uint32_t bind_choice_rank(struct bind_candidate ret[BIND_CHOICE_MAX], const struct bind_host *h,
                          const struct bind_host *hosts, uint32_t n, const char *ranges,
                          struct arena *mem)
{
    struct ranking r = {.host = h, .hosts = hosts, .outer = find_outer_address(h), .hosts_n = n};

    if (keeps_address(h, ranges)) {
        ret[0] = h->current;
        ret[1] = (struct bind_candidate){h->current.bind, r.outer};
        return may_have_new_outer_address(&r) ? 2 : 1;
    }
    for (uint32_t i = 0; i < h->addresses_n; i++)
        add_address(&r, h->addresses[i], ranges, mem);
    for (uint32_t i = 0; i < r.n; i++)
        ret[i] = r.best[i].candidate;
    return r.n;
}

/* ---- this machine ---- */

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
