#ifndef KITH_CONTROL_BLOBS_H
#define KITH_CONTROL_BLOBS_H
/*
 * Blobs are archives that clients upload, named by their SHA-256: the files that are shipped with a version, and the
 * initial contents of a new volume. Table `stored` lists the hosts that have each blob. Other hosts fetch it on demand.
 *
 * Shipped files have BLOBS_COPIES copies on live hosts, so that a service can fail over with them. A host that could
 * thaw a volume of their stack (forced_thaw.h) has them too. A transient blob only seeds a volume, and has a single
 * copy. A host deletes its copy after it has been unreferenced for BLOBS_KEEP, or BLOBS_KEEP_TRANSIENT.
 *
 * Files that only unprotected versions ship (stacks/stack_contents.h) get no new copies. They count as unreferenced
 * once those versions have expired. Under disk pressure, a host deletes them within two BLOBS_GC_INTERVAL.
 */
#include "core/control/common/reply.h"
#include "core/wire/gen/service.h"
#include "core/wire/gen/volume.h"

#define BLOBS_COPIES         2u
#define BLOBS_SIZE_MAX       (UINT64_C(1) << 42)
#define BLOBS_RETRY_DELAY    (2 * KITH_SEC)
#define BLOBS_GC_INTERVAL    (5 * KITH_MIN)
#define BLOBS_KEEP           (24 * KITH_HOUR)
#define BLOBS_KEEP_TRANSIENT (30 * KITH_MIN)

struct context;
struct blob_transfer;

struct blobs {                       /* valid when zeroed */
    struct blob_transfer *transfers; /* uploads and fetches */
    /* Replica counts were checked after the last change to table `stored` or to a member. */
    bool copies_checked;
    kith_time next_sweep_us;
};

void blobs_deinit(struct blobs *b);

/* Returns whether this host has the blob. If not, starts fetching it. */
bool blobs_ensure(struct blobs *b, struct context *c, struct turn *t, struct bytes digest,
                  bool transient);
/* Like blobs_ensure(), for all files that are shipped with a version. */
bool blobs_ensure_all(struct blobs *b, struct context *c, struct turn *t,
                      const struct service_spec *spec);
struct blob_copies blobs_count_copies(const struct context *c, const struct turn *t,
                                      struct bytes digest);

/* Handlers of the requests put_blob and get_blob. */
void blobs_put(struct blobs *b, struct context *c, struct turn *t, const struct incoming *in);
void blobs_get(const struct context *c, struct turn *t, const struct incoming *in);

/* Handles a transfer's result. Returns false if the event is not for this module. */
bool blobs_on_result(struct blobs *b, struct context *c, struct turn *t,
                     const struct event_data_moved *e);
/* Retries, replicates and collects garbage. Returns the next deadline. */
kith_time blobs_reconcile(struct blobs *b, struct context *c, struct turn *t, bool disk_pressure);

#endif
