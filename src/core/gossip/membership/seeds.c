#include "core/gossip/membership/seeds.h"

#include "lib/base/default_ports.h"
#include "lib/base/ipaddr.h"
#include "lib/base/mem.h"

#include <string.h>

#define URI_MAX 200 /* bytes */

void seeds_start(struct seeds *s, const struct event_start *start)
{
    s->self = start->node;
    for (uint32_t i = 0; i < start->addrs_n; i++) {
        if (start->addrs[i].role != ADDR_ROLE_PROBE)
            continue;
        buf_append(&s->own_uris, start->addrs[i].uri.data, start->addrs[i].uri.len);
        buf_byte(&s->own_uris, 0);
    }
}

void seeds_deinit(struct seeds *s)
{
    for (uint32_t i = 0; i < s->n; i++)
        mem_free(s->list[i].uri);
    buf_deinit(&s->own_uris);
}

/* Removes the first string from a list of NUL-terminated strings. */
static bool pop_string(struct bytes *list, struct bytes *ret)
{
    const uint8_t *end = list->len > 0 ? memchr(list->data, 0, list->len) : NULL;
    if (!end)
        return false;
    *ret = bytes_of(list->data, (size_t)(end - list->data));
    *list = bytes_of(end + 1, list->len - ret->len - 1);
    return true;
}

static bool is_own_uri(const struct seeds *s, struct bytes uri)
{
    struct bytes all = buf_bytes(&s->own_uris), entry;
    while (pop_string(&all, &entry)) {
        if (bytes_equal(entry, uri))
            return true;
    }
    return false;
}

/* The "HOST:" part of tcp://HOST:PORT or ws://HOST:PORT; empty for other URIs. */
static struct bytes host_of(struct bytes uri)
{
    size_t from = bytes_starts(uri, bytes_str("tcp://"))  ? 6
                  : bytes_starts(uri, bytes_str("ws://")) ? 5
                                                          : uri.len;
    size_t to = uri.len;
    while (to > from && uri.data[to - 1] != ':')
        to--;
    return bytes_of(uri.data + from, to - from);
}

static bool is_other_transport(struct bytes a, struct bytes b)
{
    return host_of(a).len && bytes_equal(host_of(a), host_of(b)) && a.data[0] != b.data[0];
}

struct ulid seeds_alias_responder(const struct seeds *s, const struct seed *seed)
{
    struct bytes all = buf_bytes(&s->own_uris), own;
    while (pop_string(&all, &own)) {
        if (is_other_transport(bytes_str(seed->uri), own))
            return s->self;
    }
    for (uint32_t i = 0; i < s->n; i++) {
        if (is_other_transport(bytes_str(seed->uri), bytes_str(s->list[i].uri)))
            return s->list[i].responder;
    }
    return (struct ulid){0};
}

struct seed *seeds_find(struct seeds *s, struct bytes uri)
{
    for (uint32_t i = 0; i < s->n; i++) {
        if (bytes_equal(bytes_str(s->list[i].uri), uri))
            return &s->list[i];
    }
    return NULL;
}

int seeds_add(struct seeds *s, kith_time now_us, struct bytes uri)
{
    if (is_own_uri(s, uri))
        return 0;
    struct seed *seed = seeds_find(s, uri);
    if (!seed && s->n == SEEDS_MAX)
        return SEEDS_FULL;
    if (!seed) {
        seed = &s->list[s->n++];
        seed->uri = bytes_to_str(uri);
    }
    seed->backoff_us = SEEDS_BACKOFF_MIN;
    seed->next_check_us = now_us;
    seed->had_member = false;
    return 0;
}

static bool has_scheme(struct bytes text, const char *prefix)
{
    size_t len = strlen(prefix);
    return text.len > len && memcmp(text.data, prefix, len) == 0;
}

int seeds_add_address(struct seeds *s, kith_time now_us, struct bytes addr)
{
    static const char scheme[] = "tcp://";
    if (has_scheme(addr, scheme))
        addr = bytes_of(addr.data + sizeof(scheme) - 1, addr.len - (sizeof(scheme) - 1));
    if (addr.len == 0 || addr.len > URI_MAX)
        return SEEDS_BAD_ADDRESS;
    if (has_scheme(addr, "ws://") || has_scheme(addr, "ipc:///"))
        return seeds_add(s, now_us, addr);
    size_t colons = 0;
    for (size_t i = 0; i < addr.len; i++) {
        if (addr.data[i] <= ' ' || addr.data[i] == '/' || addr.data[i] >= 0x7f)
            return SEEDS_BAD_ADDRESS;
        colons += addr.data[i] == ':';
    }
    bool v6 = addr.data[0] == '[';
    bool port = v6 ? addr.data[addr.len - 1] != ']' : colons == 1;
    bool bare_v6 = !v6 && colons > 1;
    if (bare_v6 ? ipaddr_scope(addr) <= IPADDR_UNSPECIFIED
                : addr.data[addr.len - 1] == ':' || addr.data[0] == ':')
        return SEEDS_BAD_ADDRESS;
    struct buf uri = {0};
    buf_printf(&uri, bare_v6 ? "%s[" BYTES_FMT "]%s" : "%s" BYTES_FMT "%s", scheme, BYTES_ARG(addr),
               port ? "" : ":" PORT_TEXT(PORT_BASE));
    int r = seeds_add(s, now_us, buf_bytes(&uri));
    buf_deinit(&uri);
    return r;
}

void seeds_add_stored(struct seeds *s, kith_time now_us, struct bytes list)
{
    struct bytes entry;
    while (pop_string(&list, &entry))
        (void)seeds_add_address(s, now_us, entry);
}

void seeds_stagger(struct seeds *s, kith_time now_us, struct rng *rng)
{
    if (s->n == 0)
        return;
    uint32_t first = (uint32_t)rng_below(rng, s->n);
    for (uint32_t i = 0; i < s->n; i++)
        s->list[(first + i) % s->n].next_check_us = now_us + i * SEEDS_STAGGER;
}

static bool has_probe_uri(const struct member *m, struct bytes uri)
{
    for (uint32_t i = 0; i < m->row->addrs_n; i++) {
        if (m->row->addrs[i].role == ADDR_ROLE_PROBE && bytes_equal(m->row->addrs[i].uri, uri))
            return true;
    }
    return false;
}

void seeds_record_response(struct seed *seed, kith_time now_us, const struct ulid *who)
{
    seed->member = seed->responder = *who;
    seed->name_expires_us = now_us + SEEDS_NAME_TTL;
    seed->had_member = true;
}

static bool is_live_member(const struct member *m)
{
    return m && m->row && m->state == MEMBER_STATE_ALIVE;
}

static bool is_live_peer_at(const struct seeds *s, const struct member *m, struct bytes uri)
{
    return is_live_member(m) && !ulid_equal(&m->id, &s->self) && has_probe_uri(m, uri);
}

/* While this peer is alone, a name that led back to it is retried: it may resolve to another host next time. */
static bool is_name_still_valid(const struct seeds *s, const struct seed *seed,
                                const struct members *members, kith_time now_us)
{
    return now_us < seed->name_expires_us && is_live_member(members_get(members, &seed->member)) &&
           (!ulid_equal(&seed->member, &s->self) || members_alive_count(members) > 1);
}

bool seeds_may_retry(const struct seed *seed, const struct members *members, struct rng *rng)
{
    size_t alive = members_alive_count(members);

    return !seed->had_member || alive <= SEEDS_RETRYING_PEERS ||
           rng_below(rng, alive) < SEEDS_RETRYING_PEERS;
}

/* The member found by the previous check is tried first, because it rarely changes. */
bool seeds_needs_hello(const struct seeds *s, struct seed *seed, const struct members *members,
                       kith_time now_us)
{
    struct bytes uri = bytes_str(seed->uri);
    if (is_live_peer_at(s, members_get(members, &seed->member), uri)) {
        seed->name_expires_us = 0;
        seed->had_member = true;
        return false;
    }
    if (is_name_still_valid(s, seed, members, now_us))
        return false;
    const struct member *m = members_first(members);
    for (; m; m = members_next(members, m)) {
        seed->had_member = seed->had_member || (m->row && has_probe_uri(m, uri));
        if (is_live_peer_at(s, m, uri))
            break;
    }
    seed->member = m ? m->id : (struct ulid){{0}};
    return m == NULL;
}

void seeds_reschedule(struct seed *seed, kith_time now_us, bool needs_hello, bool has_joined,
                      struct rng *rng)
{
    kith_time every_us = has_joined && seed->backoff_us < KITH_SEC ? KITH_SEC : seed->backoff_us;
    seed->backoff_us =
        needs_hello ? kith_time_min(2 * seed->backoff_us, SEEDS_BACKOFF_MAX) : SEEDS_BACKOFF_MIN;
    if (!needs_hello)
        every_us = SEEDS_BACKOFF_MAX;
    /* Jitter of 25 % either way, so that hosts that started together do not retry together. */
    seed->next_check_us =
        now_us + every_us * 3 / 4 + (kith_time)rng_below(rng, (uint64_t)every_us / 2);
}

bool seeds_list_unreachable(const struct seeds *s, struct buf *ret_names)
{
    for (uint32_t i = 0; i < s->n; i++) {
        if (ulid_is_zero(&s->list[i].member))
            buf_printf(ret_names, "%s%s", ret_names->len > 0 ? ", " : "", s->list[i].uri);
    }
    return ret_names->len > 0;
}

bool seeds_all_lead_to(const struct seeds *s, const struct ulid *who)
{
    uint32_t i = 0;
    while (i < s->n && ulid_equal(&s->list[i].member, who))
        i++;
    return i == s->n;
}

kith_time seeds_deadline(const struct seeds *s)
{
    kith_time at_us = KITH_NEVER;
    for (uint32_t i = 0; i < s->n; i++) {
        const struct seed *seed = &s->list[i];
        at_us = kith_time_min(at_us, seed->next_check_us +
                                         (ulid_is_zero(&seed->member) ? 0 : SEEDS_SLACK));
    }
    return at_us;
}
