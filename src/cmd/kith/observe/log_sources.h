#ifndef KITH_CMD_KITH_LOG_SOURCES_H
#define KITH_CMD_KITH_LOG_SOURCES_H
/* Finds the instances whose output `kith logs` prints. */
#include "cmd/kith/observe/log_feed.h"

struct log_source {
    struct log_feed feed;
    struct log_info
        info; /* only `service` is set while the instance is unknown: the word that named it */
    struct bytes waits; /* why it has not started; empty: it has */
    bool former;        /* it has exited, and the cluster no longer lists it as current */
    bool unresolved;    /* its word names nothing that could be found; its host says why */
    bool combined;      /* it was reported that its streams cannot be told apart */
    bool cut;           /* its first record may begin within a line */
};

struct log_sources { /* the caller sets the first five */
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
void log_sources_find(struct kith *k, struct log_sources *s);

/* Appends the instances that have started since, also those that have exited again. */
void log_sources_update(struct kith *k, struct log_sources *s);

#endif
