#include "core/control/federation/gateways.h"

#include "core/state/hash.h"
#include "core/wire/text.h"
#include "lib/base/ascii.h"
#include "lib/base/ipaddr.h"

#include <string.h>

#define TCP "tcp://"

static bool has_tag(const struct member *m)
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

    while (m && !(m->state != MEMBER_STATE_LEFT && !m->forgotten && has_tag(m)))
        m = members_next(members, m);
    return m != NULL;
}

bool gateways_is_candidate(const struct members *members, const struct ulid *node)
{
    const struct member *m = members_get(members, node);

    return m && m->state == MEMBER_STATE_ALIVE && (has_tag(m) || !has_tagged_member(members));
}

static uint32_t feature_level(const struct member *m)
{
    return m->row ? m->row->feature : 0;
}

uint32_t gateways_rank(const struct members *members, struct bytes bridge, const struct ulid *node)
{
    uint64_t own = hash64_pair(bridge, ulid_bytes(node));
    bool tagged = has_tagged_member(members);
    uint32_t before = 0;

    if (!gateways_is_candidate(members, node))
        return GATEWAYS_CARRIERS;
    uint32_t own_level = feature_level(members_get(members, node));

    for (const struct member *m = members_first(members); m && before < GATEWAYS_CARRIERS;
         m = members_next(members, m)) {
        if (m->state == MEMBER_STATE_ALIVE && (!tagged || has_tag(m)))
            before += feature_level(m) == own_level ? hash64_pair(bridge, ulid_bytes(&m->id)) > own
                                                    : feature_level(m) > own_level;
    }
    return before;
}

/* Returns the number after the last colon, or 0. */
static uint32_t port_of(struct bytes uri, size_t *ret_host_len)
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
        size_t host = 0;
        uint32_t port = port_of(uri, &host);

        if (port && bytes_starts(uri, bytes_str(TCP)) && gateways_is_candidate(members, &m->id))
            list[n++] = bytes_str(arena_printf(mem, "%.*s:%u", (int)host, (const char *)uri.data,
                                               port + GATEWAYS_PORT_OFFSET));
    }
    return n;
}

static bool is_host(struct bytes host)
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
    size_t host = text.len;

    if (bytes_starts(text, bytes_str(TCP)))
        text = bytes_of(text.data + strlen(TCP), text.len - strlen(TCP));
    host = text.len;
    uint32_t port = bracket ? 0 : port_of(text, &host);
    struct bytes name = bytes_of(text.data, host);
    bool colon = memchr(name.data, ':', name.len) != NULL;

    if (!is_host(name) || (colon && name.data[0] != '['))
        return (struct bytes){0};
    return bytes_str(
        arena_printf(mem, TCP BYTES_FMT ":%u", BYTES_ARG(name), port ? port : PORT_BRIDGE));
}

struct bytes gateways_relay_address(struct bytes uri, struct arena *mem)
{
    size_t host = 0;
    uint32_t port = port_of(uri, &host);

    if (!port || !bytes_starts(uri, bytes_str(TCP)))
        return (struct bytes){0};
    return bytes_str(arena_printf(mem, "%.*s:%u", (int)(host - strlen(TCP)),
                                  (const char *)uri.data + strlen(TCP), port + 1));
}

bool gateways_is_private(struct bytes uri)
{
    struct bytes host = bytes_of(uri.data + strlen(TCP), uri.len - strlen(TCP));

    while (host.len && host.data[--host.len] != ':')
        ;
    if (host.len >= 2 && host.data[0] == '[')
        host = bytes_of(host.data + 1, host.len - 2);
    enum ipaddr_scope scope = ipaddr_scope(host);

    return scope == IPADDR_PRIVATE || scope == IPADDR_LINK_LOCAL || ipaddr_is_localhost(host);
}
