#ifndef KITH_GOSSIP_CTX_H
#define KITH_GOSSIP_CTX_H
/*
 * The state that the parts of src/core/gossip share: this peer's identity, the resources that it may use, and its
 * counters. There is one per peer. gossip.c owns it, and the parts borrow it for their lifetime.
 *
 * A verdict is a row that declares a member dead, or forgets it (removes it from the member list). A step is the
 * handling of one event.
 */
#include "core/gossip/common/clone_check.h"
#include "core/gossip/common/coordinates.h"
#include "core/gossip/common/newcomers.h"
#include "core/gossip/common/refusal_log.h"
#include "core/gossip/common/transports.h"
#include "core/state/members.h"
#include "core/state/sync.h"
#include "core/state/turn.h"
#include "core/state/votes.h"
#include "lib/base/histogram.h"

/* The counters of `kith host info`. The field names are also the displayed names. */
#define GOSSIP_COUNTS(X)                                                                           \
    X(probes_sent)                                                                                 \
    X(probes_answered) /* acks received, even late ones */                                         \
    X(probes_missed)                                                                               \
    X(probes_received)                                                                             \
    X(probe_late_us)    /* max delay of a probe round */                                           \
    X(suspicions)       /* raised by this peer */                                                  \
    X(suspicions_ended) /* the suspect responded */                                                \
    X(reports_received)                                                                            \
    X(accusations) /* notices sent to members considered dead */                                   \
    X(verdicts_written)                                                                            \
    X(verdicts_withdrawn)                                                                          \
    X(verdicts_refuted) /* the member never stopped: false positive or partition */                \
    X(refutations)      /* own incarnation raised */                                               \
    X(pauses)           /* stalls of this peer */                                                  \
    X(doubt)            /* gauge: Lifeguard local health score */                                  \
    X(lag_us)           /* gauge: how long threads wait for a CPU */                               \
    X(hellos_sent)                                                                                 \
    X(hellos_admitted)                                                                             \
    X(hellos_refused)                                                                              \
    X(rows_received)                                                                               \
    X(rows_new)                                                                                    \
    X(rows_relayed)                                                                                \
    X(broadcasts)                                                                                  \
    X(broadcasts_kept) /* suppressed while isolated */                                             \
    X(subscriptions)   /* gauge */                                                                 \
    X(repairs_asked)   /* after a digest mismatch */                                               \
    X(neighbours)      /* gauge; 0 in full view */                                                 \
    X(links_made)                                                                                  \
    X(links_ended)                                                                                 \
    X(tree_parents)      /* parent changes */                                                      \
    X(tree_cuts)         /* parent lost with no other path */                                      \
    X(tree_heirs)        /* handovers to a better root */                                          \
    X(payloads_received) /* broadcasts, including duplicates */                                    \
    X(payloads_new)      /* received for the first time */                                         \
    X(payloads_pulled)   /* received in response to a graft */                                     \
    X(grafts_sent)                                                                                 \
    X(grafts_answered)                                                                             \
    X(payloads_missed)  /* announced, but left to repair */                                        \
    X(convergence_late) /* rows that took over GOSSIP_SLOW_CONVERGENCE to arrive */                \
    X(tombstones)       /* gauge: deleted rows awaiting confirmation */                            \
    X(tombstones_collected)

#define GOSSIP_SLOW_CONVERGENCE (5 * KITH_SEC) /* the threshold for slow in deploy/prometheus */

struct gossip_counts {
#define GOSSIP_COUNT_FIELD(name) uint64_t name;
    GOSSIP_COUNTS(GOSSIP_COUNT_FIELD)
#undef GOSSIP_COUNT_FIELD
};

/* Recent round trips from the failure detector, used to find nearby members. */
#define GOSSIP_RTT_SAMPLES 16
struct gossip_rtt_sample {
    struct ulid id;
    kith_time rtt_us;
};

struct gossip_ctx {
    struct members *members; /* borrowed */
    struct sync *sync;       /* borrowed */
    struct clone_check *clone_check;
    struct coordinates *coordinates;
    struct transports *transports;
    struct ulid self, boot_id;
    bool wan, insecure;
    bool is_member; /* has joined a cluster: the keys are known and the member row is written */
    bool leaving;   /* has announced its departure */
    /* A newly admitted peer opens no long-lived connections before this time. 0 for other peers. */
    kith_time connect_after_us;
    kith_time connect_after_max_us; /* upper limit when further joins postpone connect_after_us */
    /* The seed that admitted this peer. It is sent membership changes until connect_after_us. */
    struct buf seed_uri;
    bool frame_from_seed; /* this step's frame came from that seed */
    struct newcomers newcomers;
    struct first_start first_start; /* membership/first_start.h */
    uint64_t store_id;              /* member_row.store */
    uint64_t forgotten_stamp;  /* stamp of the last verdict that forgot this peer, see rejoin.h */
    bool must_rejoin;          /* all rows must be dropped, and the daemon restarted */
    bool frame_is_unicast;     /* this step's frame was sent directly, not through a PUB */
    kith_time last_contact_us; /* time of the last frame from any other member */
    /* How long this host's threads wait for a CPU, and the resulting extension of timeouts
     * (detector/local_health.h). Without it, an overloaded host would time out on slow responses and retry, which
     * keeps all hosts overloaded. */
    kith_time cpu_lag_us, extra_timeout_us;
    kith_time surge_until_us;   /* end of a surge of instance starts (gossip_begin_surge()) */
    kith_time healthy_since_us; /* since when most probes are acked on time; 0 if they are not */
    bool frame_is_push;         /* this step's frame was a push of rows */
    bool live_changes;          /* this step's rows are live changes, not repair */
    struct gossip_rtt_sample rtt_samples[GOSSIP_RTT_SAMPLES];
    /* Moving average of the fraction of probe acks that were delayed by apparent packet loss, in 1/65536. */
    int32_t late_ack_ratio;
    uint32_t rtt_samples_n; /* total recorded; rtt_samples is a ring buffer */
    struct refusal_log refusal_log;
    struct gossip_counts counts;
    /* Delay from a row's write timestamp to its arrival at this peer. */
    struct histogram convergence;
};

/* A member's address for this role; empty if the member or the address is unknown. */
struct bytes gossip_ctx_member_uri(const struct gossip_ctx *c, const struct ulid *id,
                                   enum addr_role role);
/* A member's display name. Falls back to its id, which is written to `mem`. */
struct bytes gossip_ctx_member_name(const struct gossip_ctx *c, const struct ulid *id,
                                    struct ulid_text *mem);
bool gossip_ctx_is_alive(const struct gossip_ctx *c, const struct ulid *id);
/* Records whether a probe ack was late enough to suggest packet loss. The half-life is 22 samples. */
void gossip_ctx_record_ack(struct gossip_ctx *c, bool late);
/* Whether about 30 % or more of the acks are late. For comparison, 10 % packet loss delays a fifth of the acks, and
 * 30 % loss delays half. */
bool gossip_ctx_has_packet_loss(const struct gossip_ctx *c);
static inline bool gossip_ctx_is_surging(const struct gossip_ctx *c, kith_time now_us)
{
    return now_us < c->surge_until_us;
}
/* The number of other live members. Correct even if this peer is considered dead. */
size_t gossip_ctx_count_others(const struct gossip_ctx *c);
void gossip_ctx_record_rtt(struct gossip_ctx *c, const struct ulid *id, kith_time rtt_us);
/* A random live member other than this peer, or NULL. */
const struct member *gossip_ctx_random_alive(const struct gossip_ctx *c, struct turn *t);
/* A random dead member that is not forgotten, or NULL. */
const struct member *gossip_ctx_random_dead(const struct gossip_ctx *c, struct turn *t);
/* Writes a verdict that forgets a member that is not alive. The verdict covers the member's current incarnation, so
 * it may rejoin. With `permanent`, it covers all incarnations, even if the member's rows still circulate. Returns 0,
 * or the error of state_put(). */
int gossip_ctx_forget_member(const struct gossip_ctx *c, struct turn *t, const struct member *m,
                             bool permanent, const char *why);

#endif
