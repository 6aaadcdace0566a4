#ifndef KITH_GOSSIP_HELLO_H
#define KITH_GOSSIP_HELLO_H
/*
 * Responds to a hello: verifies the certificate, and decides what its holder receives. Part of admit.h, which knows the
 * keys that are already admitted.
 */
#include "core/gossip/common/core.h"
#include "core/gossip/membership/rotated.h"
#include "core/pki/certificate.h"
#include "lib/base/token_bucket.h"

/* Keys share a bucket when their first bytes are alike: a table of fixed size, and at worst a wait. */
#define HELLO_BUCKETS 256
/* Of rows in one answer; what is more comes by repair. */
#define HELLO_ROWS_BYTES (2u << 20)
#define HELLO_ROWS_MAX   4096
/* A host repeats its hello while it waits. From so many members on the response is large, and a copy for each repeat
 * would only slow a busy seed further. So a connection then gets one response in this time. */
#define HELLO_LARGE_MEMBERS 32
#define HELLO_LARGE_EVERY   (2 * KITH_SEC)

/* What the cluster is, to one who asks to be let in. */
struct hello_context {
    struct core *core;
    struct certificate_trust trust;
    struct key32 ring_public, ring_secret; /* the first ones */
    const struct rotated *rotated;
    struct token_bucket all, by_key[HELLO_BUCKETS];
};

/* What is known of the one who asks, from the frame. */
struct hello_sender {
    struct key32 key;
    bool admitted; /* for this very id */
    bool
        person; /* admitted, and not a node: says hello whenever it connects, wants only to hear yes */
    bool revoked;
};

void hello_receive(struct hello_context *h, const struct hello_sender *sender, struct turn *t,
                   const struct incoming *in);

/* Writes an admission row. 0, or as state_put(). */
int hello_admit(struct turn *t, const struct key32 *curve, const struct admission_row *row);

#endif
