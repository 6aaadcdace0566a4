#ifndef KITH_CONTROL_AUDIT_H
#define KITH_CONTROL_AUDIT_H
/*
 * This host's audit log (core/audit/audit_line.h), which the row `settings` of table audit turns on.
 *
 * A line is first stored as a local (unreplicated) row in the same batch as its change, so both are on disk or neither
 * is, without an extra sync. Soon afterwards it is flushed from the state to the files (daemon/store/audit_files.h). In
 * each minute with new lines, the host signs a head: the number and hash of the last line (core/audit/audit_head.h).
 * The head is logged as a line, and published as this host's row of table audit_head, of which other hosts keep some
 * versions (peer_heads.h).
 *
 * See core/control/access/audit_recorder.h for the content of a line, audit_refusals.h for the rate limit on refusals,
 * and transfer_log.h for data that is sent to other clusters.
 */
#include "core/audit/audit_head.h"
#include "core/control/audit/audit_refusals.h"
#include "core/control/audit/peer_heads.h"
#include "core/control/audit/transfer_log.h"
#include "core/state/members.h"

#define AUDIT_SETTINGS_KEY "settings"

#define AUDIT_SIZE_DEFAULT (UINT64_C(1) << 30) /* default retention per host, in bytes */
#define AUDIT_SIZE_MIN     (UINT64_C(64) << 10)
#define AUDIT_AGE_DEFAULT  (KITH_HOUR * 24 * 90)
#define AUDIT_AGE_MIN      KITH_MIN

#define AUDIT_SIGN_INTERVAL  KITH_MIN   /* minimum time between heads */
#define AUDIT_FLUSH_INTERVAL KITH_SEC   /* time between flushes */
#define AUDIT_BATCH_BYTES    (1u << 20) /* this many pending bytes are flushed early */
/* With this many unflushed bytes, changes are refused, because no change may happen without its line. */
#define AUDIT_BACKLOG_MAX (32u << 20)

struct audit {
    struct audit_settings settings; /* without `changed_by` */
    const struct members *members;
    struct ulid self;
    struct sign_pair sign_keys;
    struct audit_chain chain;
    uint64_t line_at_start; /* number of the last line when this daemon started */
    struct buf unflushed;   /* the lines that so far exist only as local rows */
    uint32_t flushes_in_flight;
    bool flush_failed;        /* the last flush failed */
    struct buf flush_error;   /* the error of the last flush */
    kith_time flushed_us;     /* start of the last flush */
    uint64_t first_kept_line; /* first retained line, as in the last `rotate` line */
    uint64_t last_head_line;  /* number of the line that holds the last head */
    kith_time next_sign_us;   /* earliest time for the next head */
    int64_t signed_ms;        /* time of the latest head; never decreases */
    struct audit_refusals refusals;
    struct transfer_log transfers;
    struct peer_heads peer_heads;
    struct broken_logs broken_logs;
};

struct audit *audit_new(const struct members *members);
void audit_free(struct audit *a);

void audit_start(struct audit *a, struct turn *t, const struct event_start *start);
/* Call when a row of table audit or audit_head has changed. */
void audit_on_row(struct audit *a, struct turn *t, const struct row *row);

/* Returns the stored settings with defaults applied. Strings are borrowed from the state. */
struct audit_settings audit_load_settings(const struct state *state);

/* Example output: "size 1GiB, age 90d, without --all". A size or age of 0 is omitted. */
void audit_print_settings(struct buf *out, uint64_t size_bytes, uint64_t age_ms, bool all);

/* Adds a line, even if auditing is off. Fills in the time and the host. */
void audit_write(struct audit *a, struct turn *t, struct audit_entry entry);
/* Writes the lines for the transfers to other clusters that have been aggregated so far. */
void audit_write_transfers(struct audit *a, struct turn *t);
/* Returns whether the backlog has reached AUDIT_BACKLOG_MAX, so that changes must be refused. */
bool audit_is_full(const struct audit *a);
/* Appends a signed head of the current log. Effects that disclose it must wait for state_unstored_token(). */
void audit_sign_head(struct audit *a, const struct turn *t, struct buf *out);

/* Requests a read of the files, after flushing pending lines if possible. `query` is an encoded get_audit. */
void audit_read(struct audit *a, struct turn *t, uint64_t request, struct bytes query);
void audit_on_flush_done(struct audit *a, struct turn *t, const struct event_audited *e);

/* Runs the work that is due. Returns true if it wrote a replicated row. */
bool audit_reconcile(struct audit *a, struct turn *t);
kith_time audit_deadline(const struct audit *a);
/* Call at shutdown. Writes the lines for the counts that are still only in memory. */
void audit_stop(struct audit *a, struct turn *t);

#endif
