#ifndef KITH_CONTROL_WITNESS_H
#define KITH_CONTROL_WITNESS_H
/*
 * Heads of the other hosts' audit logs. An attacker who controls a host has its key, and can rewrite both its log and
 * its row. So each host keeps the heads that it saw in local rows, which no other host can write.
 *
 * It keeps WITNESS_HEADS of each log: recent ones close together, older ones further apart. The spacing uses this
 * host's clock, so a flood of heads does not push out earlier ones.
 *
 * A head is contradicted when the next one is not for a later line, or comes from a daemon that started with fewer
 * lines: the log was restored from a copy, or truncated. Such a head is evidence, and is never thinned out.
 */
#include "core/audit/audit_head.h"
#include "core/state/state.h"
#include "core/state/turn.h"
#include "core/wire/gen/audit.h"
#include "lib/base/time.h"

#define WITNESS_HEADS  24u
#define WITNESS_PROOFS 8u /* of these; the earliest ones stay */

struct witness { /* a zeroed one is valid and empty */
    struct witnessed *items;
    size_t count;
};

void witness_deinit(struct witness *w);
void witness_start(struct witness *w, const struct event_start *start);

/* Another host's row of table audit_head, which says `head`. Proofs that came before `from_ms` have served their time.
 * Returns the line of the head that has become a proof now; 0: none has. */
uint64_t witness_take(struct witness *w, struct turn *t, const struct audit_head_row *row,
                      const struct audit_head *head, int64_t from_ms);
/* Those of one log that came at or after `from_ms`, the oldest first; in mem until the next change. */
struct audit_heads witness_heads(const struct witness *w, const struct ulid *node, int64_t from_ms,
                                 struct arena *mem);
/* Logs of which nothing has come since then. */
void witness_forget(struct witness *w, struct turn *t, int64_t before_ms);

/* ---- recent breaks ---- */

/*
 * The audit logs that were recently found to have lost lines, by a host that holds their heads (witness.h) or by their
 * own host. Every host publishes the breaks that it knows with its head, so that they reach the host that evaluates
 * alerts.
 */

#define BREAKS_KEPT (24 * KITH_HOUR) /* the alert lasts so long; the proof stays for longer */

struct breaks { /* a zeroed one is valid and empty */
    struct audit_break items[AUDIT_HEAD_ROW_BREAKS_MAX_ITEMS];
    uint32_t count;
};

bool breaks_is_recent(const struct audit_break *one, kith_time wall_us);
/* Adds those that are recent as far as there is room, one for each host, and drops those that are so no longer. */
void breaks_add(struct breaks *b, const struct audit_break *more, uint32_t n, kith_time wall_us);

#endif
