#include "core/control/catalog/lost.h"

#include "core/state/state.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

void lost_deinit(struct lost *l)
{
    struct knock *k, *next;

    TREE_FOREACH_SAFE(k, knock_tree, &l->knocks, next)
    {
        TREE_REMOVE(knock_tree, &l->knocks, k);
        mem_free(k);
    }
    mem_free(l->hosts);
    mem_free(l->backs);
}

/* ---- hosts ---- */

static size_t place_of(const struct lost *l, const struct ulid *id)
{
    size_t k = 0;

    while (k < l->hosts_n && !ulid_equal(&l->hosts[k].id, id))
        k++;
    return k;
}

const struct lost_host *lost_find(const struct lost *l, const struct ulid *host)
{
    size_t k = place_of(l, host);

    return k < l->hosts_n ? &l->hosts[k] : NULL;
}

static bool same_address(const struct member *a, const struct member *b)
{
    struct bytes uri = a && a->row ? member_uri_of_way(a, ADDR_ROLE_PROBE, 0) : (struct bytes){0};

    return uri.len && b && b->row && bytes_equal(uri, member_uri_of_way(b, ADDR_ROLE_PROBE, 0));
}

/* Marks the lost hosts whose address the live member `m` has. A replacement machine often reuses the old address. */
static void look_at_successor(struct lost *l, const struct members *members, const struct member *m)
{
    if (!m || m->state != MEMBER_STATE_ALIVE)
        return;
    for (size_t k = 0; k < l->hosts_n; k++) {
        struct lost_host *h = &l->hosts[k];

        if (!h->replaced && !ulid_equal(&h->id, &m->id))
            h->replaced = same_address(m, members_get(members, &h->id));
    }
}

static void look_at_all(struct lost *l, const struct members *members)
{
    for (const struct member *m = members_first(members); m; m = members_next(members, m))
        look_at_successor(l, members, m);
}

static void add_host(struct lost *l, const struct ulid *id, kith_time lost_us)
{
    l->hosts = mem_grow(l->hosts, l->hosts_n + 1, sizeof(*l->hosts));
    l->hosts[l->hosts_n++] = (struct lost_host){.id = *id, .lost_us = lost_us};
}

/* Returns whether the member is dead and may return. Members that left or were forgotten do not count. */
static bool is_missed(const struct member *m)
{
    return m && m->state == MEMBER_STATE_DEAD && !m->forgotten;
}

void lost_member(struct lost *l, const struct members *members, const struct ulid *node,
                 kith_time now_us)
{
    size_t k = place_of(l, node);
    bool missed = is_missed(members_get(members, node));

    if (missed && k == l->hosts_n) {
        add_host(l, node, now_us);
        l->hosts[k].fresh = true;
        /* The replacement may have joined before this host was declared dead. */
        look_at_all(l, members);
    } else if (!missed && k < l->hosts_n) {
        const struct member *m = members_get(members, node);

        l->hosts[k] = l->hosts[--l->hosts_n];
        if (m && m->state == MEMBER_STATE_ALIVE)
            l->found_us = now_us;
    }
    look_at_successor(l, members, members_get(members, node));
}

void lost_returned(struct lost *l, const struct ulid *node, kith_time now_us)
{
    l->backs = mem_grow(l->backs, l->backs_n + 1, sizeof(*l->backs));
    l->backs[l->backs_n++] = (struct lost_back){.id = *node, .until_us = now_us + LOST_BACK};
}

bool lost_settled(struct lost *l, kith_time now_us, kith_time *at_us, struct ulid *ret)
{
    for (size_t k = 0; k < l->backs_n; k++) {
        if (now_us >= l->backs[k].until_us) {
            *ret = l->backs[k].id;
            l->backs[k] = l->backs[--l->backs_n];
            return true;
        }
        *at_us = kith_time_min(*at_us, l->backs[k].until_us);
    }
    return false;
}

/* Uses the clock of the host that wrote the verdict. A time in the future is treated as now. */
static kith_time lost_when(const struct turn *t, const struct ulid *node)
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

void lost_start(struct lost *l, const struct members *members, const struct turn *t)
{
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (is_missed(m))
            add_host(l, &m->id, lost_when(t, &m->id));
    }
    if (l->hosts_n)
        look_at_all(l, members);
}

/* ---- ports ---- */

static struct knock *find_knock(struct lost *l, const struct ulid *node, uint16_t port)
{
    struct knock key = {.node = *node, .port = port};

    return TREE_FIND(knock_tree, &l->knocks, &key);
}

static struct knock *add_knock(struct lost *l, const struct ulid *node, uint16_t port)
{
    struct knock *k = mem_alloc(sizeof(*k));

    k->node = *node;
    k->port = port;
    TREE_INSERT(knock_tree, &l->knocks, k);
    l->knocks_n++;
    return k;
}

/* Parses the host and port of a URI such as tcp://10.0.0.1:5488 or ws://[::1]:80/x. Returns false if it has none. */
static bool uri_port(struct bytes uri, struct bytes *ret_addr, uint16_t *ret_port)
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

static void knock(struct lost *l, struct turn *t, struct knock *k, struct bytes addr, uint16_t port)
{
    k->number = ++l->last;
    k->asked_us = t->now_us;
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_CHECK,
                            .check = {.number = k->number,
                                      .kind = CHECK_KIND_TCP,
                                      .addr = addr,
                                      .port = port,
                                      .timeout_ms = LOST_TIMEOUT / KITH_MS},
                        });
}

enum answer lost_ask(struct lost *l, struct turn *t, const struct member *host, struct bytes addr,
                     uint16_t port, kith_time *at_us)
{
    const struct lost_host *one = lost_find(l, &host->id);
    struct knock *k = find_knock(l, &host->id, port);
    uint16_t at_port = port;

    if (one && one->replaced)
        return ANSWER_REFUSES;
    if (port == 0 && !uri_port(member_uri(host, ADDR_ROLE_BULK), &addr, &at_port))
        return ANSWER_SILENCE;
    if (!k && l->knocks_n == LOST_KNOCKS)
        return ANSWER_AWAITED;
    if (!k)
        k = add_knock(l, &host->id, port);
    k->wanted_us = t->now_us;
    if (!k->number && t->now_us >= k->asked_us + 2 * LOST_AGAIN)
        k->answer = ANSWER_AWAITED; /* the result was not queried for a while, and is stale */
    if (!k->number && (k->answer == ANSWER_AWAITED || t->now_us >= k->asked_us + LOST_AGAIN))
        knock(l, t, k, addr, at_port);
    /* If the daemon was too busy to deliver a result, treat the probe as unanswered. */
    if (k->number && t->now_us >= k->asked_us + 2 * LOST_AGAIN) {
        k->number = 0;
        k->answer = ANSWER_SILENCE;
    }
    *at_us = kith_time_min(*at_us, k->asked_us + (k->number ? 2 * LOST_AGAIN : LOST_AGAIN));
    return k->answer;
}

bool lost_accepts(const struct lost *l, const struct ulid *host, uint16_t port)
{
    struct knock key = {.node = *host, .port = port};
    const struct knock *k = TREE_FIND(knock_tree, (struct knock_tree *)(uintptr_t)&l->knocks, &key);
    const struct lost_host *one = lost_find(l, host);

    return k && k->answer == ANSWER_ACCEPTS && !(one && one->replaced);
}

bool lost_checked(struct lost *l, const struct event_checked *e, struct ulid *ret_news)
{
    enum answer answer = e->ok ? ANSWER_ACCEPTS : e->refused ? ANSWER_REFUSES : ANSWER_SILENCE;
    struct knock *k;

    *ret_news = (struct ulid){0};
    if (!ulid_is_zero(&e->instance))
        return false;
    TREE_FOREACH (k, knock_tree, &l->knocks) {
        if (k->number != e->number)
            continue;
        k->number = 0;
        if (k->answer != answer)
            *ret_news = k->node;
        k->answer = answer;
        break;
    }
    return true;
}

void lost_time(struct lost *l, kith_time now_us)
{
    struct knock *k, *next;

    TREE_FOREACH_SAFE(k, knock_tree, &l->knocks, next)
    {
        if (now_us < k->wanted_us + LOST_FORGET)
            continue;
        TREE_REMOVE(knock_tree, &l->knocks, k);
        l->knocks_n--;
        mem_free(k);
    }
}

bool lost_watch(struct lost *l, struct turn *t, const struct members *members, kith_time *at_us,
                struct ulid *ret)
{
    for (size_t k = 0; k < l->hosts_n; k++) {
        struct lost_host *h = &l->hosts[k];
        const struct member *m = members_get(members, &h->id);
        kith_time fresh_until_us = h->lost_us + LOST_FRESH;

        if (h->fresh && t->now_us >= fresh_until_us) {
            h->fresh = false;
            *ret = h->id;
            return true;
        }
        if (h->fresh)
            *at_us = kith_time_min(*at_us, fresh_until_us);
        if (h->replaced && !h->told) {
            h->told = true;
            *ret = h->id;
            return true;
        }
        if (!m || !m->restarting)
            continue;
        enum answer answer = lost_ask(l, t, m, (struct bytes){0}, /* port= */ 0, at_us);

        if (answer == ANSWER_AWAITED || (answer == ANSWER_SILENCE) == h->silent)
            continue;
        h->silent = !h->silent;
        *ret = h->id;
        return true;
    }
    return false;
}

bool lost_is_silent(const struct lost *l, const struct ulid *host)
{
    const struct lost_host *h = lost_find(l, host);

    return h && h->silent;
}

bool lost_is_fresh(const struct lost *l, const struct ulid *host)
{
    const struct lost_host *h = lost_find(l, host);

    return h && h->fresh;
}

/* ---- partition size ---- */

size_t lost_since(const struct lost *l, kith_time since_us)
{
    size_t count = 0;

    for (size_t k = 0; k < l->hosts_n; k++)
        count += l->hosts[k].lost_us > since_us;
    return count;
}

bool lost_is_half(struct lost *l, struct turn *t, const struct members *members,
                  const struct ulid *host, kith_time *at_us)
{
    const struct lost_host *one = lost_find(l, host);
    size_t alive = members_alive(members), silent = 0;

    if (one && l->found_us > one->lost_us && t->now_us < l->found_us + LOST_REUNION) {
        *at_us = kith_time_min(*at_us, l->found_us + LOST_REUNION);
        return false;
    }
    for (size_t k = 0; k < l->hosts_n; k++) {
        const struct lost_host *h = &l->hosts[k];
        const struct member *m = members_get(members, &h->id);

        if (!m || !m->row || (one && h->lost_us <= one->lost_us - LOST_WINDOW))
            continue;
        enum answer answer = lost_ask(l, t, m, (struct bytes){0}, /* port= */ 0, at_us);

        silent += answer == ANSWER_SILENCE || answer == ANSWER_AWAITED;
    }
    return alive >= silent;
}
