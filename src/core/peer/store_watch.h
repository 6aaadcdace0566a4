#ifndef KITH_PEER_STORE_WATCH_H
#define KITH_PEER_STORE_WATCH_H
/*
 * Tracks the disk's health by the results of writes. After a failed batch, the next one is delayed. While the disk
 * fails or hangs, changes are refused, because another host's disk may have space. A disk that is far behind gets no
 * more writes.
 */
#include "core/state/turn.h"

/* Delay before a failed store is retried. */
#define STORE_WATCH_RETRY (500 * KITH_MS)
/* The limit of outstanding batches, equal to the number that fit into one commit (daemon/writer.h). Beyond it,
 * changed rows are coalesced in memory instead of forming more batches. */
#define STORE_WATCH_BACKLOG_MAX 256
/* The disk counts as stalled after this many consecutive host samples (about one a second) with batches outstanding
 * and none completed. */
#define STORE_WATCH_STALL_SAMPLES 10

struct store_watch {       /* valid when zeroed: healthy */
    kith_time retry_at_us; /* after a failure, no batch is issued before this time */
    bool retry_pending;
    uint64_t retry_token;     /* of the first batch after the last failure */
    bool refusing;            /* requests for changes are refused */
    bool has_io_error;        /* the last batch failed, and not for lack of space */
    unsigned stalled_samples; /* samples without progress while batches are outstanding */
};

void store_watch_on_stored(struct store_watch *w, struct turn *t);
void store_watch_on_failed(struct store_watch *w, struct turn *t, bool is_io_error);
void store_watch_on_sample(struct store_watch *w, struct turn *t);

/* True while the disk is failing or stalled. */
static inline bool store_watch_is_stalled(const struct store_watch *w)
{
    return w->refusing;
}

/* Whether the next batch may be issued now. */
bool store_watch_may_store(struct store_watch *w, const struct turn *t);
kith_time store_watch_deadline(const struct store_watch *w);

/* Fails a request for a change immediately if the disk cannot store it. Returns true if an error response was sent. */
bool store_watch_refuse_write(const struct store_watch *w, struct turn *t,
                              const struct incoming *in);

#endif
