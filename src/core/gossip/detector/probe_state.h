#ifndef KITH_GOSSIP_PROBE_STATE_H
#define KITH_GOSSIP_PROBE_STATE_H
/*
 * What this peer knows about another peer's liveness: the outstanding probe, round trips, the time of the last contact,
 * and the other observers' reports. It is a value in a tree, on which detect.c and failure_quorum.c base their
 * decisions.
 *
 * For display, round trips are smoothed as in TCP (Jacobson 1988, RFC 6298), in integers. The timeout is based on the
 * shortest round trip instead: delay from packet loss is no reason to wait longer for a silent member.
 */
#include "core/gossip/detector/rings.h"
#include "lib/base/tree.h"

/* Acks to this many of the latest probes are accepted, however late they are. */
#define PROBE_STATE_NONCES 16

enum observer_report { OBSERVED_NOTHING, OBSERVED_FAILED, OBSERVED_ALIVE };

/* Another observer of the watched member, and its latest report. */
struct observer_slot {
    struct ulid id;
    enum observer_report report;
    kith_time reported_us;
    bool relayed;       /* the report came through a third observer */
    kith_time since_us; /* when it became an observer; 0 if it was in the initial set */
};

struct probe_state {
    struct ulid id;
    TREE_ENTRY(probe_state)
    by_id;                     /* Next to the id and the per-frame fields, for cache locality. */
    kith_time last_contact_us; /* time of the member's last frame of any kind */
    uint64_t route;            /* reply route of its latest probe; 0 if it never sent one */
    bool is_subject;           /* this peer observes (regularly probes) the member */
    bool is_co_observer;       /* the member also observes one of this peer's subjects */
    bool disconnected;         /* the probe connection has closed and not reopened */
    kith_time connected_us;    /* when the probe connection opened; 0 if unknown */
    bool from_previous_run;    /* known from a previous run, with no contact since */
    uint64_t incarnation;      /* the fields below refer to this incarnation */
    kith_time unanswered_since_us;       /* send time of the oldest outstanding probe, or 0 */
    kith_time probed_us;                 /* send time of the latest probe */
    bool suspected;                      /* a probe has timed out */
    uint64_t nonces[PROBE_STATE_NONCES]; /* ring buffer */
    uint32_t probes; /* total sent; the latest is nonces[(probes - 1) % PROBE_STATE_NONCES] */
    uint32_t timer_generation;    /* identifies the current probe timer */
    kith_time report_received_us; /* last failure report received while it is not a subject, or 0 */
    kith_time report_sent_us;     /* when this peer last sent a failure report, or 0 */
    bool verdict_pending;         /* quorum reached; the verdict timer is running */
    kith_time srtt_us;            /* 0 if not measured */
    kith_time base_rtt_us;        /* round trip without loss and queueing; 0 if not measured */
    kith_time lag_us;             /* CPU lag in its last ack (local_health.h) */
    uint64_t remote_digest, local_digest;            /* state digests at its last ack */
    struct observer_slot observers[RINGS_OBSERVERS]; /* its other observers */
    size_t observers_n;
};

TREE_HEAD(probe_state_tree, probe_state);

/* NULL if absent. */
struct probe_state *probe_state_find(struct probe_state_tree *tree, const struct ulid *id);
struct probe_state *probe_state_get_or_add(struct probe_state_tree *tree, const struct ulid *id);
struct probe_state *probe_state_first(struct probe_state_tree *tree);
struct probe_state *probe_state_next(struct probe_state *ps);
void probe_state_drop(struct probe_state_tree *tree, struct probe_state *ps);
void probe_state_clear(struct probe_state_tree *tree);

/* Clears the outstanding probe and any suspicion. */
void probe_state_clear_suspicion(struct probe_state *ps);
/* Discards the other observers' reports, after the incarnation has changed. */
void probe_state_clear_reports(struct probe_state *ps);
/* Replaces the list of observers, omitting `self`. Observers that remain keep their reports. */
void probe_state_set_observers(struct probe_state *ps, const struct ulid *observers, size_t n,
                               const struct ulid *self, kith_time now_us);
/* NULL if absent. */
struct observer_slot *probe_state_find_observer(struct probe_state *ps,
                                                const struct ulid *observer);

/* Records a round trip. `established`: the connection was open when the probe was sent. Other samples include
 * connection setup, and are excluded from the smoothed value. */
void probe_state_record_rtt(struct probe_state *ps, kith_time rtt_us, bool established);
/* The timeout before a member is suspected: the floor plus four round trips, which covers two TCP retransmissions in
 * each direction. It is capped at twice the floor, but is at least the floor plus two round trips. An unmeasured
 * member may be distant and need a connection, so it gets PROBE_STATE_TIMEOUT_FIRST times the floor. */
#define PROBE_STATE_TIMEOUT_FIRST 3
kith_time probe_state_timeout(const struct probe_state *ps, kith_time floor_us);
bool probe_state_nonce_is_recent(const struct probe_state *ps, uint64_t nonce);

#endif
