#ifndef KITH_STATE_BATCH_H
#define KITH_STATE_BATCH_H
/*
 * The pending writes to disk and to other hosts: the batch that is being collected, its token (a sequence number), and
 * the push list (locally written rows that await their broadcast). Internal to src/core/state.
 *
 * A failed batch is not lost: its rows go into the next batch. If there is nothing else to store, that batch waits for
 * BATCH_RETRY, so that a full disk does not cause a busy loop.
 */
#include "core/state/marks.h"

#define BATCH_RETRY KITH_SEC
/* Maximum bytes of records in one push, unless a single record is larger. A push of this size delays a membership
 * frame by well under a millisecond. */
#define PUSH_BYTES 65536u

TREE_HEAD(local_tree, local);

struct batch {
    uint64_t token;           /* of the batch being collected; starts at 1 */
    uint64_t stored_token;    /* batches up to this token are on disk */
    struct marks marks;       /* rows to store, to push, or to report as changed */
    size_t push_cursor;       /* index of the next row to send in the push list */
    size_t sign_cursor;       /* index of the next row to sign in the push list */
    struct local_tree locals; /* local rows that are not yet on disk */
    bool dirty;               /* there are new writes since the last batch */
    bool failed;              /* a failed batch is waiting for its retry */
    kith_time retry_wall_us;
};

void batch_init(struct batch *b);
void batch_deinit(struct batch *b);

/* Queues the row for storage or, if `dropped`, for deletion from disk. */
void batch_add_row(struct batch *b, struct content *c, bool dropped);
/* Queues a copy of a local (unreplicated) row. An empty value deletes the row. */
void batch_put_local(struct batch *b, struct bytes name, struct bytes value);
/* Call when `c` has replaced another version of its row. Cancels any pending push of the old version. */
void batch_on_row_replaced(struct batch *b, struct content *c);

/* Adds the collected batch to `out` as an EFFECT_STORE. Returns false if nothing is due. */
bool batch_take(struct batch *b, kith_time wall_us, struct effects *out);
/* Encodes the next rows of the push list into *ret. Returns false if none are left. */
bool batch_take_push(struct batch *b, struct buf *ret);
void batch_clear_push(struct batch *b);
/* Takes up to `max` locally written rows that still need a signature. Returns their number. */
size_t batch_take_unsigned(struct batch *b, struct content **ret, size_t max);
void batch_on_stored(struct batch *b, uint64_t token);
/* Returns the token of the batch that stores this row, or 0 if the row is on disk. */
uint64_t batch_token_of(const struct batch *b, const struct content *c);
/* Returns the token of the newest batch that is not on disk, including the batch being collected; 0 if there is
 * none. */
uint64_t batch_unstored_token(const struct batch *b);
uint64_t batch_backlog(const struct batch *b); /* number of batches not yet on disk */
void batch_on_failed(struct batch *b, uint64_t token, kith_time wall_us);
kith_time batch_deadline_wall(const struct batch *b);

#endif
