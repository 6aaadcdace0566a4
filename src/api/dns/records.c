#include "api/dns/records.h"

#include "core/wire/effect.h"
#include "daemon/store/lookup_format.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define HEX_MAX      (2 * sizeof(struct in6_addr) + 1)
#define PRIORITY     1
#define PRIORITY_FAR 64 /* for endpoints whose distance has not been measured */
#define NEAR_SHIFT   8  /* Distances below 256 us share one priority. Each doubling adds one. */

bool records_build_name(struct records_name *ret, const struct domain *domain, const char *text,
                        size_t len, const char *parent)
{
    size_t parent_len = parent ? strlen(parent) : 0;

    if (len == 0 || len + parent_len + 2 + domain->len > DNS_NAME_MAX)
        return false;
    size_t at = name_put_labels(ret->bytes, text, len);

    if (at == 0)
        return false;
    if (parent) {
        ret->bytes[at++] = (uint8_t)parent_len;
        memcpy(ret->bytes + at, parent, parent_len);
        at += parent_len;
    }
    memcpy(ret->bytes + at, domain->name, domain->len);
    ret->len = at + domain->len;
    return true;
}

struct bytes records_name_bytes(const struct records_name *n)
{
    return bytes_of(n->bytes, n->len);
}

int records_read_address(const char *text, uint8_t ret[sizeof(struct in6_addr)])
{
    if (inet_pton(AF_INET, text, ret) == 1)
        return AF_INET;
    return inet_pton(AF_INET6, text, ret) == 1 ? AF_INET6 : AF_UNSPEC;
}

/* Builds HEX.addr.DOMAIN, which resolves without any lookup. */
static bool build_address_name(struct records_name *ret, const struct domain *domain, int family,
                               const uint8_t *addr)
{
    char hex[HEX_MAX];
    size_t n = family == AF_INET6 ? sizeof(struct in6_addr) : sizeof(struct in_addr);

    for (size_t i = 0; i < n; i++)
        snprintf(hex + 2 * i, 3, "%02x", addr[i]);
    return records_build_name(ret, domain, hex, 2 * n, "addr");
}

bool records_parse_name(struct records_name *ret, const char *text)
{
    ret->len = name_from_text(ret->bytes, text);
    return ret->len > 0;
}

static uint16_t priority_of(bool near, uint32_t distance_us)
{
    uint16_t priority = PRIORITY;

    if (!near)
        return PRIORITY;
    if (distance_us == LOOKUP_FAR)
        return PRIORITY_FAR;
    for (uint32_t far = distance_us >> NEAR_SHIFT; far; far >>= 1)
        priority++;
    return priority;
}

void records_add_srv(struct answers_draft *draft, const struct domain *domain, bool near,
                     const struct records_target *t)
{
    struct records_name target;
    uint16_t weight = (uint16_t)(t->weight < UINT16_MAX ? t->weight : UINT16_MAX);
    bool good = t->family == AF_UNSPEC ? records_parse_name(&target, t->addr)
                                       : build_address_name(&target, domain, t->family, t->literal);

    if (good && t->port)
        answers_add_srv(draft, priority_of(near, t->distance_us), weight, t->port,
                        records_name_bytes(&target), t->family, t->literal);
}
