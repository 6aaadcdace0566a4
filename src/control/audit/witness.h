#ifndef KITH_CONTROL_WITNESS_H
#define KITH_CONTROL_WITNESS_H
/*
 * Heads of the other hosts' audit logs. Whoever has taken a host over has its key, and can write its log anew and its
 * row too; so each peer keeps heads as it saw them, in local rows, which nobody else can write.
 *
 * Of one log it keeps WITNESS_HEADS: close together where they are new, further apart where they are old. That goes by
 * this host's clock, so a flood of heads pushes no earlier ones out.
 */
#include "state/state.h"
#include "state/turn.h"
#include "wire/gen/audit.h"

#define WITNESS_HEADS 24u

struct witness { /* a zeroed one is valid and empty */
    struct witnessed *items;
    size_t count;
};

void witness_deinit(struct witness *w);
void witness_start(struct witness *w, const struct event_start *start);

/* Another host's row of table audit_head. */
void witness_take(struct witness *w, struct turn *t, const struct row *row);
/* Those of one log that came at or after `from_ms`, the oldest first; in mem until the next change. */
struct audit_heads witness_heads(const struct witness *w, const struct ulid *node, int64_t from_ms,
                                 struct arena *mem);
/* Logs of which nothing has come since then. */
void witness_forget(struct witness *w, struct turn *t, int64_t before_ms);

#endif
