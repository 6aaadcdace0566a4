#ifndef KITH_SHELL_STREAMS_MOVE_H
#define KITH_SHELL_STREAMS_MOVE_H
/*
 * EFFECT_MOVE_DATA: copies a slot's data directory to this host from the host that has it, with rsync over a stream
 * (lend.h is the other side).
 *
 * The data is staged in DATA/data/SERVICE/.SLOT.incoming, so that no service starts with a partial copy. After the last
 * pass it is synced and renamed to SLOT. An existing directory of that name is retained (daemon/lineage.h). A broken
 * stream is reopened until MOVE_TIMEOUT_US have passed without a byte. rsync then compares the files and resumes. A
 * later daemon likewise resumes from what a previous one left.
 *
 * rsync runs as the service's user on both hosts. It is located when it is needed.
 *
 * If the disk has less than MOVE_RESERVE_SHARE free (at most MOVE_RESERVE_MAX), the copy is aborted and the staged data
 * is removed, because this host's registry and services need a writable disk. The other host loses nothing.
 *
 * The last pass compares the contents of every file, so it reads all data on both hosts.
 *
 * Live passes and removals run in order, MOVES_AT_ONCE at a time. Last passes do not wait for them.
 */
#include "core/wire/event.h"
#include "daemon/transfer/stream_set.h"

#define MOVES_AT_ONCE        2
#define MOVES_URGENT_AT_ONCE 4
#define MOVE_TIMEOUT_US      (2 * KITH_MIN)
#define MOVE_AGAIN_US        (1 * KITH_SEC) /* the first pause after one that broke; doubles */
#define MOVE_AGAIN_MAX_US    (8 * KITH_SEC)
#define MOVE_RESERVE_SHARE   20 /* one part in so many */
#define MOVE_RESERVE_MAX     (UINT64_C(1) << 30)

struct mover;

struct mover_config { /* borrowed until mover_free() */
    struct pollset *set;
    struct stream_set *streams;
    const char *data;         /* folder of the daemon */
    const char *kith_run;     /* path of the program: it is rsync's remote shell */
    const char *default_user; /* of services that name none; NULL or empty: the daemon's own */
    uint64_t image_bytes;     /* as in run_intent */
    void (*moved)(void *arg, const struct event_data_moved *e);
    void *arg;
};

struct mover *mover_new(const struct mover_config *c);
void mover_free(struct mover *m); /* before stream_set_free(); what was brought stays */

void mover_effect(struct mover *m, const struct effect_move_data *e);

/* After each wait of the set. */
void mover_time(struct mover *m, kith_time now_us);
kith_time mover_deadline(const struct mover *m);

#endif
