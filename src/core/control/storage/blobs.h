#ifndef KITH_CONTROL_BLOBS_H
#define KITH_CONTROL_BLOBS_H
/*
 * Blobs are archives that clients upload, named by their SHA-256: the files that are shipped with a version, and what a
 * new volume starts with. Table stored says which hosts have each. A host fetches one from another when it needs it.
 *
 * Shipped files have BLOBS_COPIES copies on live hosts, so that a service can fail over with them. A transient blob
 * only seeds a volume and has one. A host deletes its copy once nothing has referred to it for some time.
 */
#include "core/control/common/reply.h"
#include "core/wire/gen/service.h"
#include "core/wire/gen/volume.h"

#define BLOBS_COPIES         2u
#define BLOBS_SIZE_MAX       (UINT64_C(1) << 42)
#define BLOBS_RETRY          (2 * KITH_SEC)
#define BLOBS_SWEEP          (5 * KITH_MIN)
#define BLOBS_KEEP           (24 * KITH_HOUR)
#define BLOBS_KEEP_TRANSIENT (30 * KITH_MIN)

struct context;
struct blob_transfer;

struct blobs {                       /* a zeroed one is valid */
    struct blob_transfer *transfers; /* uploads and fetches */
    bool counted; /* the copies were counted after the last change of table stored or of a member */
    kith_time sweep_us;
};

void blobs_deinit(struct blobs *b);

/* Whether this host has it. If not, it is fetched. */
bool blobs_want(struct blobs *b, struct context *c, struct turn *t, struct bytes digest,
                bool transient);
/* The same for all files that are shipped with a version. */
bool blobs_want_all(struct blobs *b, struct context *c, struct turn *t,
                    const struct service_spec *spec);
struct blob_copies blobs_copies(const struct context *c, const struct turn *t, struct bytes digest);

/* Messages put_blob and get_blob. */
void blobs_put(struct blobs *b, struct context *c, struct turn *t, const struct incoming *in);
void blobs_get(const struct context *c, struct turn *t, const struct incoming *in);

/* False: it is the answer to something else. */
bool blobs_answered(struct blobs *b, struct context *c, struct turn *t,
                    const struct event_data_moved *e);
/* Returns when to come again. */
kith_time blobs_settle(struct blobs *b, struct context *c, struct turn *t);

#endif
