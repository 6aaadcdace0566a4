#ifndef KITH_SIM_MEASURE_H
#define KITH_SIM_MEASURE_H
/*
 * The measurements of a run, in addition to its safety checks: how long until every survivor knows of a death, how long
 * a change takes to reach each peer and in how many copies, which live peers were declared dead, what each peer sent,
 * how many connections it held, and how long until all have the same view again.
 *
 * It observes only a peer's state (its derived members and the rows that it writes to its disk), never the causes. All
 * times are virtual. It decides and changes nothing: a run is the same without it.
 *
 * Death: a daemon exits, for any reason. One that restarts before all survivors know is not counted. death_suspected is
 * when the first observer sends a failure report, death_found when the first peer considers it dead, death_known when
 * each other peer does, and verdict_spread the time between the last two.
 *
 * False verdict: when the verdict was first written, its subject was running, not paused, not impaired, and not
 * partitioned from the writer in either direction, unless the writer was impaired. A peer is impaired while it cannot
 * receive, cannot send, or loses at least half of its packets. Verdicts about it are then not mistakes.
 *
 * Flap: a running peer becomes dead in the view of another that is not impaired. For each peer, the observer that saw
 * the most flaps counts.
 *
 * One view: all running peers consider each other alive, at the incarnation with which they started or a later one, and
 * consider no other peer alive. So a restarted peer counts only once the others have learned of it, and a peer that
 * should have restarted but did not never counts.
 *
 * Split: a network partition. All running peers on both sides should consider each other dead by the time it heals. A
 * pair counts once for each of its two peers.
 *
 * Copies: the frames received by a peer that contain the changed record.
 *
 * load_age: the age of a host's load in the view of each other host, while both run. load_age_needed: the same for an
 * endpoint, on the hosts that run a service that needs it. Each peer is sampled every MEASURE_LOADS_EVERY, and ages are
 * in tenths of a second.
 *
 * placed: the time from the last `apply` of a scenario until a host has on its disk a placement for every slot that any
 * host has one for. placed_slots is the number of those slots. healthy and healthy_slots: the same for the slots whose
 * instance has been healthy.
 *
 * Bytes: of frames, including the envelope, without the overhead of TCP, ZMTP and CURVE. A published frame counts once
 * for each subscriber. sent_worst_kind_*: those of the peer that sent most.
 *
 * Connections: the maximum at any moment, outgoing and incoming. connections_worst_*: those of the peer that had most,
 * at that moment, by socket and by the side that opened them.
 */
#include "core/state/loads.h"
#include "core/state/members.h"
#include "sim/net.h"

#define MEASURE_LOADS_EVERY (3 * KITH_SEC)
/* The maximum number of hosts whose load is sampled per peer. Larger clusters use a stride, with an offset that
 * depends on the peer. */
#define MEASURE_LOADS_MAX 1000u

struct measure;

/* `net` is borrowed, to query partitions. Frames and connections are counted from `from_us` on. */
struct measure *measure_new(uint32_t hosts, const struct net *net, kith_time from_us);
void measure_free(struct measure *m);

void measure_set_node(struct measure *m, uint32_t host, const struct ulid *node);
/* Records that a daemon starts or exits. After a start, call measure_record_view() with its members. */
void measure_set_running(struct measure *m, uint32_t host, bool runs, kith_time now_us);
void measure_record_view(struct measure *m, uint32_t host, const struct members *members,
                         kith_time now_us);
/* For state machines without a struct members: records a change in the host's view of `subject`. */
void measure_on_member_state(struct measure *m, uint32_t host, uint32_t subject, bool alive,
                             uint64_t incarnation, kith_time now_us);
void measure_set_paused(struct measure *m, uint32_t host, bool paused, kith_time now_us);
/* Call when a partition begins, and just before all partitions are healed. */
void measure_on_partition(struct measure *m, kith_time now_us);
void measure_on_heal(struct measure *m);
/* The host is about to be killed and restarted. Until then the cluster does not count as having one view. */
void measure_expect_restart(struct measure *m, uint32_t host, kith_time now_us);
/* Starts measuring the time until the cluster has one view. */
void measure_start_view_timer(struct measure *m, const char *what, kith_time now_us);
/* Starts tracking a row that a client's request to this host will write. */
void measure_track_write(struct measure *m, uint32_t host, struct bytes storage_key,
                         kith_time now_us);

void measure_on_step(struct measure *m, uint32_t host, const struct effects *effects,
                     const struct members *members, kith_time now_us);
/* Samples the age of the load reports that the host has. Does nothing before from_us, or within MEASURE_LOADS_EVERY
 * of the last sample. `own_us` is the time by the peer's own clock. */
void measure_sample_loads(struct measure *m, uint32_t host, const struct loads *loads,
                          const struct state *state, kith_time now_us, kith_time own_us);
void measure_on_apply(struct measure *m, kith_time now_us);
/* The batches up to `token` are on the host's disk. */
void measure_on_stored(struct measure *m, uint32_t host, uint64_t token, kith_time now_us);
void measure_on_receive(struct measure *m, uint32_t host, struct bytes frame, kith_time now_us);
void measure_on_send(struct measure *m, uint32_t from, uint32_t to, struct bytes frame,
                     kith_time now_us);
void measure_on_connection(struct measure *m, uint32_t from, uint32_t to, enum net_role role,
                           bool up);

/* One line of the result. Values are in `unit`. */
struct measure_row {
    const char *name;
    const char *unit; /* "ms", "B/s", "" */
    uint64_t n;       /* samples */
    /* Samples that never occurred, such as a host that never learned of a death. */
    uint64_t missing;
    double mean, p50, p99, p999, max;
};

/* A verdict is the replicated row in which `writer` declares `subject` dead. */
struct measure_false_verdict {
    uint32_t subject, writer;
    kith_time at_us;
    kith_time resumed_us; /* time since the subject resumed; -1 if it never paused */
    uint32_t holders;     /* other hosts that accepted the verdict, excluding impaired ones */
};
#define MEASURE_FALSE_VERDICTS_MAX 32

struct measure_result {
    struct measure_row rows[128];
    size_t rows_n;
    /* the first MEASURE_FALSE_VERDICTS_MAX */
    struct measure_false_verdict false_verdicts[MEASURE_FALSE_VERDICTS_MAX];
    size_t false_verdicts_n;
    char *names[128]; /* generated row names; owned */
    size_t names_n;
};

void measure_finish(struct measure *m, kith_time now_us, struct measure_result *ret);
void measure_result_deinit(struct measure_result *r);

#endif
