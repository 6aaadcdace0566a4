#ifndef KITH_STATE_STATE_H
#define KITH_STATE_STATE_H
/*
 * The replicated registry in memory: versioned rows, their merge, and the lists of what has changed, what must be
 * stored, and what must be sent to other hosts.
 *
 * It decides who may write a row (the key determines the owner), which of two versions wins, and what is kept of the
 * loser. It does not interpret rows, with one exception: a verdict with `forgotten` drops the node's member, instance,
 * interest, registration and session rows up to its incarnation, in the same way on every replica. The merge is a join
 * over a total order of records (merge.h), so it is commutative, associative and idempotent.
 *
 * Deleted rows stay as tombstones, so that a stale copy cannot revive them. Every replica drops an expiring row at its
 * expiry time, whether or not it is a tombstone. If a row expires, all of its versions must expire.
 *
 * In one step of the state machine, its parts call state_put(), state_delete() and state_merge(). Each accepted write
 * enters the list of changes, the store batch and, if it was written here, the push list. At the end of the step,
 * src/core/peer calls state_take_changes() until it stays empty (parts react and write more), and then takes the batch
 * and the push list.
 */
#include "core/wire/effect.h"
#include "lib/base/hlc.h"

#define STATE_NAMESPACE "default"
#define STATE_VALUE_MAX 262144u /* for all tables except the KV table */
#define STATE_KEY_MAX   256u
#define ROW_TOMBSTONE   1u
#define ROW_UNSEEN      2u /* a blind write, see state_replace() */

struct state;

/* A record is a row's encoded form, and its origin is the node that wrote it. The "held" row is the version that
 * this state currently has. In an "own" table, only the node whose id starts the key may write a row. A verdict is a
 * row that declares a member dead. */
struct row {
    enum table_id table;
    uint32_t flags;
    struct bytes ns; /* namespace */
    struct bytes key;
    struct bytes value; /* empty in a tombstone */
    struct version version;
    struct ulid origin;
    int64_t expires_ms;
    uint64_t hash;           /* of the whole record's bytes */
    struct bytes record;     /* as its origin encoded it */
    struct content *content; /* backing storage (content.h); NULL if no state holds the row yet */
};

/* A pool of row contents, shared by several states of one cluster in one process (content.h). Free it after those
 * states. */
struct contents;

struct contents *contents_new(void);
void contents_free(struct contents *pool);
size_t contents_count(const struct contents *pool);

struct state_config {
    struct ulid cluster;
    struct ulid self;
    uint64_t incarnation;    /* must be higher than at any previous start */
    struct contents *shared; /* borrowed; NULL if contents are not shared */
    kith_time conflicts_us;  /* retention of conflicts; 0: STATE_CONFLICTS_KEEP */
};

struct state *state_new(const struct state_config *config);
void state_free(struct state *s);

/* Call at the start of every step; it invalidates the rows returned earlier. `now_us` is monotonic, and reveals
 * steps of the wall clock. */
void state_begin_step(struct state *s, kith_time wall_us, kith_time now_us);
/* Call these when a hello reveals the cluster id, and when a refutation raises this host's incarnation. */
void state_set_cluster(struct state *s, const struct ulid *cluster);
void state_set_incarnation(struct state *s, uint64_t incarnation);
uint64_t state_incarnation(const struct state *s);

/* Loads a stored record at startup, without reporting, storing or pushing it. Returns 0, or STATE_BAD if it is
 * invalid. */
int state_load(struct state *s, struct bytes record);

/* The largest plausible increase over a member's known incarnation. Restarts and refutations cannot explain more,
 * and a verdict at an arbitrarily high incarnation could not be refuted. */
#define STATE_INCARNATION_JUMP_MAX (UINT64_C(1) << 20)

enum state_result {
    STATE_DONE,
    /* Malformed, out of bounds, from another cluster, an invalid value, or a verdict at an implausible incarnation. */
    STATE_BAD,
    STATE_NOT_OWNER, /* the writer may not write this row */
    STATE_AHEAD,     /* the timestamp (merge) or the local clock (put) is too far ahead */
    STATE_OLD,       /* the held version is the same or newer */
    STATE_IMMUTABLE, /* an immutable row exists with a different value */
    STATE_FORGED,    /* not signed by its owner (owners.h) */
    STATE_UNPROVEN,  /* ownership cannot be verified yet; anti-entropy delivers the row again */
    STATE_RESULTS,
};

/*
 * Writes the next version of a row, with this host as its origin. `major` is the epoch of a placement or the
 * incarnation of a verdict, and otherwise 0. In an immutable table, a `major` above state_major() recreates a
 * deleted row. An unchanged value is still written, so callers compare first.
 *
 * Returns 0, STATE_BAD, STATE_NOT_OWNER, STATE_AHEAD, STATE_IMMUTABLE, or STATE_OLD if:
 * - a placement or verdict has a lower major than the held row;
 * - a name belongs to a service with a lower ULID;
 * - the row to delete does not exist;
 * - a higher incarnation wrote the row of an own table;
 * - an immutable row already has this value.
 */
int state_put(struct state *s, enum table_id table, struct bytes key, struct bytes value,
              uint64_t major, int64_t expires_ms);
/* Like state_put(), for an immutable row from another cluster. It keeps its original timestamp, unless that is zero or
 * in the future. */
int state_put_copy(struct state *s, enum table_id table, struct bytes key, struct bytes value,
                   struct version version);
int state_delete(struct state *s, enum table_id table, struct bytes key, uint64_t major);
/* Like state_delete(), but also writes a tombstone if no row is held. The deletion then wins over an earlier write
 * that has not arrived yet. Only for tables ordered by timestamp. */
int state_delete_unseen(struct state *s, enum table_id table, struct bytes key);

/* Returns a timestamp between those of this host's last write and its next one. */
uint64_t state_next_stamp(struct state *s);

/* A blind write: like state_put(), or state_delete() for an empty value, on behalf of a writer that had not seen the
 * held row. Every replica keeps the replaced row as a conflict. Only for tables ordered by timestamp. */
int state_replace(struct state *s, enum table_id table, struct bytes key, struct bytes value);

/*
 * state_draft() appends to *ret the record that state_put(), or state_delete() for an empty value, would write now,
 * without writing it. The draft can be sent to other hosts, and takes effect only through state_commit_draft(). It
 * is for tables ordered by timestamp or by a decision count; in the latter, its major is the held major plus one.
 * Its timestamp is never reused. Returns the same results as state_put().
 *
 * A drafted deletion is postdated by STATE_DRAFT_POSTDATE, because no tombstone may be added to a period that other
 * hosts have already confirmed (src/core/gossip/membership/tombstone_gc.h).
 */
#define STATE_DRAFT_POSTDATE (60 * KITH_SEC)
int state_draft(struct state *s, enum table_id table, struct bytes key, struct bytes value,
                struct buf *ret);
/* Merges a draft from any peer, and pushes it like a local write. Returns 0, STATE_OLD, STATE_BAD or STATE_AHEAD. */
int state_commit_draft(struct state *s, struct bytes record);
/* Whether the record's timestamp is too far ahead of the local clock to be committed. Also true for a malformed
 * record. */
bool state_is_record_ahead(const struct state *s, struct bytes record);
/* Whether the state holds this record or a version that wins over it. Also true for an invalid record, which can
 * never be held. */
bool state_includes(struct state *s, struct bytes record);
/* Advances the HLC past a draft that is still pending after a restart, so that new writes get later timestamps. */
void state_observe_draft(struct state *s, struct bytes record);

/* Merges a record from another peer. Returns 0 if it won and is now held, else an enum state_result. An immutable
 * row converges on its first version: a later, different value returns STATE_IMMUTABLE and is kept as a conflict. */
int state_merge(struct state *s, struct bytes record);
/* Returns how many merges have had this result since startup. STATE_DONE counts the records that won. */
uint64_t state_merge_count(const struct state *s, enum state_result result);

/* Returns NULL if the row is missing or a tombstone. Rows stay valid until the next state_begin_step(), even if they
 * are replaced in the meantime. */
const struct row *state_get(const struct state *s, enum table_id table, struct bytes key);
/* Like state_get(), but fills *ret instead of allocating. Returns false if there is no row. */
bool state_get_into(const struct state *s, enum table_id table, struct bytes key, struct row *ret);
/* Like state_get(), but also returns tombstones. */
const struct row *state_get_any(const struct state *s, enum table_id table, struct bytes key);
/* Whether the key has a tombstone. */
bool state_is_deleted(const struct state *s, enum table_id table, struct bytes key);
/* Returns the major version (epoch or incarnation) of the held row or tombstone, or 0 if there is none. A write
 * needs a higher one to supersede it. */
uint64_t state_major(const struct state *s, enum table_id table, struct bytes key);
/* Iterate over a table in key order, skipping tombstones. They return NULL at the end. `prefix` may be empty. */
const struct row *state_first(const struct state *s, enum table_id table, struct bytes prefix);
const struct row *state_next(const struct state *s, const struct row *row, struct bytes prefix);
/* The same iteration, including tombstones. */
const struct row *state_first_any(const struct state *s, enum table_id table, struct bytes prefix);
const struct row *state_next_any(const struct state *s, const struct row *row, struct bytes prefix);
/* Iterates over a table without allocating, skipping tombstones. Fills *row with the first row if row->content is
 * NULL, else with the next row. Returns false at the end. The row's data stays valid until the next
 * state_begin_step(). */
bool state_walk(const struct state *s, enum table_id table, struct row *row);
/* state_digests() XORs the hash of each row and tombstone of a table into `ret`, indexed by the top eight bits of
 * the key hash. Two peers with an equal digest hold the same rows in that bucket. */
#define STATE_DIGESTS 256u
void state_digests(const struct state *s, enum table_id table, uint64_t ret[STATE_DIGESTS]);
size_t state_count(const struct state *s);    /* rows, tombstones included */
uint64_t state_digest(const struct state *s); /* equal on peers that hold the same rows */

/* Rows that changed since the last call, oldest first, each once; deleted ones as tombstones. The list
 * is borrowed until the next call, its rows until the next state_begin_step(). Returns how many. */
size_t state_take_changes(struct state *s, const struct row *const **ret);

/* Returns the token (sequence number) of the batch being collected, so that effects can wait for the batch before it
 * is taken. */
uint64_t state_token(const struct state *s);
/* Returns the token of the newest batch that is not on disk, or 0 if there is none. An effect that may expose any
 * row must wait for this token. */
uint64_t state_unstored_token(const struct state *s);
/* Returns the number of batches that are not on disk, including the batch being collected. */
uint64_t state_store_backlog(const struct state *s);
/* not replicated; len 0 deletes */
void state_put_local(struct state *s, struct bytes name, struct bytes value);
/* Adds an EFFECT_STORE without a wait token. Returns false if there is nothing to store. */
bool state_take_batch(struct state *s, struct effects *out);
/* Takes the next records to push, as one encoded `rows` payload of bounded size. Returns false if none are left. */
bool state_take_push(struct state *s, struct buf *ret);
/* Lists the records that await a push, without taking them, and returns their number. *ret is valid until the next
 * state_begin_step(). */
size_t state_list_unpushed(struct state *s, const struct bytes **ret);
/* Returns the token of the batch that must be on disk before this row is sent, or 0. For code that bypasses the push
 * list. Only local writes wait: other rows are already on their writers' disks. */
uint64_t state_row_token(const struct state *s, const struct row *row);
/* Records that the batches up to and including `token` are on disk (EVENT_STORED). */
void state_on_stored(struct state *s, uint64_t token);
/* Records a storage failure. The rows of this batch and all later ones stay in memory and go into the next batch,
 * which is retried automatically (see state_deadline_wall()). */
void state_on_store_failed(struct state *s, uint64_t token);

/* Appends a record's storage key, made of table, namespace and key. The store treats it as opaque. */
void state_storage_key(struct buf *out, enum table_id table, struct bytes ns, struct bytes key);

/* Rows that lost to a concurrent write and were kept, newest first, bounded (STATE_CONFLICTS_MAX). */
#define STATE_CONFLICTS_MAX  1024
#define STATE_CONFLICTS_KEEP (24 * KITH_HOUR)
struct conflict {
    const struct row *row;
    int64_t kept_ms; /* local wall-clock time when the row lost */
};
size_t state_conflicts(const struct state *s, const struct conflict **ret);
kith_time state_conflicts_keep_us(const struct state *s);
/* Loads a stored local row if it is a conflict. Returns false for any other local row. */
bool state_load_conflict(struct state *s, struct bytes name, struct bytes value);

/* Returns the number of tombstones. They are indexed by deletion time, and stay until every host that may have a
 * stale copy has the tombstone (src/core/gossip/membership/tombstone_gc.h). */
size_t state_tombstone_count(const struct state *s);
/* state_late_tombstones() counts the tombstones that were merged at least this long after the deletion, by the local
 * clock. */
#define STATE_LATE_TOMBSTONE (10 * KITH_SEC)
uint64_t state_late_tombstones(const struct state *s);
/* Returns the XOR of the hashes of the tombstones up to `until_ms`, and their number in *ret_count. */
uint64_t state_tombstone_digest(const struct state *s, int64_t until_ms, uint64_t *ret_count);
/* Records that this host has confirmed its tombstones up to `until_ms` to other hosts. New local deletions get later
 * times. */
void state_confirm_tombstones(struct state *s, int64_t until_ms);
/* Garbage-collects the tombstones up to `until_ms`, and returns their number. Such tombstones are afterwards
 * accepted only if they replace a held row. */
size_t state_collect(struct state *s, int64_t until_ms);
int64_t state_collected_ms(const struct state *s); /* the latest `until_ms` collected; 0: never */
/* Drops tombstones that were accepted after their period was collected, because they replaced a stale row that had
 * arrived late. Other hosts reject them, so they would never be confirmed. Returns their number. */
size_t state_collect_late(struct state *s);
/* Permanently drops all rows except members, verdicts, admissions and voters, which are needed to reach and
 * authenticate other hosts and to know who votes. The removals are not replicated. */
void state_start_empty(struct state *s);
/* Loads a stored local row if it holds the value of state_collected_ms(), or how far the clock was ahead. */
void state_load_local(struct state *s, struct bytes name, struct bytes value);

/* Drops expired rows and conflicts, and repairs timestamps after a clock correction. */
void state_on_timer(struct state *s);
kith_time state_deadline_wall(const struct state *s); /* wall clock, or KITH_NEVER */
/* Records a current reading of another peer's clock (probe_ack.wall_ms). */
void state_add_clock_sample(struct state *s, const struct ulid *node, int64_t wall_ms);
/* Returns how far this peer's clock is ahead of the majority, in microseconds; negative if it is behind, and 0 if it
 * is within HLC_MAX_AHEAD. */
kith_time state_clock_skew(const struct state *s);
/* Whether this peer's clock is more than HLC_MAX_AHEAD ahead of the majority. Writes to tables ordered by timestamp
 * then fail, except admissions and alerts; placements and verdicts are still written. Once the clock is corrected,
 * state_on_timer() restamps the rows that other hosts rejected. */
bool state_is_clock_ahead(const struct state *s);

#endif
