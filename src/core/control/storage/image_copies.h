#ifndef KITH_CONTROL_IMAGE_COPIES_H
#define KITH_CONTROL_IMAGE_COPIES_H
/*
 * Tracks and replicates container images in the cluster.
 *
 * Each host sends its image store a catalog (image_catalog.h), and receives an inventory of the images that the store
 * has. The inventory becomes the host's rows in table `image`. With the catalog, kith-image fetches a pinned image from
 * other hosts before it tries the registry, and its garbage collection keeps the images in use. Instance starts never
 * wait for this module.
 *
 * IMAGE_COPIES_STANDBYS hosts that could take over a service prefetch its pinned image, within a disk budget, and a
 * failover prefers them (placement/host_select.c). An image on only one live host is always copied to a second.
 * Candidates try in rendezvous hash order with staggered delays, because the first may be unable to run containers. A
 * host that could thaw a volume of the service's stack (forced_thaw.h) prefetches the image too.
 *
 * A pushed image has no other source, so it is copied immediately, even if only a tag or an earlier version protects
 * it. While the inventory reports disk pressure, the store removes unprotected images.
 *
 * In a cluster without images, this module uses no memory, timers or effects.
 */
#include "core/control/host/local_instance.h"

#define IMAGE_COPIES_INTERVAL (250 * KITH_MS) /* min interval between catalogs */
/* Interval between catalogs while nothing changes. */
#define IMAGE_COPIES_REFRESH (5 * KITH_MIN)
/* Delay before a prefetch, because a replica may still be pulling the image. */
#define IMAGE_COPIES_DELAY   (3 * KITH_SEC)
#define IMAGE_COPIES_STAGGER (30 * KITH_SEC) /* delay between successive candidates */
/* Only this many of the best-ranked hosts try to prefetch an image. */
#define IMAGE_COPIES_CANDIDATES     4u
#define IMAGE_COPIES_PUSHED_STAGGER (10 * KITH_SEC)
#define IMAGE_COPIES_STANDBYS       2u
#define IMAGE_COPIES_DISK_SHARE     10u             /* standby copies use at most 1/N of the disk */
#define IMAGE_COPIES_PRUNE_FRESH    (10 * KITH_MIN) /* older prune requests are ignored */
#define IMAGE_COPIES_RETRY          (10 * KITH_SEC) /* initial backoff; doubles */
#define IMAGE_COPIES_RETRY_MAX      (30 * KITH_MIN)

/* For this long after a push, catalogs are sent more often, because the client waits for the second copy. */
#define IMAGE_COPIES_FAST_WINDOW   (10 * KITH_SEC)
#define IMAGE_COPIES_FAST_INTERVAL (10 * KITH_MS)

struct context;
struct image_prefetch;

struct image_copies {     /* valid when zeroed */
    struct buf services;  /* sorted ids of the services with an image in any version */
    bool services_loaded; /* `services` was read from the state */
    bool catalog_stale;   /* the catalog or the inventory may have changed */
    bool has_tags;        /* pushed tags exist */
    kith_time fast_until_us;
    uint64_t pids_hash;        /* a checksum of the containers that run here */
    uint64_t catalog_task_id;  /* identifies the catalog request in flight; 0 if none */
    kith_time catalog_sent_us; /* when the last catalog was sent */
    bool prune_due;
    uint64_t prune_task_id; /* identifies the last prune or reclaim task */
    bool disk_pressure;     /* according to the last inventory */
    /* Checksums of the last catalog, and of the catalog and inventory that the last reclaim task started with. */
    uint64_t catalog_hash, reclaimed_hash;
    kith_time reclaimed_us;
    struct image_prefetch *prefetches;
};

void image_copies_deinit(struct image_copies *images);

/* Call for every changed row. */
void image_copies_on_row(struct image_copies *images, struct context *c, const struct turn *t,
                         const struct row *row);
/* Handlers of the requests get_images and prune_images. */
void image_copies_list(struct image_copies *images, const struct context *c, struct turn *t,
                       const struct incoming *in);
void image_copies_prune(struct context *c, struct turn *t, const struct incoming *in);
/* Accepts any EVENT_DATA_MOVED: other tasks may also have fetched an image. */
void image_copies_on_result(struct image_copies *images, struct context *c, struct turn *t,
                            const struct event_data_moved *e);
/* Returns the next deadline. */
kith_time image_copies_reconcile(struct image_copies *images, const struct local_instances *locals,
                                 struct context *c, struct turn *t);

#endif
