#ifndef KITH_STATE_TURN_H
#define KITH_STATE_TURN_H
/*
 * A turn is the context that every part of the state machine receives in one step. src/core/peer owns all of it, and
 * parts borrow it for the call. A step has one clock reading, one random generator, one state and one list of effects.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"
#include "core/wire/post.h"
#include "lib/base/rng.h"
#include "lib/base/time.h"
#include "lib/base/ulid.h"

struct state;
struct first_start;
struct journal;
struct loads;
struct signed_part;
struct authority_subject;

/* The authenticated sender of a frame, determined before any part receives the frame. */
struct principal {
    enum principal_kind kind;
    struct ulid id;    /* from the certificate; zero for a local client */
    struct bytes name; /* for display, and as the author of commands */
};

/* A frame that passed the envelope and admission checks. */
struct incoming {
    struct principal who;
    const struct envelope *envelope;
    struct bytes payload;
    enum socket_role socket;
    uint64_t route;    /* 0 if no reply is possible */
    struct bytes from; /* text address or URI */
    /* A client's permissions, valid for this step (core/control/access/authorize.h); else NULL. */
    const struct authority_subject *permissions;
    /* Removes from a response the items that the client may not see. Returns true if *out replaces the payload. NULL
     * if the client may see everything. */
    bool (*filter)(const struct authority_subject *who, enum wire_kind kind, struct bytes payload,
                   struct buf *out);
};

/* The keys with which a member proves its cluster's identity. All zero before the host is a member, and in a cluster
 * without keys. */
struct ring_keys {
    struct key32 issuer; /* public; the original one, or that of the latest recovery */
    /* The keys of the message bus and of bridges derive from it. It is the original secret of the ring key, the CURVE
     * pair that all members share, until a rotation replaces it (core/pki/rotation.h). */
    struct key32 secret;
    struct key32 latest;        /* the public ring key; zero before the first rotation */
    struct key32 latest_issuer; /* public; zero before the first rotation */
    uint32_t rotations;
    uint32_t recovery;               /* number of the latest rotation that is a recovery, or 0 */
    const struct signed_part *chain; /* all rotations */
};

struct turn {
    kith_time now_us;
    kith_time wall_us;
    kith_time boot_us; /* as in struct event */
    struct rng *rng;
    struct ulid_source *ulids;
    struct state *state;
    struct journal *journal; /* what `kith events` shows */
    struct loads *loads;     /* load reports; may be NULL for parts that only read them */
    struct effects *out;
    /* Sends messages, and has the ids of this node and its cluster. */
    struct post *post;
    const struct ring_keys *ring; /* may be NULL, as in unit tests of one part */
    /* core/state/votes.h; NULL for parts that are tested alone */
    const struct first_start *first_start;
    size_t changed_n; /* number of changed rows being delivered together */
};

/* Returns a new ULID. It cannot fail: if a millisecond's ids are exhausted, it uses the next millisecond. */
struct ulid turn_ulid(struct turn *t);
/* Those ids only increase, so they stay in the future after the clock was ahead, until the daemon restarts. This one
 * has the cluster's time instead: for a moment that other hosts compare their ids with, and for a command, whose id
 * dates the versions that it creates. */
struct ulid turn_present_ulid(struct turn *t);

/* Sends an error response. */
void turn_fail(struct turn *t, const struct incoming *in, enum fail_code code, const char *format,
               ...) __attribute__((format(printf, 4, 5)));

/* Sends a response once the store batch `wait` is on disk, or immediately if `wait` is 0. */
void turn_reply(struct turn *t, const struct incoming *in, enum wire_kind kind,
                struct bytes payload, uint64_t wait);

#endif
