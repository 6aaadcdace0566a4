#ifndef KITH_STATE_CORDON_ROWS_H
#define KITH_STATE_CORDON_ROWS_H
/* The rows that keep new work away from a host. */
#include "core/state/state.h"

/* ---- drained hosts ---- */

/* `kith host drain` writes a row of table cluster, whose key is this prefix and the host's id. */
#define DRAINED_PREFIX "drain/"

bool cordon_is_drained(const struct state *s, const struct ulid *node);

/* ---- quarantined hosts ---- */

/* After too many failures a host gets a row of table alert, whose key is this prefix and the host's id. */
#define QUARANTINE_PREFIX "rest/"

/* Returns the end of the quarantine with this row key, in ms since 1970, or 0 if there is no row. *ret_ended is true
 * if a user lifted the quarantine at that time. */
int64_t cordon_read_quarantine(const struct state *s, struct bytes key, bool *ret_ended);
/* Returns the end of the host's quarantine, or 0 if the host is not quarantined at `now_ms`. */
int64_t cordon_quarantined_until(const struct state *s, const struct ulid *node, int64_t now_ms);

#endif
