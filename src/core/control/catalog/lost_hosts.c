#include "core/control/catalog/lost_hosts.h"

#include "core/state/state.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

void lost_hosts_deinit(struct lost_hosts *l)
{
    struct port_probe *k, *next;

    TREE_FOREACH_SAFE(k, port_probe_tree, &l->probes, next)
    {
        TREE_REMOVE(port_probe_tree, &l->probes, k);
        mem_free(k);
    }
    mem_free(l->hosts);
    mem_free(l->returned);
    buf_deinit(&l->replaced);
    buf_deinit(&l->stranded);
}

/* ---- hosts ---- */

static size_t host_index(const struct lost_hosts *l, const struct ulid *id)
{
    size_t k = 0;

    while (k < l->hosts_n && !ulid_equal(&l->hosts[k].id, id))
        k++;
    return k;
}

const struct lost_host *lost_hosts_find(const struct lost_hosts *l, const struct ulid *host)
{
    size_t k = host_index(l, host);

    return k < l->hosts_n ? &l->hosts[k] : NULL;
}

static bool has_same_address(const struct member *a, const struct member *b)
{
    struct bytes uri = a && a->row ? member_uri_of_path(a, ADDR_ROLE_PROBE, 0) : (struct bytes){0};

    return uri.len && b && b->row && bytes_equal(uri, member_uri_of_path(b, ADDR_ROLE_PROBE, 0));
}

/* Marks the lost hosts whose address the live member `m` has. A replacement machine often reuses the old address. */
static void mark_address_reused(struct lost_hosts *l, const struct members *members,
                                const struct member *m)
{
    if (!m || m->state != MEMBER_STATE_ALIVE)
        return;
    for (size_t k = 0; k < l->hosts_n; k++) {
        struct lost_host *h = &l->hosts[k];

        if (!h->address_reused && !ulid_equal(&h->id, &m->id))
            h->address_reused = has_same_address(m, members_get(members, &h->id));
    }
}

static void mark_reused_addresses(struct lost_hosts *l, const struct members *members)
{
    for (const struct member *m = members_first(members); m; m = members_next(members, m))
        mark_address_reused(l, members, m);
}

static void add_host(struct lost_hosts *l, const struct ulid *id, kith_time lost_us)
{
    l->hosts = mem_grow(l->hosts, l->hosts_n + 1, sizeof(*l->hosts));
    l->hosts[l->hosts_n++] = (struct lost_host){.id = *id, .lost_us = lost_us};
}

/* Returns whether the member is dead and may return. Members that left or were forgotten do not count. */
static bool is_lost(const struct member *m)
{
    return m && m->state == MEMBER_STATE_DEAD && !m->forgotten;
}

void lost_hosts_on_member(struct lost_hosts *l, const struct members *members,
                          const struct ulid *node, kith_time now_us)
{
    size_t k = host_index(l, node);
    bool is_down = is_lost(members_get(members, node));

    if (is_down && k == l->hosts_n) {
        add_host(l, node, now_us);
        l->hosts[k].recently_lost = true;
        /* The replacement may have joined before this host was declared dead. */
        mark_reused_addresses(l, members);
    } else if (!is_down && k < l->hosts_n) {
        const struct member *m = members_get(members, node);

        l->hosts[k] = l->hosts[--l->hosts_n];
        if (m && m->state == MEMBER_STATE_ALIVE)
            l->last_return_us = now_us;
    }
    mark_address_reused(l, members, members_get(members, node));
}

void lost_hosts_on_return(struct lost_hosts *l, const struct ulid *node, kith_time now_us)
{
    l->returned = mem_grow(l->returned, l->returned_n + 1, sizeof(*l->returned));
    l->returned[l->returned_n++] =
        (struct returned_host){.id = *node, .until_us = now_us + LOST_RETURN_GRACE};
}

bool lost_hosts_pop_returned(struct lost_hosts *l, kith_time now_us, kith_time *at_us,
                             struct ulid *ret)
{
    for (size_t k = 0; k < l->returned_n; k++) {
        if (now_us >= l->returned[k].until_us) {
            *ret = l->returned[k].id;
            l->returned[k] = l->returned[--l->returned_n];
            return true;
        }
        *at_us = kith_time_min(*at_us, l->returned[k].until_us);
    }
    return false;
}

/* Returns when the host was declared dead, by the clock of the host that wrote that verdict. A time in the future is
 * treated as now. */
static kith_time time_of_loss(const struct turn *t, const struct ulid *node)
{
    const struct row *row = state_get(t->state, TABLE_ID_VERDICT, ulid_bytes(node));
    struct verdict_row verdict;
    struct arena mem = {0};
    struct wire_error err;
    kith_time ago_us = 0;

    if (row && !verdict_row_decode(&verdict, row->value, &mem, &err))
        ago_us = t->wall_us - verdict.at_ms * KITH_MS;
    arena_deinit(&mem);
    return ago_us > 0 ? t->now_us - ago_us : t->now_us;
}

void lost_hosts_start(struct lost_hosts *l, const struct members *members, const struct turn *t)
{
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (is_lost(m))
            add_host(l, &m->id, time_of_loss(t, &m->id));
    }
    if (l->hosts_n)
        mark_reused_addresses(l, members);
}

/* ---- ports ---- */

static struct port_probe *find_probe(struct lost_hosts *l, const struct ulid *node, uint16_t port)
{
    struct port_probe key = {.node = *node, .port = port};

    return TREE_FIND(port_probe_tree, &l->probes, &key);
}

static struct port_probe *add_probe(struct lost_hosts *l, const struct ulid *node, uint16_t port)
{
    struct port_probe *probe = mem_alloc(sizeof(*probe));

    probe->node = *node;
    probe->port = port;
    TREE_INSERT(port_probe_tree, &l->probes, probe);
    l->probes_n++;
    return probe;
}

bool lost_hosts_parse_uri(struct bytes uri, struct bytes *ret_addr, uint16_t *ret_port)
{
    const char *text = (const char *)uri.data, *end = text + uri.len;
    const char *addr = uri.len > 6 ? memchr(text, ':', uri.len) : NULL;
    const char *colon = NULL;
    uint64_t port = 0;

    if (!addr || end - addr < 4 || memcmp(addr, "://", 3) != 0 || memcmp(text, "ipc", 3) == 0)
        return false;
    addr += 3;
    for (const char *at = addr; at < end && *at != '/'; at++) {
        if (*at == ':')
            colon = at;
    }
    if (!colon || colon == addr)
        return false;
    struct bytes rest = bytes_of(colon + 1, (size_t)(end - colon - 1));

    if (!ascii_take_number(&rest, UINT16_MAX, &port) || port == 0)
        return false;
    bool brackets = *addr == '[' && colon[-1] == ']';

    *ret_addr = bytes_of(addr + brackets, (size_t)(colon - addr) - 2 * (size_t)brackets);
    *ret_port = (uint16_t)port;
    return true;
}

static void send_probe(struct lost_hosts *l, struct turn *t, struct port_probe *probe,
                       struct bytes addr, uint16_t port)
{
    probe->id = ++l->last_probe_id;
    probe->sent_us = t->now_us;
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_CHECK,
                            .check = {.number = probe->id,
                                      .kind = CHECK_KIND_TCP,
                                      .addr = addr,
                                      .port = port,
                                      .timeout_ms = LOST_CONNECT_TIMEOUT / KITH_MS},
                        });
}

enum port_reach lost_hosts_probe_port(struct lost_hosts *l, struct turn *t,
                                      const struct member *host, struct bytes addr, uint16_t port,
                                      kith_time *at_us)
{
    const struct lost_host *entry = lost_hosts_find(l, &host->id);
    struct port_probe *probe = find_probe(l, &host->id, port);
    uint16_t target_port = port;

    if (entry && entry->address_reused)
        return REACH_REFUSED;
    if (port == 0 && !lost_hosts_parse_uri(member_uri(host, ADDR_ROLE_BULK), &addr, &target_port))
        return REACH_NO_RESPONSE;
    if (!probe && l->probes_n == LOST_PROBES_MAX)
        return REACH_PENDING;
    if (!probe)
        probe = add_probe(l, &host->id, port);
    probe->queried_us = t->now_us;
    if (!probe->id && t->now_us >= probe->sent_us + 2 * LOST_PROBE_INTERVAL)
        probe->result = REACH_PENDING; /* the result was not queried for a while, and is stale */
    if (!probe->id &&
        (probe->result == REACH_PENDING || t->now_us >= probe->sent_us + LOST_PROBE_INTERVAL))
        send_probe(l, t, probe, addr, target_port);
    /* If the daemon was too busy to deliver a result, treat the probe as unanswered. */
    if (probe->id && t->now_us >= probe->sent_us + 2 * LOST_PROBE_INTERVAL) {
        probe->id = 0;
        probe->result = REACH_NO_RESPONSE;
    }
    *at_us = kith_time_min(*at_us, probe->sent_us +
                                       (probe->id ? 2 * LOST_PROBE_INTERVAL : LOST_PROBE_INTERVAL));
    return probe->result;
}

bool lost_hosts_is_port_open(const struct lost_hosts *l, const struct ulid *host, uint16_t port)
{
    struct port_probe key = {.node = *host, .port = port};
    const struct port_probe *probe =
        TREE_FIND(port_probe_tree, (struct port_probe_tree *)(uintptr_t)&l->probes, &key);
    const struct lost_host *entry = lost_hosts_find(l, host);

    return probe && probe->result == REACH_ACCEPTED && !(entry && entry->address_reused);
}

bool lost_hosts_on_probe_result(struct lost_hosts *l, const struct event_checked *e,
                                struct ulid *ret_changed)
{
    enum port_reach result = e->ok        ? REACH_ACCEPTED
                             : e->refused ? REACH_REFUSED
                                          : REACH_NO_RESPONSE;
    struct port_probe *k;

    *ret_changed = (struct ulid){0};
    if (!ulid_is_zero(&e->instance))
        return false;
    TREE_FOREACH (k, port_probe_tree, &l->probes) {
        if (k->id != e->number)
            continue;
        k->id = 0;
        if (k->result != result)
            *ret_changed = k->node;
        k->result = result;
        break;
    }
    return true;
}

void lost_hosts_expire_results(struct lost_hosts *l, kith_time now_us)
{
    struct port_probe *k, *next;

    TREE_FOREACH_SAFE(k, port_probe_tree, &l->probes, next)
    {
        if (now_us < k->queried_us + LOST_RESULT_TTL)
            continue;
        TREE_REMOVE(port_probe_tree, &l->probes, k);
        l->probes_n--;
        mem_free(k);
    }
}

bool lost_hosts_poll_changes(struct lost_hosts *l, struct turn *t, const struct members *members,
                             kith_time *at_us, struct ulid *ret)
{
    for (size_t k = 0; k < l->hosts_n; k++) {
        struct lost_host *h = &l->hosts[k];
        const struct member *m = members_get(members, &h->id);
        kith_time fresh_until_us = h->lost_us + LOST_RECENT_PERIOD;

        if (h->recently_lost && t->now_us >= fresh_until_us) {
            h->recently_lost = false;
            *ret = h->id;
            return true;
        }
        if (h->recently_lost)
            *at_us = kith_time_min(*at_us, fresh_until_us);
        if (h->address_reused && !h->reuse_reported) {
            h->reuse_reported = true;
            *ret = h->id;
            return true;
        }
        if (!m || !m->restarting)
            continue;
        enum port_reach result =
            lost_hosts_probe_port(l, t, m, (struct bytes){0}, /* port= */ 0, at_us);

        if (result == REACH_PENDING || (result == REACH_NO_RESPONSE) == h->unreachable)
            continue;
        h->unreachable = !h->unreachable;
        *ret = h->id;
        return true;
    }
    return false;
}

bool lost_hosts_is_unreachable(const struct lost_hosts *l, const struct ulid *host)
{
    const struct lost_host *h = lost_hosts_find(l, host);

    return h && h->unreachable;
}

bool lost_hosts_is_recent(const struct lost_hosts *l, const struct ulid *host)
{
    const struct lost_host *h = lost_hosts_find(l, host);

    return h && h->recently_lost;
}

bool lost_hosts_list_has(const struct buf *list, const struct ulid *instance)
{
    for (size_t at = 0; at < list->len; at += sizeof(instance->b)) {
        if (memcmp(list->data + at, instance->b, sizeof(instance->b)) == 0)
            return true;
    }
    return false;
}

/* ---- partition size ---- */

size_t lost_hosts_count_since(const struct lost_hosts *l, kith_time since_us)
{
    size_t count = 0;

    for (size_t k = 0; k < l->hosts_n; k++)
        count += l->hosts[k].lost_us > since_us;
    return count;
}

bool lost_hosts_are_at_most_half(struct lost_hosts *l, struct turn *t,
                                 const struct members *members, const struct ulid *host,
                                 kith_time *at_us)
{
    const struct lost_host *entry = lost_hosts_find(l, host);
    size_t alive = members_alive_count(members), unreachable = 0;

    if (entry && l->last_return_us > entry->lost_us &&
        t->now_us < l->last_return_us + LOST_HEAL_WINDOW) {
        *at_us = kith_time_min(*at_us, l->last_return_us + LOST_HEAL_WINDOW);
        return false;
    }
    for (size_t k = 0; k < l->hosts_n; k++) {
        const struct lost_host *h = &l->hosts[k];
        const struct member *m = members_get(members, &h->id);

        if (!m || !m->row || (entry && h->lost_us <= entry->lost_us - LOST_COUNT_WINDOW))
            continue;
        enum port_reach result =
            lost_hosts_probe_port(l, t, m, (struct bytes){0}, /* port= */ 0, at_us);

        unreachable += result == REACH_NO_RESPONSE || result == REACH_PENDING;
    }
    return alive >= unreachable;
}
