#include "core/network/network_range.h"

#include "lib/base/ascii.h"

#include <stdlib.h>
#include <string.h>

struct ipv4_text ipv4_text(uint32_t address)
{
    struct ipv4_text ret = {{0}};
    size_t at = 0;

    for (int shift = 24; shift >= 0; shift -= 8) {
        uint32_t part = address >> shift & 255;

        if (part >= 100)
            ret.s[at++] = (char)('0' + part / 100);
        if (part >= 10)
            ret.s[at++] = (char)('0' + part / 10 % 10);
        ret.s[at++] = (char)('0' + part % 10);
        ret.s[at++] = shift ? '.' : '\0';
    }
    return ret;
}

/* Reads a decimal number up to 255 at *at, and moves past it. */
static bool read_part(struct bytes text, size_t *at, uint32_t *ret)
{
    size_t from = *at;

    *ret = 0;
    while (*at < text.len && *at - from < 3 && ascii_is_digit(text.data[*at]))
        *ret = *ret * 10 + (uint32_t)(text.data[(*at)++] - '0');
    return *at > from && *ret <= 255 && (*at - from == 1 || text.data[from] != '0');
}

bool ipv4_parse(uint32_t *ret, struct bytes text)
{
    uint32_t address = 0, part;
    size_t at = 0;

    for (int i = 0; i < 4; i++) {
        if (i > 0 && (at == text.len || text.data[at++] != '.'))
            return false;
        if (!read_part(text, &at, &part))
            return false;
        address = address << 8 | part;
    }
    if (at == text.len)
        *ret = address;
    return at == text.len;
}

bool ipv4_is_listed(const uint32_t *list, uint32_t n, uint32_t address)
{
    uint32_t from = 0, to = n;

    while (from < to) {
        uint32_t middle = from + (to - from) / 2;

        if (list[middle] < address)
            from = middle + 1;
        else
            to = middle;
    }
    return from < n && list[from] == address;
}

static int compare_addresses(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

void ipv4_sort(uint32_t *list, uint32_t n)
{
    if (n > 1)
        qsort(list, n, sizeof(*list), compare_addresses);
}

int host_port_compare(const struct host_port *a, const struct host_port *b)
{
    if (a->protocol != b->protocol)
        return a->protocol < b->protocol ? -1 : 1;
    if (a->port != b->port)
        return a->port < b->port ? -1 : 1;
    return compare_addresses(&a->address, &b->address);
}

bool range_parse(struct network_range *ret, struct bytes text)
{
    const uint8_t *slash = text.len ? memchr(text.data, '/', text.len) : NULL;
    size_t at = slash ? (size_t)(slash - text.data) + 1 : 0;
    uint32_t base, bits;

    if (!slash || !ipv4_parse(&base, bytes_of(text.data, at - 1)) || !read_part(text, &at, &bits) ||
        at != text.len || bits < RANGE_BITS_MIN || bits > RANGE_BITS_MAX)
        return false;
    if ((base & ~ipv4_mask(bits)) || base >> 24 == 0 || ipv4_is_loopback(base) || base >> 24 >= 224)
        return false;
    *ret = (struct network_range){base, (uint8_t)bits};
    return true;
}
