#include "api/dns/dns_nodes.h"

#include "daemon/store/lookup_read.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COST_FACTOR 10 /* rebuilding takes at most a tenth of the time */

struct address_entry {
    int family;
    struct in6_addr addr;
    const struct lookup_member *member;
};

struct dns_nodes {
    struct arena mem;
    struct lookup_member *items; /* sorted by name, ignoring case */
    size_t n;
    struct address_entry *addrs; /* sorted by address */
    size_t addrs_n;
    uint32_t alive, not_alive;
    uint64_t generation, index; /* version of the lookup file at the last rebuild */
    kith_time next_rebuild_us;
    bool built;
    bool dotted; /* some name has a dot */
};

struct dns_nodes *dns_nodes_new(void)
{
    return mem_alloc(sizeof(struct dns_nodes));
}

void dns_nodes_free(struct dns_nodes *nodes)
{
    if (!nodes)
        return;
    arena_deinit(&nodes->mem);
    mem_free(nodes->items);
    mem_free(nodes->addrs);
    mem_free(nodes);
}

/* ---- comparators ---- */

static int compare_names(struct bytes a, struct bytes b)
{
    for (size_t i = 0; i < a.len && i < b.len; i++) {
        int order = tolower(a.data[i]) - tolower(b.data[i]);

        if (order)
            return order;
    }
    return a.len < b.len ? -1 : a.len > b.len;
}

static int compare_members(const void *a, const void *b)
{
    const struct lookup_member *x = a, *y = b;
    int order = compare_names(x->name, y->name);

    return order ? order : ulid_compare(&x->id, &y->id);
}

static int compare_addresses(int family, const struct in6_addr *addr, const struct address_entry *b)
{
    return family != b->family ? family - b->family : memcmp(addr, &b->addr, sizeof(*addr));
}

static int compare_entries(const void *a, const void *b)
{
    const struct address_entry *x = a, *y = b;
    int order = compare_addresses(x->family, &x->addr, y);

    return order ? order : ulid_compare(&x->member->id, &y->member->id);
}

/* ---- rebuilding ---- */

static void index_address(struct dns_nodes *nodes, const struct lookup_member *member)
{
    struct address_entry *entry = &nodes->addrs[nodes->addrs_n];
    char host[LOOKUP_ADDR_MAX + 1];

    *entry = (struct address_entry){.member = member};
    snprintf(host, sizeof(host), BYTES_FMT, BYTES_ARG(member->host));
    if (inet_pton(AF_INET, host, &entry->addr) == 1)
        entry->family = AF_INET;
    else if (inet_pton(AF_INET6, host, &entry->addr) == 1)
        entry->family = AF_INET6;
    else
        return;
    nodes->addrs_n++;
}

static bool is_dead(const struct lookup_member *member)
{
    return member->state == MEMBER_STATE_DEAD && !member->restarting;
}

static void rebuild_index(struct dns_nodes *nodes, const struct lookup_map *map)
{
    struct lookup_member member;
    uint64_t at = 0;
    size_t cap = 0;

    arena_deinit(&nodes->mem);
    nodes->n = nodes->addrs_n = 0;
    nodes->alive = nodes->not_alive = 0;
    nodes->dotted = false;
    while (lookup_read_next_member(map, &at, &nodes->mem, &member) == 0) {
        if (member.state == MEMBER_STATE_LEFT)
            continue;
        *(is_dead(&member) ? &nodes->not_alive : &nodes->alive) += 1;
        nodes->dotted =
            nodes->dotted || (member.name.len && memchr(member.name.data, '.', member.name.len));
        MEM_RESERVE_ONE(nodes->items, nodes->n, cap);
        nodes->items[nodes->n++] = member;
    }
    if (nodes->n == 0)
        return;
    qsort(nodes->items, nodes->n, sizeof(*nodes->items), compare_members);
    nodes->addrs = mem_grow(nodes->addrs, nodes->n, sizeof(*nodes->addrs));
    for (size_t i = 0; i < nodes->n; i++)
        index_address(nodes, &nodes->items[i]);
    qsort(nodes->addrs, nodes->addrs_n, sizeof(*nodes->addrs), compare_entries);
}

void dns_nodes_refresh(struct dns_nodes *nodes, const struct lookup_map *map, kith_time now_us)
{
    uint64_t index = lookup_get(&map->words[LOOKUP_AT_INDEX]);

    if (nodes->built && (now_us < nodes->next_rebuild_us ||
                         (nodes->generation == map->generation && nodes->index == index)))
        return;
    kith_time begun_us = clock_now_us();

    rebuild_index(nodes, map);
    nodes->built = true;
    nodes->generation = map->generation;
    nodes->index = index; /* read before the rebuild, so a concurrent change causes another */
    kith_time pause_us = COST_FACTOR * (clock_now_us() - begun_us);

    nodes->next_rebuild_us = now_us + (pause_us > NODES_FRESH_US ? pause_us : NODES_FRESH_US);
}

/* ---- lookups ---- */

static size_t prefer_alive(const struct lookup_member **list, size_t n)
{
    size_t living = 0;

    for (size_t i = 0; i < n; i++) {
        if (!is_dead(list[i]))
            list[living++] = list[i];
    }
    return living ? living : n;
}

bool dns_nodes_has_suffix(const struct dns_nodes *nodes, struct bytes name)
{
    for (size_t i = 0; i < nodes->n && nodes->dotted; i++) {
        struct bytes other = nodes->items[i].name;
        size_t before = other.len > name.len ? other.len - name.len : 0;

        if (before > 1 && other.data[before - 1] == '.' &&
            compare_names(bytes_of(other.data + before, name.len), name) == 0)
            return true;
    }
    return false;
}

static bool has_same_prefix(const struct in6_addr *a, const struct in6_addr *b, unsigned bits)
{
    unsigned rest = bits % 8;

    return memcmp(a, b, bits / 8) == 0 &&
           (!rest || (a->s6_addr[bits / 8] ^ b->s6_addr[bits / 8]) >> (8 - rest) == 0);
}

/* Returns the position of the first address that is not less than `addr`. */
static size_t address_lower_bound(const struct dns_nodes *nodes, int family,
                                  const struct in6_addr *addr)
{
    size_t low = 0, high = nodes->addrs_n;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (compare_addresses(family, addr, &nodes->addrs[middle]) > 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool dns_nodes_has_network(const struct dns_nodes *nodes, int family, const struct in6_addr *addr,
                           unsigned bits)
{
    size_t at = address_lower_bound(nodes, family, addr);

    return at < nodes->addrs_n && nodes->addrs[at].family == family &&
           has_same_prefix(&nodes->addrs[at].addr, addr, bits);
}

size_t dns_nodes_find_by_name(const struct dns_nodes *nodes, struct bytes name,
                              const struct lookup_member **ret, size_t max)
{
    size_t low = 0, high = nodes->n, n = 0;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (compare_names(nodes->items[middle].name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < nodes->n && n < max && compare_names(nodes->items[low].name, name) == 0; low++)
        ret[n++] = &nodes->items[low];
    return prefer_alive(ret, n);
}

size_t dns_nodes_find_by_addr(const struct dns_nodes *nodes, int family,
                              const struct in6_addr *addr, const struct lookup_member **ret,
                              size_t max)
{
    size_t low = address_lower_bound(nodes, family, addr), n = 0;

    for (; low < nodes->addrs_n && n < max &&
           compare_addresses(family, addr, &nodes->addrs[low]) == 0;
         low++)
        ret[n++] = nodes->addrs[low].member;
    return prefer_alive(ret, n);
}

bool dns_nodes_is_partitioned(const struct dns_nodes *nodes)
{
    return nodes->not_alive > 0 && nodes->not_alive >= nodes->alive;
}
