#ifndef KITH_ADMIN_LOG_FEED_H
#define KITH_ADMIN_LOG_FEED_H
/*
 * Fetches the output of one instance page by page, as records. It also converts the responses of earlier releases.
 * Errors go to stderr.
 */
#include "client/connection/connection.h"

struct log_feed {
    /* The caller sets these. Either `instance` or `request` names the instance. */
    struct get_logs request; /* `query` and `offset` are ignored */
    struct log_query query;
    struct bytes host;    /* the host's name, for messages; may be empty */
    struct ulid instance; /* the first response sets it */
    bool quiet; /* report no failed requests; by default the first of a series is reported */

    const struct log_record *records; /* the current page */
    uint32_t count, cursor;           /* `cursor` is the caller's index into `records` */
    uint64_t next_offset;             /* the offset after the page */
    uint64_t end_offset;              /* the log's end offset at the first response */
    bool more;                        /* further output can be fetched now */
    bool failed;                      /* the latest request has failed */
    bool bad_query;                   /* the failure was an invalid query */
    bool untimed; /* its host runs an earlier release, which reports no times or streams */
    struct arena mem;
};

void log_feed_deinit(struct log_feed *f);

/* Positions the feed `lines` matching lines before the end. Call before the first fetch. Resets conn->mem. */
void log_feed_rewind(struct connection *conn, struct log_feed *f, uint64_t lines);

/* Fetches the next page. On failure, empties the page and returns false. Resets conn->mem. */
bool log_feed_fetch(struct connection *conn, struct log_feed *f);

/* Prints the last lines of an instance on stderr, each after `label`, to explain a failure. It prints nothing if they
 * cannot be read. It omits those before `since_ms`, and leaves conn->mem as it is. */
void log_feed_report_last(struct connection *conn, const struct ulid *instance, struct bytes label,
                          uint32_t lines, int64_t since_ms);

#endif
