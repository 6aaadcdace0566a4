#ifndef KITH_GOSSIP_SEEDS_H
#define KITH_GOSSIP_SEEDS_H
/*
 * The addresses to which a peer sends hello to join its cluster or reconnect to it: those given at startup, in the
 * token and by `kith host join`. Each is retried until a live member responds there, and again when that member is
 * gone. So two single-host clusters that started together find each other, and so do the sides of a partition. If all
 * hosts have new addresses, they find each other through the seeds that are DNS names.
 *
 * A member that responds at a DNS name, or behind a router, does not list that seed among its addresses. It is assumed
 * to stay there for SEEDS_NAME_TTL. It may be this peer itself, which then receives its own hello. A seed that is one
 * of this peer's own addresses is excluded immediately.
 *
 * All members usually have the same seeds, and each response lists all members. If all of them retried a lost seed, it
 * would be overloaded when it returns, and be declared dead again. So only about SEEDS_RETRYING_PEERS of them do.
 */
#include "core/state/members.h"
#include "core/wire/event.h"
#include "lib/base/buf.h"
#include "lib/base/rng.h"

#define SEEDS_MAX            128
#define SEEDS_RETRYING_PEERS 8
/* Bounds of the exponential backoff between hellos to a seed. */
#define SEEDS_BACKOFF_MIN (200 * KITH_MS)
#define SEEDS_BACKOFF_MAX (4 * KITH_SEC)
/* Timer slack for rechecking a seed that has responded, so that the check can share another wakeup. */
#define SEEDS_SLACK   KITH_SEC
#define SEEDS_STAGGER (100 * KITH_MS) /* at startup, the delay from one seed's hello to the next */
/* A seed is retried even after a final refusal, because the operator may fix the cause. */
#define SEEDS_REFUSED_DELAY KITH_MIN
/* A DNS name is contacted again even while its member is alive, because it may resolve to another host by now. The
 * interval is long, since the response lists all members. */
#define SEEDS_NAME_TTL (10 * KITH_MIN)

#define SEEDS_LOCAL "ring/seeds" /* local row: the token's seeds, each NUL-terminated */

struct seed {
    char *uri;
    kith_time next_check_us, backoff_us;
    struct ulid member;        /* the member at this address at the last check, or zero */
    struct ulid responder;     /* the last host that responded to a hello here, or zero */
    kith_time name_expires_us; /* until then `member` need not list this address */
    bool had_member;           /* a member was found here since the seed was last added */
};

struct seeds { /* valid and empty when zeroed */
    struct seed list[SEEDS_MAX];
    uint32_t n;
    struct ulid self;
    struct buf own_uris; /* this peer's probe addresses, each NUL-terminated */
};

void seeds_start(struct seeds *s, const struct event_start *start);
void seeds_deinit(struct seeds *s);

enum { SEEDS_BAD_ADDRESS = 1, SEEDS_FULL };
/* Adds a seed, or resets its backoff. Returns 0 or SEEDS_FULL. */
int seeds_add(struct seeds *s, kith_time now_us, struct bytes uri);
/* Like seeds_add(), for an address from a user: HOST, HOST:PORT or [V6]:PORT, with an optional tcp:// prefix.
 * ws://... and ipc:///... are used unchanged. Can also return SEEDS_BAD_ADDRESS. */
int seeds_add_address(struct seeds *s, kith_time now_us, struct bytes addr);
/* Adds all seeds of a list in the format of SEEDS_LOCAL. */
void seeds_add_stored(struct seeds *s, kith_time now_us, struct bytes list);
/* Schedules a random seed immediately and the others at intervals, in case it does not respond. Each seed that
 * admits a newcomer broadcasts a row, and costs the newcomer a few connections. */
void seeds_stagger(struct seeds *s, kith_time now_us, struct rng *rng);

/* NULL if no seed has this URI. */
struct seed *seeds_find(struct seeds *s, struct bytes uri);
/* Records that `who`, which may be this peer, responded at the seed. */
void seeds_record_response(struct seed *seed, kith_time now_us, const struct ulid *who);
/* Decides at random whether this peer is among those that retry a lost seed. Call it before seeds_needs_hello(), so
 * that a new seed is always contacted once. */
bool seeds_may_retry(const struct seed *seed, const struct members *members, struct rng *rng);
/* True if no live member is known at the seed's address. Updates seed->has_joined. */
bool seeds_needs_hello(const struct seeds *s, struct seed *seed, const struct members *members,
                       kith_time now_us);
/* Schedules the seed's next check, with exponential backoff while `needs_hello` is set. `has_joined`: this peer is
 * already a member. */
void seeds_reschedule(struct seed *seed, kith_time now_us, bool needs_hello, bool has_joined,
                      struct rng *rng);
/* Appends the URIs of the seeds without a known member. Returns false if there are none. */
bool seeds_list_unreachable(const struct seeds *s, struct buf *ret_names);
/* Whether all seeds lead to `who`. Also true for an empty list, since this peer's own addresses are never added. */
bool seeds_all_lead_to(const struct seeds *s, const struct ulid *who);
kith_time seeds_deadline(const struct seeds *s);

/* Returns the peer that responded at this seed's host over the other transport (TCP or WebSocket), or zero. A token
 * and --seed may name one host with different transports. */
struct ulid seeds_alias_responder(const struct seeds *s, const struct seed *seed);

#endif
