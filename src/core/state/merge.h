#ifndef KITH_STATE_MERGE_H
#define KITH_STATE_MERGE_H
/*
 * The rules for one row: what a valid record is, who may write it, and which of two records wins.
 *
 * row_compare() is a total order over the records of one key, and a merge keeps the largest. That is a join, so it is
 * commutative, associative and idempotent for any records. The order depends on the table:
 *
 * - own rows (member, instance, registration, session, command_event): incarnation, then sequence;
 * - shared rows: the timestamp. Placements compare the epoch first, and verdicts the incarnation. Leases, runs of jobs,
 *   voters and bridges compare the number of decisions about them, so that a wrong or corrected clock cannot restore a
 *   previous version;
 * - immutable rows (spec, command): the generation (raised when a deleted row returns from another cluster that still
 *   has it), then deleted wins over written, then the FIRST version wins, so a value that was read once stays valid
 *   wherever it spread in time;
 * - names: the generation (raised when a released name is taken again), then deleted wins over written, then the lowest
 *   service ULID regardless of timestamps, then the timestamp.
 *
 * Ties go to the higher origin, then to the higher hash of the record, then to the bytes.
 *
 * A later release has more tables, enum values and fields. Its rows are still stored, merged and replicated here: a
 * table's number determines how (proto/state.toml), and only the readable parts are read. So code may be unable to
 * decode a row that the state has accepted, and must then leave the row's subject alone.
 */
#include "core/state/state.h"
#include "core/state/table_schema.h"

/* Upper bound on version.major. No legitimate incarnation, epoch or generation reaches it, and incrementing it
 * cannot overflow. */
#define STATE_MAJOR_MAX (UINT64_C(1) << 48)

/* Decodes `record`, and validates everything that does not depend on other rows or the clock: bounds, cluster id
 * (zero means the envelope's cluster), key length, owner, version, and the type of the value. Returns 0, STATE_BAD
 * or STATE_NOT_OWNER. *ret points into `record`. */
int row_read(struct row *ret, struct bytes record, const struct ulid *cluster, struct arena *mem);

/* Compares two versions of one row. Returns < 0 if `a` loses, 0 if they are identical, and > 0 if `a` wins. */
int row_compare(const struct row *a, const struct row *b, struct arena *mem);

bool row_is_tombstone(const struct row *row);
/* Whether both rows have the same value or are both tombstones, regardless of origin and version. */
bool row_same_content(const struct row *a, const struct row *b);
/* Whether the loser must be kept as a conflict: its table keeps conflicts, the values differ, and the winner's
 * writer had not seen it. */
bool row_is_conflict(const struct row *winner, const struct row *loser, struct arena *mem);

/* Sets the causal history of a write that replaces `current` (which may be NULL): the fields based_on,
 * based_on_origin and seen. record->origin must be set. */
void row_set_ancestry(struct record *record, const struct row *current, struct arena *mem);

#endif
