#ifndef KITH_ADMIN_LOG_SOURCES_H
#define KITH_ADMIN_LOG_SOURCES_H
/* Finds the instances that the arguments of `kith logs` name. Each word is a service, a slot, an instance id or an
 * id prefix. */
#include "client/admin/log_feed.h"

struct log_source {
    struct log_feed feed;
    struct log_info info; /* while the instance is unknown, only `service` is set, to the word */
    struct bytes pending_reason; /* why the instance is pending; otherwise empty */
    bool exited;                 /* the cluster no longer lists the instance as current */
    bool unresolved;             /* the word matched nothing; fetching reports why */
    bool warned_combined;        /* the warning about merged stdout and stderr was printed */
    bool starts_mid_line;        /* the first record may be a partial line */
};

struct log_sources {
    /* The caller sets these, and zeroes the rest. */
    const char *const *words;
    uint32_t words_n;
    struct bytes stack; /* if set, stored output must be that of this stack */
    bool with_exited;
    /* Exited instances outside this period are omitted. 0 means no limit. */
    int64_t since_ms, until_ms;

    struct log_source *items;
    size_t count;
    bool has_services; /* a word names a service, which may get further instances */
    bool incomplete;   /* some hosts or instances could not be listed */
    struct buf seen;   /* struct ulid: all instances that the cluster listed at the first search */
    struct arena mem;
};

void log_sources_deinit(struct log_sources *s);

/* A word without a current instance selects its exited ones. Warns of hosts that could not be searched. */
void log_sources_find(struct connection *conn, struct log_sources *s);

/* Appends the instances that have started since the last search, even if they have already exited. */
void log_sources_update(struct connection *conn, struct log_sources *s);

#endif
