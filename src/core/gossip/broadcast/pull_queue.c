#include "core/gossip/broadcast/pull_queue.h"

#include "lib/base/mem.h"

#include <string.h>

/* Pull attempts per broadcast before it is left to repair. */
#define PULLS_MAX 6
/* Added to a pull's timeout to allow for one lost packet. It doubles with each attempt, because every pull
 * eventually delivers a copy. */
#define PULL_MARGIN (300 * KITH_MS)
/* How many times a round trip between overloaded hosts waits for a CPU. */
#define CPU_WAITS_PER_RTT 3

void pull_queue_clear(struct pull_queue *queue)
{
    mem_free(queue->items);
    queue->items = NULL;
    queue->count = queue->capacity = 0;
    queue->due_us = KITH_NEVER;
}

struct pending_pull *pull_queue_find(struct pull_queue *queue, const struct broadcast_id *id)
{
    for (uint32_t i = 0; i < queue->count; i++) {
        if (queue->items[i].id.seq == id->seq &&
            ulid_equal(&queue->items[i].id.origin, &id->origin))
            return &queue->items[i];
    }
    return NULL;
}

/* Keeps the order, so that the budget of a surge goes to the broadcasts that the neighbours will evict first. */
void pull_queue_drop(struct pull_queue *queue, struct pending_pull *item)
{
    queue->count--;
    memmove(item, item + 1, (size_t)(queue->items + queue->count - item) * sizeof(*item));
}

bool pull_queue_add(struct pull_queue *queue, const struct broadcast_id *id, int slot,
                    kith_time now_us, kith_time due_us)
{
    struct pending_pull *item = pull_queue_find(queue, id);
    if (!item) {
        if (queue->count == PULL_QUEUE_MAX) {
            return false;
        }
        MEM_RESERVE_ONE(queue->items, queue->count, queue->capacity);
        item = &queue->items[queue->count++];
        *item = (struct pending_pull){.id = *id, .since_us = now_us, .due_us = KITH_NEVER};
    }
    item->announced_mask |= 1u << slot;
    item->due_us = kith_time_min(item->due_us, due_us);
    queue->due_us = kith_time_min(queue->due_us, item->due_us);
    return true;
}

/* Tracks the largest recent lag. It expires after twice its value, unless a similar lag is seen. */
void pull_queue_record_lag(struct pull_queue *queue, kith_time lag_us, kith_time now_us)
{
    lag_us = kith_time_min(lag_us, PULL_QUEUE_LAG_MAX);
    if (now_us >= queue->lag_until_us || lag_us > queue->lag_us)
        queue->lag_us = lag_us;
    if (2 * lag_us >= queue->lag_us)
        queue->lag_until_us = now_us + 2 * queue->lag_us;
}

static void defer_pull_for_lag(const struct pull_queue *queue, const struct gossip_ctx *core,
                               struct pending_pull *item)
{
    kith_time until_us = kith_time_min(item->since_us + 2 * queue->lag_us, queue->lag_until_us);
    kith_time cpu_until_us = item->since_us + CPU_WAITS_PER_RTT * core->cpu_lag_us;

    if (cpu_until_us > until_us)
        until_us = cpu_until_us;
    if (item->attempts == 0 && until_us > item->due_us)
        item->due_us = until_us;
}

static void defer_pull_for_budget(struct pull_queue *queue, struct pending_pull *item,
                                  kith_time now_us)
{
    static const struct token_rate rate = {PULL_QUEUE_SURGE_PULLS, PULL_QUEUE_SURGE_BURST};

    if (item->due_us > now_us)
        return;
    if (!token_bucket_take(&queue->surge_pulls, rate, now_us, 1, /* reserve_permille= */ 0))
        /* Align, so that deferred pulls share a wake-up. */
        item->due_us = now_us - now_us % KITH_SEC + KITH_SEC;
}

/* The nearest neighbour that announced the broadcast and has not been tried yet, or -1. Starts over when all have
 * been tried. */
static int choose_source(const struct neighbours *links, struct pending_pull *item)
{
    int best = -1;
    if ((item->announced_mask & ~item->requested_mask) == 0)
        item->requested_mask = 0;
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if ((item->announced_mask & ~item->requested_mask & 1u << i) &&
            neighbours_is_used(links, i) &&
            (best < 0 || neighbours_rtt_us(links, i) < neighbours_rtt_us(links, best)))
            best = i;
    }
    return best;
}

static void send_pull_request(struct gossip_ctx *core, const struct neighbours *links,
                              struct turn *t, int slot, const struct broadcast_id *ids, uint32_t n)
{
    struct graft graft = {.ids = ids, .ids_n = n};
    struct buf payload = {0};
    graft_encode(&payload, &graft);
    neighbours_send(links, t, slot, WIRE_GRAFT, buf_bytes(&payload));
    buf_deinit(&payload);
    core->counts.grafts_sent += n;
}

void pull_queue_send_due(struct pull_queue *queue, struct gossip_ctx *core,
                         const struct neighbours *links, struct turn *t)
{
    struct broadcast_id ids[NEIGHBOURS_MAX][GRAFT_IDS_MAX_ITEMS];
    uint32_t n[NEIGHBOURS_MAX] = {0};
    queue->due_us = KITH_NEVER;
    for (uint32_t i = 0; i < queue->count;) {
        struct pending_pull *item = &queue->items[i];
        defer_pull_for_lag(queue, core, item);
        if (core->cpu_lag_us > 0 && gossip_ctx_is_surging(core, t->now_us))
            defer_pull_for_budget(queue, item, t->now_us);
        int slot = item->due_us <= t->now_us ? choose_source(links, item) : -1;
        if (t->now_us - item->since_us > PULL_QUEUE_AGE_MAX ||
            (item->due_us <= t->now_us && (slot < 0 || item->attempts == PULLS_MAX))) {
            core->counts.payloads_missed++;
            pull_queue_drop(queue, item);
            continue;
        }
        if (slot >= 0) {
            ids[slot][n[slot]++] = item->id;
            if (n[slot] == GRAFT_IDS_MAX_ITEMS) {
                send_pull_request(core, links, t, slot, ids[slot], n[slot]);
                n[slot] = 0;
            }
            item->requested_mask |= 1u << slot;
            item->due_us = t->now_us + neighbours_rtt_us(links, slot) * 3 / 2 +
                           (PULL_MARGIN << item->attempts) + CPU_WAITS_PER_RTT * core->cpu_lag_us;
            item->attempts++;
        }
        queue->due_us = kith_time_min(queue->due_us, item->due_us);
        i++;
    }
    for (int i = 0; i < NEIGHBOURS_MAX; i++) {
        if (n[i] > 0)
            send_pull_request(core, links, t, i, ids[i], n[i]);
    }
    if (queue->count == 0)
        pull_queue_clear(queue);
}

void pull_queue_on_link_down(struct pull_queue *queue, int slot)
{
    uint32_t others = ~(1u << slot);

    for (uint32_t i = 0; i < queue->count; i++) {
        queue->items[i].announced_mask &= others;
        queue->items[i].requested_mask &= others;
    }
}
