#ifndef KITH_STATE_INTERNAL_H
#define KITH_STATE_INTERNAL_H
/*
 * The files of state: state.c inserts and removes rows and handles time, state_merge.c decides about records from other
 * peers, state_write.c decides about local writes and their versions, state_read.c finds rows, forgotten.c drops the
 * rows that a node left behind, and owners.c signs and verifies. Internal to these files.
 *
 * Every write takes the same path, whether it is local or from another peer: row_read() validates it, row_compare()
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

#define CLOCK_AHEAD_ROW_NAME "clock/ahead" /* a local row */

struct state {
    struct state_config config;
    uint64_t sequence; /* of own rows, in this incarnation */
    struct hlc hlc;
    bool has_future_rows;      /* rows with timestamps too far ahead were accepted */
    kith_time ran_ahead_us;    /* how far ahead the clock of recent timestamps was; 0 if unknown */
    kith_time stored_ahead_us; /* the same as of CLOCK_AHEAD_ROW_NAME, which outlasts a restart */
    kith_time wall_us, now_us; /* see state_begin_step() */
    struct clocks clocks;
    struct table table;
    struct blocks *blocks;      /* allocator for unshared contents */
    struct timeline expiries;   /* rows by expiry time */
    struct timeline tombstones; /* by deletion time; tombstones without one are never collected */
    int64_t confirmed_ms;       /* new local tombstones get a later time */
    int64_t collected_ms;       /* tombstones up to this time were garbage-collected */
    uint64_t late_tombstones;   /* see STATE_LATE_TOMBSTONE */
    struct batch batch;
    struct arena *views; /* rows returned since the last state_begin_step() */
    struct conflicts conflicts;
    struct owners *owners;                      /* NULL if signing and verification are off */
    struct refused_row *refused, *refused_last; /* in `views` */
    uint64_t merged[STATE_RESULTS];
    struct arena scratch; /* valid within one call */
};

/* ---- state.c ---- */

/* All writes go through state_accept(), and all removals through state_drop(). `old` is the held version of the row,
 * or NULL. If `own`, the row was written locally and is pushed. */
void state_accept(struct state *s, const struct row *row, struct content *old, bool own);
void state_drop(struct state *s, struct content *c);
/* Replaces `old` with another encoding of the same row. Reports no change, and keeps the row's pending work. */
void state_swap_encoding(struct state *s, const struct row *row, struct content *old);
/* Returns the held content with the same key as `row`, or NULL. */
struct content *state_find(const struct state *s, const struct row *row);
/* Returns the content's row, valid until the next state_begin_step(). */
const struct row *state_view(const struct state *s, struct content *c);
/* Returns a tombstone's deletion time; 0 if it has none or the row is not a tombstone. Decodes into s->scratch. */
int64_t state_deleted_ms(struct state *s, bool tombstone, struct bytes record);
/* Like row_read(), using s->scratch. Skips the validation if the record is among the shared contents. Returns 0,
 * STATE_BAD or STATE_NOT_OWNER. */
int state_read(struct state *s, struct row *ret, struct bytes record);

/* ---- state_write.c ---- */

/*
 * Recovers after this host's clock, or most other hosts' clocks, ran far ahead. Other hosts reject the timestamps
 * from that period, and would reject new ones if the HLC continued from there. So, once the clock agrees with the
 * majority, this resets the HLC and rewrites the affected rows. They get the corrected time of their original write,
 * so that they do not win over later writes of other hosts.
 */
void state_repair_stamps(struct state *s);
/* Returns the current time, raised to at least the HLC and past the confirmed and collected times. */
int64_t state_unconfirmed_ms(const struct state *s);
/* The time by which rows expire. A clock that is known to be ahead does not shorten their life. */
kith_time state_expiry_time(const struct state *s);
/* Writes a new version of an own row or tombstone, with the same content. */
void state_rewrite(struct state *s, const struct row *row);

/* ---- owners.c; all except owners_free() require s->owners ---- */

void owners_free(struct state *s);
/* Call between steps. Frees some of the unsigned originals that have no other references. */
void owners_sweep(struct state *s);
/* Verifies a row of an own table that would win the merge. `is_held`: another version of it is held. Returns 0,
 * STATE_FORGED or STATE_UNPROVEN. */
int owners_verify_row(struct state *s, const struct row *row, bool is_held, bool trusted);
/* Call after `row` has replaced `old`, which may be NULL. */
void owners_on_row_accepted(struct state *s, const struct row *row, struct content *old);

/* ---- forgotten.c ---- */

bool forgotten_is_declared_by(struct state *s, const struct row *verdict);
/* Whether the row belongs to an incarnation of a node that a held verdict marks as forgotten. */
bool forgotten_covers_row(struct state *s, const struct row *row);
/* Call for each accepted row. If it is a verdict that forgets a node, drops that node's rows. */
void forgotten_drop_rows(struct state *s, const struct row *verdict);

#endif
