#ifndef KITH_ADMIN_HISTORY_QUERY_H
#define KITH_ADMIN_HISTORY_QUERY_H
/* Requests the history of metrics from the hosts that store it. */
#include "client/connection/connection.h"
#include "core/wire/gen/history.h"

/* Makes one attempt, and prints nothing. A NULL `host` means the connected host. Returns NULL on failure. */
const struct history_values *history_query_host(struct connection *conn, struct get_history query,
                                                const struct ulid *host, int timeout_ms);

/* A metric as a user names it. */
struct history_selector {
    /* A service, a host, "stream" or "queue". Without `metric`, the full name of a series. */
    const char *subject;
    const char *slot;   /* a slot, or the name of a stream or queue; NULL for all */
    const char *metric; /* may be NULL */
};

/* Parses SUBJECT[/SLOT] and METRIC. */
struct history_selector history_parse_selector(const char *subject, const char *metric,
                                               struct arena *mem);

/*
 * Finds the hosts that have the metric, and merges their series into *ret, which is in conn->mem. `query` has the
 * period and the options. Returns an exit status, and has reported a failure. *ret has no series if there is no such
 * metric.
 */
int history_query_find(struct history_values *ret, struct connection *conn,
                       struct history_selector selector, struct get_history query);

#endif
