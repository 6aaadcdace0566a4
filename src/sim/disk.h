#ifndef KITH_SIM_DISK_H
#define KITH_SIM_DISK_H
/*
 * A simulated host's durable storage: what the store would hold after a crash. Batches of writes are applied atomically
 * and in order, like LMDB transactions. A batch takes time, and may be lost until it completes. Its token is its
 * sequence number within one run of the daemon.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"
#include "lib/base/rng.h"
#include "sim/faults.h"
#include "sim/sim_queue.h"

struct disk;

/* Initial content that several disks share: replicated records, sorted by storage key. */
struct disk_base {
    struct disk_record {
        struct bytes key, value;
    } * records;
    size_t count;
};

/* Hosts store mostly the same records, so the disks of a pool keep each only once. The pool must outlive its disks. */
struct disk_pool *disk_pool_new(void);
void disk_pool_free(struct disk_pool *pool);

struct disk *disk_new(uint32_t host, struct disk_pool *pool, struct rng *rng,
                      struct sim_queue *queue, struct fault_counts *counts);
void disk_free(struct disk *d);
void disk_set_base(struct disk *d, const struct disk_base *base); /* borrowed until disk_free() */

void disk_set_faults(struct disk *d, bool slow, bool full);

/* Queues one batch, and schedules SIM_DISK for its completion. */
void disk_store(struct disk *d, const struct effect_store *batch, uint32_t run, kith_time now_us);
/* Handles SIM_DISK: completes the oldest batch and sets its token. Returns EVENT_STORED, or EVENT_STORE_FAILED after
 * dropping all queued batches. Returns EVENT_TIME if none was queued. */
enum event_kind disk_complete_batch(struct disk *d, uint64_t *ret_token);
uint64_t disk_durable_token(const struct disk *d); /* token of this run's newest durable batch */

/* Call when the daemon dies. With `power_lost`, only a random prefix of the queued batches survives. Otherwise all
 * are written, unless the disk is full. Tokens restart in the next run. Returns the token of the newest durable
 * batch. */
uint64_t disk_crash(struct disk *d, bool power_lost);

bool disk_has(const struct disk *d, struct bytes storage_key); /* ignores queued batches */
/* Returns the key's latest record, durable or queued; empty if there is none. Borrowed until the next batch
 * completes. */
struct bytes disk_get_latest(const struct disk *d, struct bytes storage_key);

/* Loads the records that a daemon reads at start. The lists are in `mem`, and the values are borrowed until the next
 * batch completes. */
void disk_load(const struct disk *d, struct event_start *ret, struct arena *mem);

#endif
