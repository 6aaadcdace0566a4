#include "core/gossip/broadcast/missing.h"

/* Pull attempts per broadcast before it is left to repair. */
#define PULLS_MAX 6
/* Added to a pull's timeout to allow for one lost packet. It doubles with each attempt, because every pull
 * eventually delivers a copy. */
#define PULL_MARGIN (300 * KITH_MS)
/* How many times a round trip between overloaded hosts waits for a CPU. */
#define PULL_LAGS 3

struct missing_cast *missing_find(struct missing *m, const struct cast_id *id)
{
    for (uint32_t i = 0; i < m->count; i++) {
        if (m->items[i].id.seq == id->seq && ulid_equal(&m->items[i].id.origin, &id->origin))
            return &m->items[i];
    }
    return NULL;
}

void missing_drop(struct missing *m, struct missing_cast *item)
{
    *item = m->items[--m->count];
}

bool missing_add(struct missing *m, const struct cast_id *id, int slot, kith_time now_us,
                 kith_time due_us)
{
    struct missing_cast *item = missing_find(m, id);
    if (!item) {
        if (m->count == MISSING_MAX) {
            return false;
        }
        item = &m->items[m->count++];
        *item = (struct missing_cast){.id = *id, .since_us = now_us, .due_us = KITH_NEVER};
    }
    item->announced |= 1u << slot;
    item->due_us = kith_time_min(item->due_us, due_us);
    m->due_us = kith_time_min(m->due_us, item->due_us);
    return true;
}

/* Tracks the largest recent lag. It expires after twice its value, unless a similar lag is seen. */
void missing_record_lag(struct missing *m, kith_time lag_us, kith_time now_us)
{
    lag_us = kith_time_min(lag_us, MISSING_LAG_MAX);
    if (now_us >= m->lag_until_us || lag_us > m->lag_us)
        m->lag_us = lag_us;
    if (2 * lag_us >= m->lag_us)
        m->lag_until_us = now_us + 2 * m->lag_us;
}

static void defer_pull_for_lag(const struct missing *m, const struct core *core,
                               struct missing_cast *item)
{
    kith_time until_us = kith_time_min(item->since_us + 2 * m->lag_us, m->lag_until_us);
    kith_time cpu_until_us = item->since_us + PULL_LAGS * core->lag_us;

    if (cpu_until_us > until_us)
        until_us = cpu_until_us;
    if (item->pulls == 0 && until_us > item->due_us)
        item->due_us = until_us;
}

static void defer_pull_for_budget(struct missing *m, struct missing_cast *item, kith_time now_us)
{
    static const struct token_rate rate = {MISSING_SURGE_PULLS, MISSING_SURGE_BURST};

    if (item->due_us <= now_us &&
        !token_bucket_take(&m->surge_pulls, rate, now_us, 1, /* reserve_permille= */ 0))
        /* Align, so that deferred pulls share a wake-up. */
        item->due_us = now_us - now_us % KITH_SEC + KITH_SEC;
}

/* The nearest neighbour that announced the broadcast and has not been tried yet, or -1. Starts over when all have
 * been tried. */
static int choose_source(const struct neighbours *links, struct missing_cast *item)
{
    int best = -1;
    if ((item->announced & ~item->requested) == 0)
        item->requested = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if ((item->announced & ~item->requested & 1u << i) && neighbours_is_used(links, i) &&
            (best < 0 || neighbours_rtt_us(links, i) < neighbours_rtt_us(links, best)))
            best = i;
    }
    return best;
}

static void send_grafts(struct core *core, const struct neighbours *links, struct turn *t, int slot,
                        const struct cast_id *ids, uint32_t n)
{
    struct graft graft = {.ids = ids, .ids_n = n};
    struct buf payload = {0};
    graft_encode(&payload, &graft);
    neighbours_send(links, t, slot, WIRE_GRAFT, buf_bytes(&payload));
    buf_deinit(&payload);
    core->counts.grafts_sent += n;
}

void missing_pull(struct missing *m, struct core *core, const struct neighbours *links,
                  struct turn *t)
{
    struct cast_id ids[NEIGHBOURS_MAX][GRAFT_IDS_MAX_ITEMS];
    uint32_t n[NEIGHBOURS_MAX] = {0};
    m->due_us = KITH_NEVER;
    for (uint32_t i = 0; i < m->count;) {
        struct missing_cast *item = &m->items[i];
        defer_pull_for_lag(m, core, item);
        if (core_is_surging(core, t->now_us))
            defer_pull_for_budget(m, item, t->now_us);
        int slot = item->due_us <= t->now_us ? choose_source(links, item) : -1;
        if (t->now_us - item->since_us > MISSING_AGE_MAX ||
            (item->due_us <= t->now_us && (slot < 0 || item->pulls == PULLS_MAX))) {
            core->counts.payloads_missed++;
            missing_drop(m, item);
            continue;
        }
        if (slot >= 0) {
            if (n[slot] < GRAFT_IDS_MAX_ITEMS)
                ids[slot][n[slot]++] = item->id;
            item->requested |= 1u << slot;
            item->due_us = t->now_us + neighbours_rtt_us(links, slot) * 3 / 2 +
                           (PULL_MARGIN << item->pulls) + PULL_LAGS * core->lag_us;
            item->pulls++;
        }
        m->due_us = kith_time_min(m->due_us, item->due_us);
        i++;
    }
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (n[i] > 0)
            send_grafts(core, links, t, i, ids[i], n[i]);
    }
}

void missing_on_link_down(struct missing *m, int slot)
{
    uint32_t others = ~(1u << slot);

    for (uint32_t i = 0; i < m->count; i++) {
        m->items[i].announced &= others;
        m->items[i].requested &= others;
    }
}
