#ifndef KITH_PEER_PACING_H
#define KITH_PEER_PACING_H
/*
 * Limits how often a host broadcasts the rows of starting instances while the whole cluster does the same.
 *
 * Every host handles every broadcast, and an instance takes several steps to start. So during a surge of such rows a
 * host leaves an interval between its broadcasts. The steps of all its instances share one, and a row that is replaced
 * meanwhile is never sent. The wait also ends with the surge. Hosts that keep up are therefore delayed only briefly,
 * and overloaded ones get the time to work off what is already on its way.
 *
 * Only routine rows wait, to be sent and to be stored: those of instances on the way to their first start. Any other
 * row is stored at once, and so is the start of a process. Any other row of this host, a change of membership, and any
 * other effect that needs the disk also end the wait for the broadcast. So no decision and no failure is reported
 * later.
 */
#include "base/token_bucket.h"
#include "state/merge.h"
#include "wire/effect.h"

/* A surge: more placements and routine rows a second than this, in a cluster of at least so many. */
#define PACING_SURGE_ROWS    100
#define PACING_SURGE_MEMBERS 16
#define PACING_SURGE_LASTS   (1500 * KITH_MS) /* after the last row too many */
/* The interval grows with the number of live members. */
#define PACING_PER_MEMBER (40 * KITH_MS)
#define PACING_MAX        (4 * KITH_SEC)

struct pacing { /* a zeroed one is valid */
    struct token_bucket rows;
    kith_time surge_until_us, interval_us;
    kith_time stored_us, pushed_us; /* the last batch, and the last broadcast */
    kith_time due_us;               /* when the wait ends; 0: nothing waits */
    bool has_own, must_store, urgent;
};

struct paced_row {
    bool routine, placement;
    bool own;          /* this host wrote it */
    bool moved_member; /* it changed the state of a member */
};

enum pacing_action { PACING_WAIT, PACING_STORE, PACING_PUSH_AND_STORE };

bool pacing_is_routine(const struct row *row);

/* A row has changed. `members`: the live ones. */
void pacing_add(struct pacing *p, struct paced_row row, size_t members, kith_time now_us);
/* More rows are on their way: a surge that has not ended goes on. */
void pacing_prolong(struct pacing *p, kith_time now_us);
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
