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
 * Definitions:
 *
 * - death: a daemon exits, for any reason. One that restarts before all survivors know is not counted. death_suspected
 *   is when the first observer reports to another that it misses the peer, death_found when the first peer considers it
 *   dead, death_known when each other peer does, and verdict_spread the time between the last two.
 * - false verdict: when the verdict was first written, its subject was running, not paused, and able to reach the
 *   writer: it was not partitioned from the writer in both directions, and not "odd". A peer is odd while it is deaf or
 *   dumb, or loses at least half of its packets. Verdicts about it are then not mistakes.
 * - flap: a running peer becomes dead in the view of another that is not odd. For each peer, the other peer that saw
 *   the most flaps counts.
 * - one view: all running peers consider each other alive, at the incarnation with which they started or a later one,
 *   and consider no other peer alive. So a restarted peer counts only once the others have learned of it, and a peer
 *   that should have restarted but did not never counts.
 * - split: a network partition. All running peers on both sides should consider each other dead by the time it heals. A
 *   pair counts once for each of its two peers.
 * - copies: the frames received by a peer that contain the changed record.
 * - load_age: the age of a host's load in the view of each other host, while both run. load_age_needed: the same for an
 *   endpoint, on the hosts that run a service that needs it. Each peer is sampled every MEASURE_LOADS_EVERY, and ages
 *   are in tenths of a second.
 * - placed: the time from the last `apply` of a scenario until a host has on its disk a placement for every slot that
 *   any host has one for. placed_slots is the number of those slots. healthy and healthy_slots: the same for the slots
 *   whose instance has been healthy.
 * - bytes: of frames, including the envelope, without the overhead of TCP, ZMTP and CURVE. A published frame counts
 *   once for each subscriber. sent_worst_kind_*: those of the peer that sent most.
 * - connections: the maximum at any moment, outgoing and incoming. connections_worst_*: those of the peer that had
 *   most, at that moment, by socket and by the side that opened them.
 */
#include "core/state/loads.h"
#include "core/state/members.h"
#include "sim/net.h"

#define MEASURE_LOADS_EVERY (3 * KITH_SEC)
/* Each peer looks at so many others: beyond it at every second one, at every third, each at others. */
#define MEASURE_LOADS_MAX 1000u

struct measure;

/* net: to ask who is cut off; borrowed. Frames and connections are counted from from_us on. */
struct measure *measure_new(uint32_t hosts, const struct net *net, kith_time from_us);
void measure_free(struct measure *m);

void measure_host(struct measure *m, uint32_t host, const struct ulid *node);
/* The daemon starts or ends; when it has started, measure_view() says what it believes. */
void measure_runs(struct measure *m, uint32_t host, bool runs, kith_time now_us);
void measure_view(struct measure *m, uint32_t host, const struct members *members,
                  kith_time now_us);
/* For machines that keep no members: what it believes of another changed. */
void measure_belief(struct measure *m, uint32_t host, uint32_t subject, bool alive,
                    uint64_t incarnation, kith_time now_us);
void measure_pauses(struct measure *m, uint32_t host, bool paused, kith_time now_us);
/* A cut begins; all cuts are about to be healed. */
void measure_cut(struct measure *m, kith_time now_us);
void measure_heals(struct measure *m);
/* It is about to be killed and started again: until then nobody's view of it is right. */
void measure_bounces(struct measure *m, uint32_t host, kith_time now_us);
/* From here on it is measured how long it takes until all that run see each other as they run now, and nobody else. */
void measure_mark(struct measure *m, const char *what, kith_time now_us);
/* A client asks this host for a change that writes this row. */
void measure_write(struct measure *m, uint32_t host, struct bytes storage_key, kith_time now_us);

void measure_step(struct measure *m, uint32_t host, const struct effects *effects,
                  const struct members *members, kith_time now_us);
/* Now and then: what is known here of how busy all are. Does nothing before from_us and when it is too early.
 * own_us: the present by the peer's own clock. */
void measure_loads(struct measure *m, uint32_t host, const struct loads *loads,
                   const struct state *state, kith_time now_us, kith_time own_us);
void measure_applied(struct measure *m, kith_time now_us);
/* The batches up to `token` are on the host's disk. */
void measure_stored(struct measure *m, uint32_t host, uint64_t token, kith_time now_us);
void measure_received(struct measure *m, uint32_t host, struct bytes frame, kith_time now_us);
void measure_sent(struct measure *m, uint32_t from, uint32_t to, struct bytes frame,
                  kith_time now_us);
void measure_connection(struct measure *m, uint32_t from, uint32_t to, enum net_role role, bool up);

/* One line of the result. Values are in `unit`; times in ms with three decimals, so in us here. */
struct measure_row {
    const char *name;
    const char *unit; /* "ms", "B/s", "" */
    uint64_t n;       /* samples */
    uint64_t missing; /* that never came: who does not know of a death at the end, ... */
    double mean, p50, p99, p999, max;
};

struct measure_false {
    uint32_t subject, writer;
    kith_time at_us;
    kith_time resumed_us; /* how long the subject had been running again; -1: it never paused */
    uint32_t holders;     /* who else took it over, the odd ones left out */
};
#define MEASURE_FALSE_KEPT 32

struct measure_result {
    struct measure_row rows[128];
    size_t rows_n;
    struct measure_false wrong[MEASURE_FALSE_KEPT]; /* the first */
    size_t wrong_n;
    char *names[128]; /* of rows, where they had to be made */
    size_t names_n;
};

void measure_finish(struct measure *m, kith_time now_us, struct measure_result *ret);
void measure_result_deinit(struct measure_result *r);

#endif
