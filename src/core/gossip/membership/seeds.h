#ifndef KITH_GOSSIP_SEEDS_H
#define KITH_GOSSIP_SEEDS_H
/*
 * The addresses to which a peer sends hello to join its cluster or reconnect to it: those given at the start, in the
 * token and by `kith join`. Each is retried until a live member responds there, and again when that member is gone. So
 * two single-host clusters that started together find each other, and so do the sides of a partition. If all hosts have
 * new addresses, they find each other by the seeds that are names.
 *
 * A member that responds at a name, or behind a router, does not list that seed among its addresses. It is assumed to
 * be there for a while. It may be this peer itself, which then receives its own hello. A seed that is one of this
 * peer's own addresses is excluded immediately.
 *
 * All members usually have the same seeds, and each response lists all members. If all asked a seed that they have
 * lost, it would be overloaded when it returns, and be declared dead again. So only about SEEDS_ASKERS of them do.
 */
#include "core/state/members.h"
#include "core/wire/event.h"
#include "lib/base/buf.h"
#include "lib/base/rng.h"

#define SEEDS_MAX    128
#define SEEDS_ASKERS 8
/* The first try of a seed, and the longest distance of two. */
#define SEEDS_FIRST   (200 * KITH_MS)
#define SEEDS_LONGEST (4 * KITH_SEC)
/* Whether a seed that answered is a member still waits so long for the next thing that wakes the peer anyway. */
#define SEEDS_SLACK   KITH_SEC
#define SEEDS_STAGGER (100 * KITH_MS) /* at the start: until the next seed is asked as well */
/* A seed that refused for good is asked again all the same: the operator may mend what is wrong. */
#define SEEDS_REFUSED KITH_MIN
/* A name is asked again while whoever answered to it lives: it may lead to somebody else by now. The answer has all
 * members in it, so this is seldom. */
#define SEEDS_NAMED (10 * KITH_MIN)

#define SEEDS_LOCAL "ring/seeds" /* local row: those of the token, each with a NUL */

struct seed {
    char *uri;
    kith_time at_us, every_us;
    struct ulid who;      /* answered there when last looked at; zero */
    struct ulid answered; /* the last host that answered this one's hello there; zero: none */
    kith_time named_us;   /* it did so to a name, which is not doubted before then */
    bool of_member;       /* a member was found to be there, since the seed was last added */
};

struct seeds { /* a zeroed one is valid and empty */
    struct seed list[SEEDS_MAX];
    uint32_t n;
    struct ulid self;
    struct buf own; /* this peer's probe addresses, each with a NUL */
};

void seeds_start(struct seeds *s, const struct event_start *start);
void seeds_deinit(struct seeds *s);

enum { SEEDS_BAD_ADDRESS = 1, SEEDS_FULL };
/* Is asked from now on. 0, or SEEDS_FULL. */
int seeds_add(struct seeds *s, kith_time now_us, struct bytes uri);
/* The same as people write it: HOST, HOST:PORT, [V6]:PORT, with or without tcp:// before it; ws://... and ipc:///... as
 * they are. 0, or what is wrong. */
int seeds_try(struct seeds *s, kith_time now_us, struct bytes addr);
/* All of a list as SEEDS_LOCAL has it. */
void seeds_kept(struct seeds *s, kith_time now_us, struct bytes list);
/* One is asked at once, any; the others follow if that does not answer: each that admits a newcomer costs all a row and
 * the newcomer a few connections. */
void seeds_stagger(struct seeds *s, kith_time now_us, struct rng *rng);

/* NULL: none of that URI. */
struct seed *seeds_find(struct seeds *s, struct bytes uri);
/* This member answered there, or this very peer. */
void seeds_answered(struct seed *seed, kith_time now_us, const struct ulid *who);
/* It is this peer's turn to ask, if the seed is wanted. Call it before seeds_wants(), so that a seed that was just
 * added is always asked once. */
bool seeds_has_turn(const struct seed *seed, const struct members *members, struct rng *rng);
/* It is to be asked: no live member is known to answer there. */
bool seeds_wants(const struct seeds *s, struct seed *seed, const struct members *members,
                 kith_time now_us);
/* It was asked, or needed not be. When next: `member`: this peer is in already. */
void seeds_asked(struct seed *seed, kith_time now_us, bool wanted, bool member, struct rng *rng);
/* Lists those at which nobody has answered; false: there are none. */
bool seeds_silent(const struct seeds *s, struct buf *ret_names);
/* There are no others: its own address is not kept at all. */
bool seeds_are_all(const struct seeds *s, const struct ulid *who);
/* When something is due. */
kith_time seeds_deadline(const struct seeds *s);

/* Who has answered at this seed's host by the other transport, TCP or WebSocket; zero: nobody. A token may name a host
 * by the one, and --seed by the other. */
struct ulid seeds_answered_otherwise(const struct seeds *s, const struct seed *seed);

#endif
