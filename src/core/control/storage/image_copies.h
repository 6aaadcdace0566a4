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
 * IMAGE_COPIES_STANDBYS hosts that could take over a service fetch its pinned image beforehand, within a share of their
 * disks, and a failover prefers them (placement/choice.c). An image that only one live host has is copied to a second
 * one in any case. The hosts take turns by rendezvous hashing, because the first may be unable to run containers.
 *
 * A pushed image has no other source, so it is copied immediately, and also if only a tag or an earlier version names
 * it.
 *
 * Without a pushed image or a service that has an image, this has no memory, timer or effect.
 */
#include "core/control/host/local.h"

#define IMAGE_COPIES_PAUSE       (250 * KITH_MS) /* between two catalogs, at least */
#define IMAGE_COPIES_REFRESH     (5 * KITH_MIN)
#define IMAGE_COPIES_DELAY       (3 * KITH_SEC)  /* before a copy: a replica may pull */
#define IMAGE_COPIES_TURN        (30 * KITH_SEC) /* from one host to the next */
#define IMAGE_COPIES_TURNS       4u
#define IMAGE_COPIES_PUSHED_TURN (10 * KITH_SEC)
#define IMAGE_COPIES_STANDBYS    2u
#define IMAGE_COPIES_DISK_SHARE  10u /* standby copies take one part in so many, at most */
#define IMAGE_COPIES_PRUNE_FRESH (10 * KITH_MIN) /* older requests are ignored */
#define IMAGE_COPIES_RETRY       (10 * KITH_SEC) /* doubles */
#define IMAGE_COPIES_RETRY_MAX   (30 * KITH_MIN)

/* A client waits for the second copy of what it has pushed: for so long after a push, catalogs follow more quickly. */
#define IMAGE_COPIES_HURRY         (10 * KITH_SEC)
#define IMAGE_COPIES_HURRIED_PAUSE (10 * KITH_MS)

struct context;
struct standby_copy;

struct image_copies {    /* a zeroed one is valid */
    struct buf services; /* sorted ids of those that have a version with an image */
    bool loaded;         /* `services` was read from the state */
    bool stale;          /* the catalog or the inventory may have changed */
    bool has_tags;       /* of pushed images */
    kith_time hurry_until_us;
    uint64_t processes; /* a checksum of the containers that run here */
    uint64_t number;    /* of the catalog that awaits its answer; 0: none */
    kith_time sent_us;  /* of the last catalog */
    bool prune_due;
    uint64_t prune_number; /* of the last prune */
    struct standby_copy *copies;
};

void image_copies_deinit(struct image_copies *all);

/* Any row has changed. */
void image_copies_row(struct image_copies *all, struct context *c, const struct turn *t,
                      const struct row *row);
/* Messages get_images and prune_images. */
void image_copies_list(struct image_copies *all, const struct context *c, struct turn *t,
                       const struct incoming *in);
void image_copies_prune(struct context *c, struct turn *t, const struct incoming *in);
/* Any EVENT_DATA_MOVED. */
void image_copies_answered(struct image_copies *all, struct context *c, struct turn *t,
                           const struct event_data_moved *e);
/* Returns when to come again. */
kith_time image_copies_settle(struct image_copies *all, const struct locals *locals,
                              struct context *c, struct turn *t);

#endif
