#ifndef KITH_SHELL_STREAMS_MOVE_H
#define KITH_SHELL_STREAMS_MOVE_H
/*
 * EFFECT_MOVE_DATA: brings the data folder of a slot here from the host where it is, by rsync over a stream (lend.h is
 * the other side).
 *
 * What comes gathers in DATA/data/SERVICE/.SLOT.incoming, so that no service ever starts with half of it. After the
 * last pass it is synced and takes the name SLOT; a folder that had it is kept aside (daemon/lineage.h). A stream that
 * breaks is opened again until MOVE_PATIENCE_US went by without a byte; rsync then compares, and goes on where it was.
 * So does a later daemon with what a former one left.
 *
 * rsync runs as the service's user, here and there. It is looked for when it is needed.
 *
 * Room: where the disk has less than MOVE_RESERVE_SHARE left (at most MOVE_RESERVE_MAX) the copying ends, and what was
 * brought is removed: the registry of this host and its services need a disk that takes writes. The other host has lost
 * nothing.
 *
 * The last pass compares the contents of every file, so it reads all data on both hosts.
 *
 * Live passes and removals run MOVES_AT_ONCE at a time, in their order. Last passes do not wait for those.
 */
#include "daemon/transfer/stream_set.h"
#include "wire/event.h"

#define MOVES_AT_ONCE        2
#define MOVES_URGENT_AT_ONCE 4
#define MOVE_PATIENCE_US     (2 * KITH_MIN)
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
