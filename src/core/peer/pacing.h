#ifndef KITH_PEER_PACING_H
#define KITH_PEER_PACING_H
/*
 * Limits how often a host broadcasts the rows of starting instances while the whole cluster does the same.
 *
 * Every host handles every broadcast, and an instance takes several steps to start. So during a surge of such rows a
 * host holds its own back while more of them are likely: while its instances change, placements arrive, or it has a
 * backlog. The steps of all its instances then share one broadcast, and a row that is replaced meanwhile is never sent.
 * Hosts that keep up are delayed by PACING_SURGE_LASTS, and overloaded ones get the time to work off their backlog.
 *
 * Only routine rows wait, to be sent and to be stored: network coordinates, and those of instances on the way to their
 * first start. Any other row is stored at once, and so is the start of a process. Any other row of this host, a change
 * of membership, and any other effect that needs the disk also end the wait for the broadcast. So no decision and no
 * failure is reported later.
 */
#include "core/state/merge.h"
#include "core/wire/effect.h"
#include "lib/base/token_bucket.h"

/* A surge: more rows of starts a second than this, in a cluster of at least so many. */
#define PACING_SURGE_ROWS    100
#define PACING_SURGE_MEMBERS 16
#define PACING_SURGE_LASTS   (1500 * KITH_MS) /* after its last row */
/* Overloaded hosts get rows more slowly than that rate. So for this long after the last row too many, a backlog or any
 * further row of a start continues the surge. During its backlog, each such row counts as one too many. */
#define PACING_SURGE_RESUMES (20 * KITH_SEC)
/* On an overloaded host every row of a start is one too many, and the surge lasts longer by so many times its lag. */
#define PACING_SURGE_LAGS 3
/* The longest wait grows with the number of live members. Without a backlog it stays below VACANCY_UNHEARD, because the
 * surge may have ended on the other hosts. */
#define PACING_PER_MEMBER  (100 * KITH_MS)
#define PACING_MAX         (10 * KITH_SEC)
#define PACING_BACKLOG_MAX (30 * KITH_SEC)
/* Rows that stay unstored for STORE_WATCH_STILL seconds would look like a hung disk. */
#define PACING_STORE_MAX (4 * KITH_SEC)

struct pacing { /* a zeroed one is valid */
    struct token_bucket rows;
    kith_time surge_until_us, resumable_until_us, interval_us;
    kith_time changing_until_us; /* more own rows are likely */
    kith_time backlog_until_us;
    kith_time overload_us;  /* gossip_overload(); the caller keeps it current */
    kith_time stored_us;    /* the last batch */
    kith_time own_since_us; /* the oldest own row that waits */
    kith_time due_us;       /* when the wait ends; 0: nothing waits */
    bool has_own, must_store, urgent;
};

struct paced_row {
    bool routine;  /* it may wait */
    bool of_start; /* it counts towards a surge: a service, a placement or a starting instance */
    bool own;      /* this host wrote it */
    bool moved_member; /* it changed the state of a member */
};

enum pacing_action { PACING_WAIT, PACING_STORE, PACING_PUSH_AND_STORE };

/* Sets `routine` and `of_start`. */
struct paced_row pacing_classify(const struct row *row);

/* A row has changed. `members`: the live ones. */
void pacing_add(struct pacing *p, struct paced_row row, size_t members, kith_time now_us);
/* Many announced broadcasts have not arrived: a recent surge goes on, and own rows keep waiting. */
void pacing_see_backlog(struct pacing *p, kith_time now_us);
/* The effects of a step. `token` is that of the next batch. */
void pacing_see_effects(struct pacing *p, const struct effects *effects, uint64_t token);
/* The next decision does not wait. */
void pacing_hurry(struct pacing *p);

/* What to do now; the caller must do it. `unstored`: the next batch is not empty. */
enum pacing_action pacing_decide(struct pacing *p, bool unstored, kith_time now_us);
/* Instead of that while the disk takes no batch: there is no deadline until the next decision. */
void pacing_suspend(struct pacing *p);
kith_time pacing_deadline(const struct pacing *p);

#endif
