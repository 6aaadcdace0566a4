#ifndef KITH_STATE_TURN_H
#define KITH_STATE_TURN_H
/*
 * What every part of the state machine receives in one step. src/core/peer owns all of it, and parts borrow it for the
 * call. A step has one clock reading, one random generator, one state and one list of effects.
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
struct authority_subject;

/* Who is behind a frame, decided before any part sees it. */
struct principal {
    enum principal_kind kind;
    struct ulid id;    /* of the certificate; zero for local */
    struct bytes name; /* for people and for commands' author */
};

/* A frame that passed the envelope and admission checks. */
struct incoming {
    struct principal who;
    const struct envelope *envelope;
    struct bytes payload;
    enum socket_role socket;
    uint64_t route;    /* 0: cannot be answered */
    struct bytes from; /* text address or URI */
    const struct authority_subject
        *rights; /* of a client, for this step (core/control/access/authorize.h); else NULL */
    /* Leaves out of an answer what it may not see. True: *out is to be sent in its place. NULL: it sees all. */
    bool (*sift)(const struct authority_subject *who, enum wire_kind kind, struct bytes payload,
                 struct buf *out);
};

/* What a member can prove its cluster with to others; all zero before it is one, and without keys. */
struct ring_keys {
    struct key32 issuer; /* public */
    struct key32 secret; /* of the ring */
    /* These two are the first keys, and stay. After a rotation: the public key that hosts answer with; else zero. */
    struct key32 latest;
};

struct turn {
    kith_time now_us;
    kith_time wall_us;
    kith_time boot_us; /* as in struct event */
    struct rng *rng;
    struct ulid_source *ulids;
    struct state *state;
    struct journal *journal; /* what `kith events` shows */
    struct loads *loads;     /* how busy everybody is; may be NULL for parts that only read it */
    struct effects *out;
    struct post *post;
    const struct ring_keys *ring; /* NULL: none, as for parts that are tested alone */
    const struct first_start
        *first_start; /* core/state/votes.h; NULL for parts that are tested alone */
    size_t changed;   /* rows that the parts are being told of together */
};

/* A fresh ULID. The random part of a millisecond is never exhausted here: the source steps on. */
struct ulid turn_ulid(struct turn *t);

/* Answers a request that cannot be done. */
void turn_fail(struct turn *t, const struct incoming *in, enum fail_code code, const char *format,
               ...) __attribute__((format(printf, 4, 5)));

/* Answers a request; the answer waits for the store token `wait` (0: at once). */
void turn_reply(struct turn *t, const struct incoming *in, enum wire_kind kind,
                struct bytes payload, uint64_t wait);

#endif
