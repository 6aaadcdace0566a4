#ifndef KITH_STATE_CORDON_ROWS_H
#define KITH_STATE_CORDON_ROWS_H
/* The rows that keep new work away from a host. */
#include "core/state/state.h"

/* ---- drained hosts ---- */

/* `kith drain` writes a row of table cluster, whose key is this prefix and the host's id. */
#define DRAINED_PREFIX "drain/"

bool drained_is(const struct state *s, const struct ulid *node);

/* ---- quarantined hosts ---- */

/* After too many failures a host gets a row of table alert, whose key is this prefix and the host's id. */
#define RESTING_PREFIX "rest/"

/* By the row of that key, in ms since 1970; 0: there is none. *ret_ended: a person ended it, then. */
int64_t resting_until(const struct state *s, struct bytes key, bool *ret_ended);
/* The same of a host that rests still, else 0. */
int64_t resting_is(const struct state *s, const struct ulid *node, int64_t now_ms);

#endif
