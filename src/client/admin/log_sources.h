#ifndef KITH_ADMIN_LOG_SOURCES_H
#define KITH_ADMIN_LOG_SOURCES_H
/* Finds the instances that the arguments of `kith logs` name. Each word is a service, a slot, an id or a prefix of
 * one. */
#include "client/admin/log_feed.h"

struct log_source {
    struct log_feed feed;
    struct log_info info; /* while the instance is unknown, only `service` is set, to the word */
    struct bytes waits;   /* why it has not started; empty: it has */
    bool former;          /* it has exited, and the cluster no longer lists it as current */
    bool unresolved;      /* its word names nothing that could be found; reading it reports why */
    bool combined;        /* the warning that its streams are stored as one has been printed */
    bool cut;             /* its first record may begin within a line */
};

struct log_sources {
    /* The caller sets these, and zeroes the rest. */
    const char *const *words;
    uint32_t words_n;
    bool with_former;
    int64_t since_ms,
        until_ms; /* former instances outside of this period are omitted; 0: no limit */

    struct log_source *items;
    size_t count;
    bool has_services; /* a word names a service, which may get further instances */
    bool incomplete;   /* some hosts or instances could not be listed */
    struct buf seen;   /* struct ulid: all instances that the cluster listed at the first search */
    struct arena mem;
};

void log_sources_deinit(struct log_sources *s);

/* A word with no current instance stands for its former ones. It warns of hosts that could not be searched. */
void log_sources_find(struct connection *conn, struct log_sources *s);

/* Appends the instances that have started since, also those that have exited again. */
void log_sources_update(struct connection *conn, struct log_sources *s);

#endif
