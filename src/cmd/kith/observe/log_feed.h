#ifndef KITH_CMD_KITH_LOG_FEED_H
#define KITH_CMD_KITH_LOG_FEED_H
/* Fetches the output of one instance page by page, as records. It also converts the responses of earlier releases. */
#include "cmd/kith/kith.h"

struct log_feed {
    struct get_logs request; /* the caller sets what to read; `query` and `offset` are ignored */
    struct log_query query;
    struct bytes host;    /* its name, for messages; may be empty */
    struct ulid instance; /* as its host resolved it; zero before the first response */
    const struct log_record *records;
    uint32_t count, at; /* of the current page; `at` is the caller's */
    uint64_t next;      /* the offset after the page */
    uint64_t end;       /* of the output at the first response */
    bool more;          /* further output can be fetched right now */
    bool failed; /* the last request; the first failure in a row was reported, unless `quiet` */
    bool quiet;
    bool bad_query; /* why it has failed */
    bool untimed;   /* its host runs an earlier release, which reports no times or streams */
    struct arena mem;
};

void log_feed_deinit(struct log_feed *f);

/* Before the first page: start so many selected lines before the end. */
void log_feed_rewind(struct kith *k, struct log_feed *f, uint64_t lines);

/* Replaces the page. False: it is empty, because the request failed. It resets k->mem. */
bool log_feed_fetch(struct kith *k, struct log_feed *f);

#endif
