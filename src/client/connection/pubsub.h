#ifndef KITH_CONNECTION_PUBSUB_H
#define KITH_CONNECTION_PUBSUB_H
/*
 * Publishes to the daemon's pub/sub topics, and subscribes to them. Functions return an exit status, have reported any
 * error on stderr, and reset conn->mem.
 */
#include "client/connection/connection.h"

struct pubsub_source {
    const char *topic;
    enum topic_priority priority;
    const char *text; /* NULL: read standard input */
    bool lines; /* each line of standard input is a message, and is sent without waiting for more */
};

struct pubsub_totals {
    uint64_t accepted, dropped; /* messages; the host drops what exceeds its rate limit */
    uint32_t peers, local;      /* the recipients of the last request */
};

int pubsub_publish(struct connection *conn, const struct pubsub_source *source,
                   struct pubsub_totals *ret);

struct pubsub_subscriber {
    const char *const *patterns; /* at most SUBSCRIBE_PATTERNS_MAX_ITEMS */
    uint32_t patterns_n;
    uint64_t count;     /* messages to deliver; 0 for no limit */
    int64_t timeout_ms; /* negative for none; expiry before `count` is reached is a failure */
    /* Printed on stderr once the host has accepted the subscription. May be NULL. */
    const char *greeting;
    /* Returns an exit status, and anything but KITH_DONE ends the subscription. */
    int (*deliver)(void *user, const struct delivery *messages);
    void *user;
};

/* Renews the subscription's lease, and subscribes again after a lost connection. */
int pubsub_subscribe(struct connection *conn, const struct pubsub_subscriber *subscriber);

#endif
