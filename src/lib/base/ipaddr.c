#include "lib/base/ipaddr.h"

#include "lib/base/ascii.h"

#include <arpa/inet.h>
#include <string.h>

#define V6_BYTES 16
#define V4_AT    12 /* offset in an IPv4-mapped address */

static const uint8_t mapped[V4_AT] = {[10] = 0xff, [11] = 0xff};

/* Returns the address size in bits (32 or 128), or 0 if the text is invalid. An IPv4 address is stored in its mapped
 * form. */
static unsigned parse_address(uint8_t ret[V6_BYTES], struct bytes text)
{
    char copy[INET6_ADDRSTRLEN] = {0};

    if (!text.len || text.len >= sizeof(copy) || memchr(text.data, '\0', text.len))
        return 0;
    memcpy(copy, text.data, text.len);
    memcpy(ret, mapped, V4_AT);
    if (inet_pton(AF_INET, copy, ret + V4_AT) == 1)
        return 32;
    return inet_pton(AF_INET6, copy, ret) == 1 ? 128 : 0;
}

static enum ipaddr_scope scope_v4(const uint8_t *b)
{
    if (!(b[0] | b[1] | b[2] | b[3]))
        return IPADDR_UNSPECIFIED;
    if (b[0] == 127)
        return IPADDR_LOOPBACK;
    if (b[0] == 169 && b[1] == 254)
        return IPADDR_LINK_LOCAL;
    if (b[0] == 10 || (b[0] == 172 && b[1] >> 4 == 1) || (b[0] == 192 && b[1] == 168) ||
        (b[0] == 100 && b[1] >> 6 == 1))
        return IPADDR_PRIVATE;
    return IPADDR_PUBLIC;
}

enum ipaddr_scope ipaddr_scope(struct bytes text)
{
    static const uint8_t zeros[V6_BYTES - 1];
    uint8_t b[V6_BYTES];

    if (!parse_address(b, text))
        return IPADDR_INVALID;
    if (memcmp(b, mapped, V4_AT) == 0)
        return scope_v4(b + V4_AT);
    if (memcmp(b, zeros, sizeof(zeros)) == 0 && b[V6_BYTES - 1] <= 1)
        return b[V6_BYTES - 1] ? IPADDR_LOOPBACK : IPADDR_UNSPECIFIED;
    if (b[0] == 0xfe && b[1] >> 6 == 2)
        return IPADDR_LINK_LOCAL;
    return b[0] >> 1 == 0xfc >> 1 ? IPADDR_PRIVATE : IPADDR_PUBLIC;
}

bool ipaddr_is_v6(struct bytes address)
{
    return address.len && memchr(address.data, ':', address.len);
}

struct bytes ipaddr_normalize(struct bytes text, struct arena *mem)
{
    char *ret = arena_alloc(mem, INET6_ADDRSTRLEN);
    uint8_t b[V6_BYTES];

    if (!parse_address(b, text))
        return (struct bytes){0};
    bool is_v4 = memcmp(b, mapped, V4_AT) == 0;

    (void)inet_ntop(is_v4 ? AF_INET : AF_INET6, is_v4 ? b + V4_AT : b, ret, INET6_ADDRSTRLEN);
    return bytes_str(ret);
}

static uint8_t to_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

bool ipaddr_is_localhost(struct bytes host)
{
    struct bytes name = bytes_str("localhost");
    bool same = host.len == name.len;

    for (size_t i = 0; same && i < name.len; i++)
        same = to_lower(host.data[i]) == name.data[i];
    return same || ipaddr_scope(host) == IPADDR_LOOPBACK;
}

/* The "ends in a number" check of the WHATWG URL standard. */
bool ipaddr_is_ambiguous(struct bytes host)
{
    size_t end = host.len - (host.len && host.data[host.len - 1] == '.'), from = end;

    while (from && host.data[from - 1] != '.')
        from--;
    bool hex = end - from >= 2 && host.data[from] == '0' && to_lower(host.data[from + 1]) == 'x';

    for (size_t i = hex ? from + 2 : from; i < end; i++) {
        uint8_t c = to_lower(host.data[i]);

        if (!ascii_is_digit(c) && !(hex && c >= 'a' && c <= 'f'))
            return false;
    }
    return from < end && ipaddr_scope(host) == IPADDR_INVALID;
}

bool ipaddr_is_range(struct bytes text)
{
    const uint8_t *slash = text.len ? memchr(text.data, '/', text.len) : NULL;
    size_t len = slash ? (size_t)(slash - text.data) : text.len;
    uint8_t address[V6_BYTES];
    unsigned max_bits = parse_address(address, bytes_of(text.data, len));
    uint64_t bits;

    return max_bits &&
           (!slash || ascii_read_number(bytes_of(slash + 1, text.len - len - 1), max_bits, &bits));
}

bool ipaddr_range_contains(struct bytes range, struct bytes address)
{
    if (!ipaddr_is_range(range))
        return false;
    const uint8_t *slash = memchr(range.data, '/', range.len);
    size_t len = slash ? (size_t)(slash - range.data) : range.len;
    uint8_t base[V6_BYTES] = {0}, other[V6_BYTES] = {0};
    unsigned max_bits = parse_address(base, bytes_of(range.data, len));
    uint64_t bits = max_bits;

    if (parse_address(other, address) != max_bits ||
        (slash && !ascii_read_number(bytes_of(slash + 1, range.len - len - 1), max_bits, &bits)))
        return false;
    for (unsigned i = 0; i < V6_BYTES * 8 - max_bits + bits; i++) {
        if ((base[i / 8] ^ other[i / 8]) & (0x80 >> i % 8))
            return false;
    }
    return true;
}

bool ipaddr_is_plain_range(struct bytes text)
{
    if (!ipaddr_is_range(text))
        return false;
    const uint8_t *slash = memchr(text.data, '/', text.len);
    size_t len = slash ? (size_t)(slash - text.data) : text.len;
    struct bytes prefix = slash ? bytes_of(slash + 1, text.len - len - 1) : (struct bytes){0};
    uint8_t address[V6_BYTES] = {0};
    unsigned max_bits = parse_address(address, bytes_of(text.data, len));
    uint64_t bits = max_bits;

    if (slash && !ascii_read_number(prefix, max_bits, &bits))
        return false;
    for (unsigned i = 0; i < max_bits - bits; i++) {
        if (address[V6_BYTES - 1 - i / 8] >> i % 8 & 1)
            return false;
    }
    if (prefix.len > 1 && prefix.data[0] == '0')
        return false;
    return max_bits == 32 || (!memchr(text.data, '.', len) && memcmp(address, mapped, V4_AT) != 0);
}
