#include "core/control/federation/gateways.h"

#include "core/state/hash.h"
#include "core/wire/text.h"
#include "lib/base/ascii.h"
#include "lib/base/ipaddr.h"

#include <string.h>

#define TCP_SCHEME "tcp://"

static bool has_gateway_tag(const struct member *m)
{
    for (uint32_t i = 0; m->row && i < m->row->tags_n; i++) {
        if (bytes_equal_str(m->row->tags[i].key, "gateway") &&
            bytes_equal_str(m->row->tags[i].value, "yes"))
            return true;
    }
    return false;
}

/* Dead members count, so that an outage of the tagged gateways does not turn all members into gateways. */
static bool has_tagged_member(const struct members *members)
{
    const struct member *m = members_first(members);

    while (m && !(m->state != MEMBER_STATE_LEFT && !m->forgotten && has_gateway_tag(m)))
        m = members_next(members, m);
    return m != NULL;
}

bool gateways_is_candidate(const struct members *members, const struct ulid *node)
{
    const struct member *m = members_get(members, node);

    return m && m->state == MEMBER_STATE_ALIVE &&
           (has_gateway_tag(m) || !has_tagged_member(members));
}

static uint32_t feature_level(const struct member *m)
{
    return m->row ? m->row->feature_level : 0;
}

uint32_t gateways_rank(const struct members *members, struct bytes bridge, const struct ulid *node)
{
    uint64_t own_hash = hash64_pair(bridge, ulid_bytes(node));
    bool tagged = has_tagged_member(members);
    uint32_t rank = 0;

    if (!gateways_is_candidate(members, node))
        return GATEWAYS_PER_BRIDGE;
    uint32_t own_level = feature_level(members_get(members, node));

    for (const struct member *m = members_first(members); m && rank < GATEWAYS_PER_BRIDGE;
         m = members_next(members, m)) {
        if (m->state == MEMBER_STATE_ALIVE && (!tagged || has_gateway_tag(m)))
            rank += feature_level(m) == own_level
                        ? hash64_pair(bridge, ulid_bytes(&m->id)) > own_hash
                        : feature_level(m) > own_level;
    }
    return rank;
}

/* Returns the number after the last colon, or 0. */
static uint32_t parse_uri_port(struct bytes uri, size_t *ret_host_len)
{
    uint64_t port;
    size_t i = uri.len;

    while (i > 0 && ascii_is_digit(uri.data[i - 1]))
        i--;
    if (i == 0 || uri.data[i - 1] != ':' || uri.len - i > 5)
        return 0;
    *ret_host_len = i - 1;
    return ascii_read_number(bytes_of(uri.data + i, uri.len - i), UINT16_MAX, &port)
               ? (uint32_t)port
               : 0;
}

uint32_t gateways_list_own(const struct members *members, const struct bytes **ret,
                           struct arena *mem)
{
    struct bytes *list = arena_array(mem, GATEWAYS_ADVERTISED_MAX, sizeof(*list));
    uint32_t n = 0;

    *ret = list;
    for (const struct member *m = members_first(members); m && n < GATEWAYS_ADVERTISED_MAX;
         m = members_next(members, m)) {
        struct bytes uri = member_uri_of_path(m, ADDR_ROLE_PROBE, 0);
        size_t host_len = 0;
        uint32_t port = parse_uri_port(uri, &host_len);

        if (port && bytes_starts(uri, bytes_str(TCP_SCHEME)) &&
            gateways_is_candidate(members, &m->id))
            list[n++] =
                bytes_str(arena_printf(mem, "%.*s:%u", (int)host_len, (const char *)uri.data,
                                       port + GATEWAYS_PORT_OFFSET));
    }
    return n;
}

static bool is_valid_host(struct bytes host)
{
    for (size_t i = 0; i < host.len; i++) {
        uint8_t c = host.data[i];

        if (c <= ' ' || c >= 0x7f || c == '/' || c == '@' || c == '*' || c == ';')
            return false;
    }
    return host.len > 0;
}

struct bytes gateways_parse_uri(struct bytes text, struct arena *mem)
{
    bool bracket = text.len && text.data[text.len - 1] == ']';
    size_t host_len = text.len;

    if (bytes_starts(text, bytes_str(TCP_SCHEME)))
        text = bytes_of(text.data + strlen(TCP_SCHEME), text.len - strlen(TCP_SCHEME));
    host_len = text.len;
    uint32_t port = bracket ? 0 : parse_uri_port(text, &host_len);
    struct bytes name = bytes_of(text.data, host_len);
    bool colon = memchr(name.data, ':', name.len) != NULL;

    if (!is_valid_host(name) || (colon && name.data[0] != '['))
        return (struct bytes){0};
    return bytes_str(
        arena_printf(mem, TCP_SCHEME BYTES_FMT ":%u", BYTES_ARG(name), port ? port : PORT_BRIDGE));
}

struct bytes gateways_relay_address(struct bytes uri, struct arena *mem)
{
    size_t host_len = 0;
    uint32_t port = parse_uri_port(uri, &host_len);

    if (!port || !bytes_starts(uri, bytes_str(TCP_SCHEME)))
        return (struct bytes){0};
    return bytes_str(arena_printf(mem, "%.*s:%u", (int)(host_len - strlen(TCP_SCHEME)),
                                  (const char *)uri.data + strlen(TCP_SCHEME), port + 1));
}

bool gateways_is_private(struct bytes uri)
{
    struct bytes host = bytes_of(uri.data + strlen(TCP_SCHEME), uri.len - strlen(TCP_SCHEME));

    while (host.len && host.data[--host.len] != ':')
        ;
    if (host.len >= 2 && host.data[0] == '[')
        host = bytes_of(host.data + 1, host.len - 2);
    enum ipaddr_scope scope = ipaddr_scope(host);

    return scope == IPADDR_PRIVATE || scope == IPADDR_LINK_LOCAL || ipaddr_is_localhost(host);
}
