#ifndef KITH_STATE_SYNC_H
#define KITH_STATE_SYNC_H
/*
 * Anti-entropy: repairs what pushes missed, and brings a joining peer up to date.
 *
 * One side sends requests and the other responds (messages: proto/state.toml, 31 to 38). The responder keeps no state
 * between frames, so a lost or duplicated frame, a restart or a concurrent change costs only another request. The
 * requester descends the digest tree from the root into the nodes that differ (Merkle, 1987; digest.h explains how
 * nodes are named, and why the names are valid on any peer):
 *
 * - a node with many remote rows: compare its children;
 * - a node with few remote rows: compare row by row, request the rows that are missing or different here, and send
 *   those that are missing there. The remote version is merged, and if the local one wins, it is sent;
 * - a node that is (nearly) empty here: stream it in key-hash order, a frame at a time. This is the snapshot of a
 *   joining peer. It resumes after an interruption, since the rows that have arrived no longer differ;
 * - a node that is empty there: send it, a frame at a time.
 *
 * If two peers start comparing with each other concurrently, the one with fewer rows continues, and declines the
 * other's request. A peer that gets a request from one with far more rows becomes the requester instead.
 *
 * Limits: SYNC_FRAME_BYTES of records in a frame (a larger record is sent alone), SYNC_IN_FLIGHT_MAX requests in flight
 * in a session, and SYNC_SESSIONS sessions, one for each other peer. An unanswered request is sent SYNC_TRIES times in
 * total; then the session ends, and a later one starts again.
 *
 * A locally written row is sent only once it is on disk.
 */
#include "core/state/members.h"
#include "core/state/turn.h"

/* Mean interval between comparisons with a random live member. Each interval has a jitter of 50 % either way. */
#define SYNC_EVERY               (2 * KITH_SEC)
#define SYNC_EVERY_INFREQUENT    (30 * KITH_SEC)
#define SYNC_QUIET               (3 * KITH_SEC)
#define SYNC_SKIPS_MAX           9u
#define SYNC_SESSIONS_INFREQUENT 2u
#define SYNC_TIMEOUT             (3 * KITH_SEC)
#define SYNC_LAG_FACTOR          6
#define SYNC_TRIES               3u
#define SYNC_SESSIONS            4u
#define SYNC_IN_FLIGHT_MAX       4u
#define SYNC_FRAME_BYTES         65536u
#define SYNC_SMALL_RECORDS       32u

struct sync;

struct sync *sync_new(const struct members *members);
void sync_free(struct sync *s);

/* Starts a comparison with the member at `bulk_uri`, for example after joining, after a partition heals, or when the
 * member reports more rows. Does nothing if that session is already open or the session limit is reached; the
 * periodic comparisons then catch up. */
void sync_with(struct sync *s, struct turn *t, struct bytes bulk_uri);
/* False if the frame is not a sync message. */
bool sync_receive(struct sync *s, struct turn *t, const struct incoming *in);
/*
 * Selects the mode for large clusters, where each comparison with a random member costs a connection. Periodic
 * comparisons then run every SYNC_EVERY_INFREQUENT, with at most SYNC_SESSIONS_INFREQUENT sessions. While rows are
 * changing, a comparison is postponed by SYNC_QUIET, at most six times, since it would fetch rows that are already in
 * flight. This suffices because neighbours and observers exchange digests anyway, which triggers targeted comparisons.
 */
void sync_set_infrequent(struct sync *s, bool infrequent);
/* `lag_us`: how long the threads of this host wait for a CPU if it is overloaded, else 0. Such a host waits
 * SYNC_LAG_FACTOR times that longer for a response. It sends, and requests by key, at most SYNC_SMALL_RECORDS records
 * in a frame: merging a full frame is one step, which would keep it from answering probes for many seconds. */
void sync_set_overload(struct sync *s, kith_time lag_us);
/* Call when a neighbour has reported the same digest as this peer has. If comparisons are infrequent and this peer
 * has caught up, the next periodic comparison is skipped, at most SYNC_SKIPS_MAX times in a row. The neighbours
 * connect all peers, so a row that this peer lacks makes some pair of neighbours differ, and they repair it. */
void sync_on_equal_digest(struct sync *s);
void sync_on_timer(struct sync *s, struct turn *t);
kith_time sync_deadline(const struct sync *s);
/* Whether this peer has completed a comparison since its start, and so has all rows that another peer had. A
 * declined request does not count, except with earlier releases, which do not report that they declined. */
bool sync_has_caught_up(const struct sync *s);

/* For `kith host info` and tests. */
struct sync_counts {
    uint64_t started, finished, given_up; /* sessions */
    uint64_t requested, retried, served;  /* requests sent, retransmitted, and served */
    uint64_t rows_in, rows_out;           /* records in responses and pushes */
    uint64_t refused;                     /* invalid or unauthorized frames */
};
const struct sync_counts *sync_counts(const struct sync *s);

#endif
