#ifndef KITH_GOSSIP_PULL_QUEUE_H
#define KITH_GOSSIP_PULL_QUEUE_H
/*
 * Tracks the broadcasts that neighbours have announced but that have not arrived (broadcast.h). After a timeout, each
 * is pulled (requested) from the nearest neighbour that announced it. After several attempts it is counted and left to
 * repair (anti-entropy). A slot is an index in struct neighbours.
 *
 * On overloaded hosts, announcements overtake the payloads that are queued in the broadcast tree. Pulling these
 * payloads doubles the load that caused the queue. So while payloads keep arriving late, the first pull waits for twice
 * their lag. During a surge of instance starts (gossip_begin_surge()), a host that is short of CPU time also limits the
 * rate of its pulls: enough to recover lost frames, but not a backlog.
 */
#include "core/gossip/broadcast/broadcast.h"
#include "core/gossip/overlay/neighbours.h"
#include "lib/base/token_bucket.h"

#define PULL_QUEUE_MAX         2048 /* in a large deploy, every host broadcasts at once */
#define PULL_QUEUE_LAG_MAX     (2 * KITH_SEC)
#define PULL_QUEUE_AGE_MAX     BROADCAST_CACHE_TTL /* after this, no neighbour can serve a pull */
#define PULL_QUEUE_SURGE_PULLS 5                   /* per second */
#define PULL_QUEUE_SURGE_BURST 32

struct pending_pull {
    struct broadcast_id id;
    uint32_t announced_mask, requested_mask; /* bitmasks of neighbour slots */
    kith_time since_us;                      /* the first announcement */
    kith_time due_us;
    uint32_t attempts;
};

struct pull_queue {
    struct pending_pull *items;
    uint32_t count, capacity;
    kith_time due_us; /* earliest deadline of the items, or KITH_NEVER */
    /* The largest recent delay from announcement to delivery, and when that measurement expires. */
    kith_time lag_us, lag_until_us;
    struct token_bucket surge_pulls;
};

/* Forgets all broadcasts, and frees their memory. */
void pull_queue_clear(struct pull_queue *queue);
/* Returns NULL if the broadcast is not tracked. */
struct pending_pull *pull_queue_find(struct pull_queue *queue, const struct broadcast_id *id);
/* Records that the neighbour in `slot` announced the broadcast. Returns false if the table is full. */
bool pull_queue_add(struct pull_queue *queue, const struct broadcast_id *id, int slot,
                    kith_time now_us, kith_time due_us);
void pull_queue_drop(struct pull_queue *queue, struct pending_pull *item);
/* Records that the tree delivered a broadcast `lag_us` after its announcement. */
void pull_queue_record_lag(struct pull_queue *queue, kith_time lag_us, kith_time now_us);
/* Pulls the broadcasts that are due, in as few `graft` frames as possible. */
void pull_queue_send_due(struct pull_queue *queue, struct gossip_ctx *core,
                         const struct neighbours *links, struct turn *t);
/* Call when the slot loses its neighbour. */
void pull_queue_on_link_down(struct pull_queue *queue, int slot);

#endif
