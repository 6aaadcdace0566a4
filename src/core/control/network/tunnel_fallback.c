#include "core/control/network/tunnel_fallback.h"

#include "core/control/catalog/lost_hosts.h"
#include "core/control/catalog/service_status.h"
#include "core/network/network_range.h"
#include "core/network/ruleset.h"
#include "lib/base/mem.h"

/* Check results are matched to their module by number. */
#define CHECK_NUMBER_BASE (UINT64_C(1) << 59)

void tunnel_fallback_deinit(struct tunnel_fallback *f)
{
    mem_free(f->items);
    *f = (struct tunnel_fallback){0};
}

static struct fallback_host *find_host(const struct tunnel_fallback *f, const struct ulid *node)
{
    for (uint32_t k = 0; k < f->count; k++) {
        if (ulid_equal(&f->items[k].node, node))
            return &f->items[k];
    }
    return NULL;
}

static struct fallback_host *ensure_host(struct tunnel_fallback *f, const struct ulid *node)
{
    struct fallback_host *h = find_host(f, node);

    if (h)
        return h;
    MEM_RESERVE_ONE(f->items, f->count, f->capacity);
    f->items[f->count] = (struct fallback_host){.node = *node, .state = FALLBACK_CANDIDATE};
    return &f->items[f->count++];
}

void tunnel_fallback_restore(struct tunnel_fallback *f, const struct ulid *node)
{
    ensure_host(f, node)->state = FALLBACK_TUNNELED;
}

void tunnel_fallback_on_sign_of_life(struct tunnel_fallback *f, const struct ulid *node,
                                     kith_time now_us)
{
    struct fallback_host *h = ensure_host(f, node);

    if (h->state == FALLBACK_DIRECT)
        h->state = FALLBACK_CANDIDATE;
    h->seen_us = now_us;
}

void tunnel_fallback_on_hint(struct tunnel_fallback *f, const struct ulid *node)
{
    (void)ensure_host(f, node);
}

/* Finds the port of a host's daemon. Returns 0 if connections to that host cannot be redirected. */
static uint16_t find_daemon_port(const struct context *c, const struct member *m)
{
    struct bytes host;
    uint32_t address;
    uint16_t port;

    if (!m || !m->row || m->forgotten || m->state == MEMBER_STATE_LEFT ||
        m->row->feature_level < FEATURE_PATH_CHECKS || !c->host.interfaces_n ||
        !lost_hosts_parse_uri(member_uri(m, ADDR_ROLE_BULK), &host, &port))
        return 0;
    bool is_own = hostaddr_has(&c->host, host) || bytes_equal_str(host, c->host.advertised);

    return !is_own && bytes_equal(host, m->row->host) && ipv4_parse(&address, host) ? port : 0;
}

static void start_check(struct tunnel_fallback *f, struct fallback_host *h, struct turn *t,
                        const struct member *m, uint16_t port)
{
    h->check_number = CHECK_NUMBER_BASE + ++f->checks;
    h->next_us = t->now_us + FALLBACK_RECHECK;
    h->decisive = h->failures && (h->seen_us > h->failing_since_us ||
                                  t->now_us - h->failing_since_us >= FALLBACK_ALIVE_PROOF);
    effects_add(t->out, &(struct effect){.kind = EFFECT_CHECK,
                                         .check = {.number = h->check_number,
                                                   .kind = CHECK_KIND_TCP,
                                                   .addr = m->row->host,
                                                   .port = port,
                                                   .timeout_ms = FALLBACK_TIMEOUT / KITH_MS,
                                                   .mark = RULESET_DIRECT}});
}

/* Returns whether the host was tunneled. */
static bool use_direct_path(struct fallback_host *h)
{
    bool was_tunneled = h->state == FALLBACK_TUNNELED;

    *h = (struct fallback_host){.node = h->node, .state = FALLBACK_DIRECT, .next_us = h->next_us};
    return was_tunneled;
}

bool tunnel_fallback_tick(struct tunnel_fallback *f, const struct context *c, struct turn *t)
{
    bool changed = false;

    for (uint32_t k = 0, started = 0; k < f->count && started < FALLBACK_CHECKS_PER_TICK; k++) {
        struct fallback_host *h = &f->items[f->cursor++ % f->count];

        if (h->state == FALLBACK_DIRECT || t->now_us < h->next_us)
            continue;
        const struct member *m = members_get(c->catalog.members, &h->node);
        uint16_t port = find_daemon_port(c, m);

        if (!port) {
            changed = use_direct_path(h) || changed;
        } else if (m->state == MEMBER_STATE_ALIVE || t->now_us - h->seen_us < FALLBACK_RECHECK) {
            start_check(f, h, t, m, port);
            started++;
        } else {
            h->failures = 0;
        }
    }
    return changed;
}

bool tunnel_fallback_on_check_result(struct tunnel_fallback *f, const struct context *c,
                                     struct turn *t, const struct event_checked *e, bool *changed)
{
    struct fallback_host *h = NULL;

    for (uint32_t k = 0; k < f->count && e->number > CHECK_NUMBER_BASE; k++) {
        if (f->items[k].check_number == e->number)
            h = &f->items[k];
    }
    if (!h)
        return false;
    struct bytes name = node_name(&c->catalog, &h->node);

    h->check_number = 0;
    if (!e->ok && !h->failures++)
        h->failing_since_us = t->now_us;
    if (e->ok && h->state == FALLBACK_TUNNELED) {
        *changed = true;
        *h = (struct fallback_host){.node = h->node,
                                    .state = FALLBACK_CANDIDATE,
                                    .next_us = h->next_us,
                                    .probation_until_us = t->now_us + FALLBACK_PROBATION};
        effect_log(t->out, LOG_INFO_, BYTES_FMT " accepts direct connections again",
                   BYTES_ARG(name));
    } else if (e->ok) {
        h->failures = 0;
        if (t->now_us >= h->probation_until_us)
            (void)use_direct_path(h);
    } else if (h->state == FALLBACK_CANDIDATE && h->decisive && h->failures >= FALLBACK_FAILURES) {
        *changed = true;
        h->state = FALLBACK_TUNNELED;
        effect_log(t->out, LOG_INFO_,
                   BYTES_FMT " accepts no direct connection, so connections to it use the tunnel",
                   BYTES_ARG(name));
    } else if (h->state == FALLBACK_CANDIDATE) {
        h->next_us = t->now_us;
    }
    return true;
}

bool tunnel_fallback_is_used(const struct tunnel_fallback *f, const struct ulid *node)
{
    const struct fallback_host *h = find_host(f, node);

    return h && h->state == FALLBACK_TUNNELED;
}

const struct ulid *tunnel_fallback_list(const struct tunnel_fallback *f, struct arena *mem,
                                        uint32_t *ret_n)
{
    struct ulid *nodes = arena_array(mem, f->count, sizeof(*nodes));

    *ret_n = 0;
    for (uint32_t k = 0; k < f->count && *ret_n < NETWORK_ROW_TUNNELED_MAX_ITEMS; k++) {
        if (f->items[k].state == FALLBACK_TUNNELED)
            nodes[(*ret_n)++] = f->items[k].node;
    }
    return nodes;
}
