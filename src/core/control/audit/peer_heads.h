#ifndef KITH_CONTROL_PEER_HEADS_H
#define KITH_CONTROL_PEER_HEADS_H
/*
 * Keeps the heads of the other hosts' audit logs. A head is the signed number and hash of a log's last line. An
 * attacker who controls a host has its key, and can rewrite both its log and its published head. So each host keeps the
 * heads that it received in local rows, which no other host can write.
 *
 * It keeps PEER_HEADS_MAX of each log: recent ones close together, older ones further apart. The spacing uses this
 * host's clock, so a flood of heads does not push out earlier ones.
 *
 * A head is contradicted when a newer head is for an earlier line, has another hash for the same line, or comes from a
 * daemon that started with fewer lines: the log was restored from a copy, or truncated. A contradicted head is
 * evidence, and is not thinned out within the retention period.
 */
#include "core/audit/audit_head.h"
#include "core/state/state.h"
#include "core/state/turn.h"
#include "core/wire/gen/audit.h"
#include "lib/base/time.h"

#define PEER_HEADS_MAX 24u
/* maximum number of contradicted heads per log; the earliest are kept */
#define PEER_HEADS_EVIDENCE_MAX 8u

struct peer_heads { /* zero-initialize before use */
    struct peer_log *logs;
    size_t count;
};

void peer_heads_deinit(struct peer_heads *w);
void peer_heads_start(struct peer_heads *w, const struct event_start *start);

/* Records another host's row of table audit_head; `head` is its parsed note. Contradicted heads received before
 * `from_ms` lose their protection. Returns the line number of the head that is newly marked as contradicted, or 0. */
uint64_t peer_heads_record(struct peer_heads *w, struct turn *t, const struct audit_head_row *row,
                           const struct audit_head *head, int64_t from_ms);
/* Returns one log's heads received at or after `from_ms`, oldest first. The list is in `mem`, and the notes are
 * valid until `w` changes. */
struct audit_heads peer_heads_get(const struct peer_heads *w, const struct ulid *node,
                                  int64_t from_ms, struct arena *mem);
/* Drops the logs whose last head arrived before `before_ms`. */
void peer_heads_expire(struct peer_heads *w, struct turn *t, int64_t before_ms);

/* ---- broken logs ---- */

/*
 * A break is the discovery that an audit log has lost lines, either by a host that holds its heads or by the log's own
 * host. Every host publishes the recent breaks that it knows with its head, so that they reach the host that evaluates
 * alerts.
 */

/* Duration of the alert; the contradicted head has its own retention. */
#define BROKEN_LOGS_TTL (24 * KITH_HOUR)

struct broken_logs { /* zero-initialize before use */
    struct audit_break items[AUDIT_HEAD_ROW_BREAKS_MAX_ITEMS];
    uint32_t count;
};

bool broken_logs_is_recent(const struct audit_break *item, kith_time wall_us);
/* Drops expired breaks, then adds the recent ones of `added`, one per host, as capacity allows. */
void broken_logs_add(struct broken_logs *b, const struct audit_break *added, uint32_t n,
                     kith_time wall_us);

#endif
