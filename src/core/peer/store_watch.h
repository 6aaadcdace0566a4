#ifndef KITH_PEER_STORE_WATCH_H
#define KITH_PEER_STORE_WATCH_H
/*
 * Tracks the disk's health by the results of writes. After a failed batch, the next one is delayed. While the disk
 * fails or hangs, changes are refused, because another host's disk may have space. A disk that is far behind gets no
 * more writes.
 */
#include "core/state/turn.h"

/* After a failed store: how long until it is tried again. */
#define STORE_WATCH_RETRY (500 * KITH_MS)
/* Batches that the disk may be behind. While it stands still rows are gathered beyond that, each once however often it
 * changes, in place of ever more batches. As many as go into one commit (daemon/writer.h). */
#define STORE_WATCH_BEHIND_MAX 256
/* Samples of the host in a row, about one a second, in which nothing that waits came onto the disk: it stands still. */
#define STORE_WATCH_STILL 10

struct store_watch {    /* a zeroed one is valid: all is well */
    kith_time after_us; /* no batch leaves before: the disk failed lately */
    bool waits;         /* one waits for that */
    bool refusing;      /* changes */
    unsigned still;     /* samples since the disk took a batch, while some wait */
};

void store_watch_stored(struct store_watch *w, struct turn *t);
void store_watch_failed(struct store_watch *w, struct turn *t);
void store_watch_sample(struct store_watch *w, struct turn *t);

/* The disk takes no writes. */
static inline bool store_watch_is_still(const struct store_watch *w)
{
    return w->refusing;
}

/* Whether the next batch may leave now. */
bool store_watch_takes(struct store_watch *w, const struct turn *t);
kith_time store_watch_deadline(const struct store_watch *w);

/* A change that cannot be acknowledged is better refused at once. True: this was one, and it was answered. */
bool store_watch_refuses(const struct store_watch *w, struct turn *t, const struct incoming *in);

#endif
