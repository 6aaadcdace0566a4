#ifndef KITH_NETWORK_NETWORK_RANGE_H
#define KITH_NETWORK_NETWORK_RANGE_H
/*
 * How the private range is divided. Addresses are IPv4 addresses as numbers in host byte order.
 *
 * The first three quarters are blocks (/24), one per host. Address 1 of a block is the host, and 2 to 254 are its
 * containers. 255 sends and answers the probes of path_check.h. The last quarter holds the service addresses, which
 * exist only in nftables. Two of them are reserved for the DNS server and for the mesh.
 */
#include "core/wire/gen/network.h"

#define RANGE_DEFAULT  ((struct network_range){0x0a480000u, 14}) /* 10.72.0.0/14 */
#define RANGE_BITS_MIN 14u
#define RANGE_BITS_MAX 22u

#define BLOCK_SIZE_BITS 24u
#define BLOCK_FIRST     2u /* container addresses within a block */
#define BLOCK_LAST      254u

struct ipv4_text {
    char s[sizeof("255.255.255.255")];
};

struct ipv4_text ipv4_text(uint32_t address);
/* Four decimal numbers without leading zeros. */
bool ipv4_parse(uint32_t *ret, struct bytes text);

static inline bool ipv4_is_loopback(uint32_t address)
{
    return address >> 24 == 127;
}

static inline uint32_t ipv4_mask(uint32_t bits)
{
    return bits ? UINT32_MAX << (32 - bits) : 0;
}

/* Binary search in an ascending list. */
bool ipv4_is_listed(const uint32_t *list, uint32_t n, uint32_t address);
void ipv4_sort(uint32_t *list, uint32_t n);

/* The order of network_plan.ports. */
int host_port_compare(const struct host_port *a, const struct host_port *b);

/* ADDRESS/BITS. False if the prefix length is out of bounds, host bits are set, or it is not unicast. */
bool range_parse(struct network_range *ret, struct bytes text);

static inline bool range_equal(struct network_range a, struct network_range b)
{
    return a.base == b.base && a.bits == b.bits;
}

static inline bool range_has(struct network_range r, uint32_t address)
{
    return (address & ipv4_mask(r.bits)) == r.base;
}

static inline uint32_t
range_service_count(struct network_range r) /* the number of service addresses */
{
    return 1u << (30 - r.bits);
}

static inline uint32_t range_block_count(struct network_range r)
{
    return 3 * range_service_count(r) / 256;
}

static inline uint32_t range_service_address(struct network_range r, uint32_t index)
{
    return r.base + 3 * range_service_count(r) + index;
}

static inline uint32_t range_resolver(struct network_range r)
{
    return range_service_address(r, 53);
}

/* Containers reach the mesh at this address, with the number of a service as the port. */
static inline uint32_t range_mesh(struct network_range r)
{
    return range_service_address(r, 54);
}

/* Whether a service may have this index. Some programs reject addresses that end in 0 or 255. */
static inline bool range_is_service_index(struct network_range r, uint32_t index)
{
    return index < range_service_count(r) && index != 53 && index != 54 && index % 256 != 0 &&
           index % 256 != 255;
}

static inline uint32_t block_of(uint32_t address)
{
    return address & ipv4_mask(BLOCK_SIZE_BITS);
}

static inline uint32_t block_gateway(uint32_t address)
{
    return block_of(address) + 1;
}

static inline uint32_t block_probe_address(uint32_t address)
{
    return block_of(address) + 255;
}

static inline bool range_is_container(struct network_range r, uint32_t address)
{
    return range_has(r, address) && address < range_service_address(r, 0) &&
           address % 256 >= BLOCK_FIRST && address % 256 <= BLOCK_LAST;
}

#endif
