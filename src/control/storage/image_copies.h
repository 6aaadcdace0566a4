#ifndef KITH_CONTROL_IMAGE_COPIES_H
#define KITH_CONTROL_IMAGE_COPIES_H
/*
 * Container images in the cluster.
 *
 * Each host gives its image store a catalog (image_catalog.h) and gets back which of those images the store has. That
 * becomes its rows in table image. With the catalog, kith-image fetches a pinned image from the hosts that have it
 * before it tries the registry, and its sweep keeps what services name. The start of an instance does not wait for any
 * of this.
 *
 * A pinned image that only one live host has is copied to a second one, so that its service can fail over without the
 * registry. The hosts take turns by rendezvous hashing, because the first may be unable to run containers.
 *
 * Without a service that has an image, this has no memory, timer or effect.
 */
#include "control/host/local.h"

#define IMAGE_COPIES_PAUSE   (250 * KITH_MS) /* between two catalogs, at least */
#define IMAGE_COPIES_REFRESH (5 * KITH_MIN)
#define IMAGE_COPIES_DELAY                                                                         \
    (3 * KITH_SEC) /* until the first host copies: a replica may be pulling */
#define IMAGE_COPIES_TURN      (30 * KITH_SEC) /* from one host to the next */
#define IMAGE_COPIES_TURNS     4u
#define IMAGE_COPIES_RETRY     (10 * KITH_SEC) /* doubles */
#define IMAGE_COPIES_RETRY_MAX (30 * KITH_MIN)

struct context;
struct standby_copy;

struct image_copies {    /* a zeroed one is valid */
    struct buf services; /* sorted ids of those that have a version with an image */
    bool loaded;         /* `services` was read from the state */
    bool stale;          /* the catalog or the inventory may have changed */
    uint64_t processes;  /* a checksum of the containers that run here */
    uint64_t number;     /* of the catalog that awaits its answer; 0: none */
    kith_time sent_us;   /* of the last catalog */
    struct standby_copy *copies;
};

void image_copies_deinit(struct image_copies *all);

/* Any row has changed. */
void image_copies_row(struct image_copies *all, struct context *c, const struct row *row);
/* Any EVENT_DATA_MOVED. */
void image_copies_answered(struct image_copies *all, struct context *c, struct turn *t,
                           const struct event_data_moved *e);
/* Returns when to come again. */
kith_time image_copies_settle(struct image_copies *all, const struct locals *locals,
                              struct context *c, struct turn *t);

#endif
