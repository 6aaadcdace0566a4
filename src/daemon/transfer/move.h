#ifndef KITH_SHELL_STREAMS_MOVE_H
#define KITH_SHELL_STREAMS_MOVE_H
/*
 * EFFECT_MOVE_DATA: copies a slot's data directory to this host from the host that has it, with rsync over a stream
 * (data_sender.h is the other side).
 *
 * The data is staged in DATA/data/SERVICE/.SLOT.incoming, so that no service starts with a partial copy. After the last
 * pass it is synced and renamed to SLOT. An existing directory of that name is retained (lineage.h). A broken
 * stream is reopened until MOVE_TIMEOUT_US have passed without a byte. rsync then compares the files and resumes. A
 * restarted daemon likewise resumes from the staged data.
 *
 * rsync runs as the service's user on both hosts. It is located when it is needed.
 *
 * If the free space falls below the reserve (lib/os/disk_usage.h), the copy is aborted and the staged data is removed.
 * The other host loses nothing.
 *
 * A pass reads only the files that have changed (manifest.h). If the source sends no manifest, the last pass compares
 * the contents of every file.
 *
 * Live passes, which copy while the service runs, and removals run in order, MOVES_MAX at a time. Last passes do not
 * wait for them.
 */
#include "core/wire/event.h"
#include "daemon/transfer/stream_set.h"

#define MOVES_MAX           2
#define MOVES_URGENT_MAX    4
#define MOVE_TIMEOUT_US     (2 * KITH_MIN)
#define MOVE_BACKOFF_MIN_US (1 * KITH_SEC) /* first delay after a broken stream; doubles */
#define MOVE_BACKOFF_MAX_US (8 * KITH_SEC)

struct mover;

struct mover_config { /* borrowed until mover_free() */
    struct pollset *set;
    struct stream_set *streams;
    const char *data;         /* the daemon's data directory */
    const char *kith_run;     /* path of kith-run, which serves as rsync's remote shell */
    const char *default_user; /* for services without a user; NULL or empty: the daemon's */
    uint64_t image_bytes;     /* size limit of a fetched image; 0: unlimited */
    void (*on_moved)(void *arg, const struct event_data_moved *e);
    void *arg;
};

struct mover *mover_new(const struct mover_config *c);
void mover_free(struct mover *m); /* before stream_set_free(); keeps staged data */

/* Queues the operation that `e->pass` selects: a copy, a removal, creating or updating a volume, or probing whether
 * an instance could start here. `e->slot` is the replica position of the service that owns the data. */
void mover_on_effect(struct mover *m, const struct effect_move_data *e);

/* Runs due retries and disk space checks. Call it after each pollset_wait(). */
void mover_tick(struct mover *m, kith_time now_us);
kith_time mover_deadline(const struct mover *m);

#endif
