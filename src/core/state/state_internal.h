#ifndef KITH_STATE_INTERNAL_H
#define KITH_STATE_INTERNAL_H
/*
 * The files of state: state.c inserts and removes rows and handles time, state_merge.c decides about records from other
 * peers, state_write.c decides about local writes and their versions, state_read.c finds rows, forgotten.c drops the
 * rows that a node left behind, and owners.c signs and verifies. Internal to these files.
 *
 * Every write takes the same path, whether it is local or from another peer: row_read() validates it, row_order()
 * decides, and state_accept() inserts it.
 */
#include "core/state/batch.h"
#include "core/state/clocks.h"
#include "core/state/conflicts.h"
#include "core/state/content.h"
#include "core/state/merge.h"
#include "core/state/owners.h"
#include "core/state/rows_internal.h"
#include "core/state/timeline.h"

struct state {
    struct state_config config;
    uint64_t sequence; /* of own rows, in this incarnation */
    struct hlc hlc;
    bool early; /* rows were loaded that the clock does not allow */
    kith_time
        ran_us; /* by so much was the time ahead by which rows were stamped lately; 0: it is not known */
    kith_time wall_us, now_us; /* see state_clock() */
    struct clocks clocks;
    struct table table;
    struct blocks *blocks;      /* of contents that are not shared */
    struct timeline leases;     /* by when they end */
    struct timeline tombstones; /* by when they were written; those that do not say stay for ever */
    int64_t confirmed_ms;       /* tombstones written here are later */
    int64_t collected_ms;       /* those written up to then are gone for good */
    uint64_t late_tombstones;   /* taken STATE_LATE_TOMBSTONE after their deletion, or later */
    struct batch batch;
    struct arena *views; /* rows that were handed out since the last state_clock() */
    struct conflicts conflicts;
    struct owners *owners;                      /* NULL: nothing is signed or checked */
    struct refused_row *refused, *refused_last; /* in `views` */
    uint64_t merged[STATE_RESULTS];
    struct arena scratch; /* of one call */
};

/* ---- state.c ---- */

/* The only place where a row enters the table, and the only one where a row leaves it without a successor.
 * `old`: what is held of the same key, or NULL. `own`: written here, so others are told. */
void state_accept(struct state *s, const struct row *row, struct content *old, bool own);
void state_drop(struct state *s, struct content *c);
/* The same row in other bytes: no change, and what was still to be done to it stays to be done. */
void state_exchange(struct state *s, const struct row *row, struct content *old);
/* What is held of the same key as this row; NULL: nothing. */
struct content *state_find(const struct state *s, const struct row *row);
/* As a row that stays readable until the next state_clock(). */
const struct row *state_view(const struct state *s, struct content *c);
/* When a tombstone was written; 0: it does not say, or the row is none. Decodes into s->scratch. */
int64_t state_deleted_ms(struct state *s, bool tombstone, struct bytes record);
/* Views a record as a row in s->scratch, checked, unless somebody who shares contents with this state checked it
 * before. 0, STATE_BAD or STATE_NOT_OWNER. */
int state_read(struct state *s, struct row *ret, struct bytes record);

/* ---- state_write.c ---- */

/* This host's clock was far ahead for a while, or most others' were. What was stamped then is refused by everybody
 * else, and so would be what is stamped from now on, if stamps went on from there: they begin again at the time that
 * most others show, and what is held from that time is written once more, as of when it was written: it must not win
 * over what others have written since. */
void state_repair(struct state *s);
/* Now, but later than what was confirmed and collected, and than what others stamped. */
int64_t state_unconfirmed_ms(const struct state *s);
/* The next version of an own row, a tombstone too, that says the same. */
void state_write_again(struct state *s, const struct row *row);

/* ---- owners.c; but for the first, only where there are s->owners ---- */

void owners_free(struct state *s);
/* Between steps: frees some of the unsigned records that nobody holds any more. */
void owners_sweep(struct state *s);
/* A row of an own table that would win. `is_held`: another version is. 0, STATE_FORGED or STATE_UNPROVEN. */
int owners_evaluate(struct state *s, const struct row *row, bool is_held, bool believed);
/* It took the place of `old`, or of nothing. */
void owners_accepted(struct state *s, const struct row *row, struct content *old);

/* ---- forgotten.c ---- */

bool forgotten_says(struct state *s, const struct row *verdict);
/* Whether a verdict that is held says that the node which this row is about is forgotten. */
bool forgotten_row(struct state *s, const struct row *row);
/* A row was accepted: when it is such a verdict, drops what it forgets. */
void forgotten_drop(struct state *s, const struct row *verdict);

#endif
