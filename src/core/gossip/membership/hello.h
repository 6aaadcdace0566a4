#ifndef KITH_GOSSIP_HELLO_H
#define KITH_GOSSIP_HELLO_H
/*
 * Responds to a hello, the request with which a host or client asks for admission: verifies the certificate, and
 * decides what its holder receives. A host receives the membership rows and the secret of the ring key, the key pair
 * that all members share. Called by admit.c, which tracks the keys that are already admitted.
 */
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/membership/peer_keyring.h"
#include "core/pki/certificate.h"
#include "lib/base/token_bucket.h"

/* Keys with the same first byte share a token bucket. This bounds the table, and a collision only delays a hello. */
#define HELLO_BUCKETS 256
/* Limits on the rows in one response. Anti-entropy delivers the rest. */
#define HELLO_ROWS_BYTES (2u << 20)
#define HELLO_ROWS_MAX   4096
/* A host repeats its hello while it waits. With HELLO_LARGE_MEMBERS or more members the response is large, and a
 * copy for each repeat would slow a busy seed further. A connection then gets one response per HELLO_LARGE_INTERVAL. */
#define HELLO_LARGE_MEMBERS  32
#define HELLO_LARGE_INTERVAL (2 * KITH_SEC)

/* The cluster's keys and the rate limits that hellos are checked against. */
struct hello_context {
    struct gossip_ctx *core;
    struct certificate_trust trust;
    /* The key pair that all members share, before any rotation. */
    struct key32 ring_public, ring_secret;
    const struct peer_keyring *keyring;
    struct token_bucket total_bucket, key_buckets[HELLO_BUCKETS];
};

/* The key of a hello's sender, and its admission state. */
struct hello_sender {
    struct key32 key;
    bool admitted; /* for the id in the envelope */
    /* Admitted, and not a node. Such a client sends a hello on every connection, and needs only a confirmation. */
    bool known_client;
    bool revoked;
};

void hello_receive(struct hello_context *h, const struct hello_sender *sender, struct turn *t,
                   const struct incoming *in);

/* Writes an admission row. Returns 0 or an error of state_put(). */
int hello_put_admission(struct turn *t, const struct key32 *curve, const struct admission_row *row);

#endif
