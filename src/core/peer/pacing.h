#ifndef KITH_PEER_PACING_H
#define KITH_PEER_PACING_H
/*
 * Limits how often a host broadcasts the rows of starting instances while the whole cluster does the same.
 *
 * Every host handles every broadcast, and an instance takes several steps to start. So during a surge of such rows a
 * host holds its own back while more of them are likely: while its instances change, placements arrive, or it has a
 * backlog. The steps of all its instances then share one broadcast, and a row that is replaced meanwhile is never sent.
 * The wait ends early once every slot is placed and the host's instances run.
 *
 * Only routine rows wait to be sent and stored: network coordinates, and the rows of instances during their first
 * start. Any other row is stored immediately, and so is the start of a process. Any other row of this host, a change of
 * membership, and any other effect that needs the disk also end the wait for the broadcast. So decisions and failures
 * are never delayed.
 */
#include "core/state/merge.h"
#include "core/wire/effect.h"
#include "lib/base/token_bucket.h"

/* A surge begins above this many start-related rows per second, in a cluster with at least this many members. */
#define PACING_SURGE_ROWS    100
#define PACING_SURGE_MEMBERS 16
#define PACING_SURGE_LINGER  (1500 * KITH_MS) /* a surge lasts this long after its last row */
/* Overloaded hosts receive rows below that rate. So for this long after the rate was last exceeded, a backlog or any
 * start-related row continues the surge. During a backlog, each such row counts as exceeding the rate. */
#define PACING_RESUME_WINDOW (20 * KITH_SEC)
/* On an overloaded host every start-related row counts as exceeding the rate, and the surge is extended by this
 * multiple of the host's lag. */
#define PACING_LAG_FACTOR 3
/* The longest wait grows with the number of live members. Without a backlog it stays below SLOT_REPORT_WAIT,
 * because the surge may have ended on the other hosts. */
#define PACING_PER_MEMBER  (100 * KITH_MS)
#define PACING_MAX         (10 * KITH_SEC)
#define PACING_BACKLOG_MAX (30 * KITH_SEC)
/* Rows that stay unstored for STORE_WATCH_STALL_SAMPLES seconds would look like a hung disk. */
#define PACING_STORE_MAX (4 * KITH_SEC)

struct pacing { /* valid when zeroed */
    struct token_bucket rows;
    kith_time surge_until_us, resumable_until_us, max_wait_us;
    kith_time changing_until_us; /* until then this host is likely to write more rows */
    kith_time backlog_until_us;
    kith_time lag_us;          /* gossip_overload_us(); the caller keeps it current */
    kith_time stored_us;       /* time of the last batch */
    kith_time unsent_since_us; /* time of this host's oldest unsent row */
    kith_time due_us;          /* when the wait ends; 0: nothing waits */
    bool has_unsent, must_store, urgent, expects_starts;
    bool progressed; /* a placement or a local instance has changed since pacing_take_progress() */
};

struct paced_row {
    bool routine;        /* the row may be delayed */
    bool start_related;  /* counts towards a surge: a service, placement or starting instance */
    bool own;            /* this host wrote it */
    bool member_changed; /* it changed the state of a member */
};

enum pacing_action { PACING_WAIT, PACING_STORE, PACING_PUSH_AND_STORE };

/* Sets `routine` and `start_related`. */
struct paced_row pacing_classify(const struct row *row);

/* Records a changed row. `members` is the number of live members. */
void pacing_add_row(struct pacing *p, struct paced_row row, size_t members, kith_time now_us);
/* Call it while many announced broadcasts are missing. It prolongs a recent surge, and keeps this host's rows
 * waiting. */
void pacing_record_backlog(struct pacing *p, kith_time now_us);
/* Ends the wait if one of a step's effects depends on the next batch, whose token is `token`. */
void pacing_check_effects(struct pacing *p, const struct effects *effects, uint64_t token);
/* Whether rows wait for further starts, and those have progressed since the last call. */
bool pacing_take_progress(struct pacing *p, kith_time now_us);
/* Call it after such progress. The wait ends when no more starts are `expected`, but only once: each instance writes
 * another row after its `min_up`, and those should share a broadcast too. */
void pacing_expect_starts(struct pacing *p, bool expected);
/* Makes the next pacing_decide() push (broadcast) and store the pending rows. */
void pacing_set_urgent(struct pacing *p);

/* Returns the action that the caller must take now. `unstored`: the next batch is not empty. */
enum pacing_action pacing_decide(struct pacing *p, bool unstored, kith_time now_us);
/* Call it instead of pacing_decide() while the disk accepts no batch. It clears the deadline. */
void pacing_suspend(struct pacing *p);
kith_time pacing_deadline(const struct pacing *p);

#endif
