#ifndef KITH_CONTROL_EXECUTOR_H
#define KITH_CONTROL_EXECUTOR_H
/*
 * Who carries out batches, and when: the first of the live voters by rendezvous hashing, who also decides about keys.
 * When it goes the next one takes over, without a message: all that it needs is in the rows (decision.h). Being one for
 * all batches, it lets only one of several commands that expect the same version take effect.
 *
 * It decides about one batch at a time (execution.h), and only with a majority behind it. A peer that has just started,
 * or has just heard again from others, first waits for what they know.
 */
#include "state/state.h"
#include "state/turn.h"

#define EXECUTOR_LOOK (200 * KITH_MS)  /* how often steps that wait or run are looked at */
#define EXECUTOR_HOLD (1500 * KITH_MS) /* after a member has come */

struct control;

struct executor {     /* a zeroed one is valid */
    bool idle;        /* no batch is open, and the last decision has no records */
    kith_time at_us;  /* nothing is looked at before */
    struct ulid last; /* the batch that was decided about last: others come first */
};

/* A row of table batch or decision has come. */
void executor_row(struct control *c, struct turn *t, const struct row *row);
/* Returns when to come again. */
kith_time executor_settle(struct control *c, struct turn *t);

#endif
