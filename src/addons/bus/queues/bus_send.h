#ifndef KITH_BUS_QUEUES_BUS_SEND_H
#define KITH_BUS_QUEUES_BUS_SEND_H
/* Publishes messages, and waits until a queue or stream has stored them. */
#include "addons/bus/nats/bus_link.h"

struct bus_send_options {
    /* a subject without wildcards, or a queue or stream, which stands for its first subject */
    const char *to;
    const char *text;     /* NULL: read standard input */
    bool lines;           /* each line of standard input is a message */
    const char *id;       /* for deduplication of a single message; NULL: a random one */
    const char *priority; /* one that bus_priority_is_valid() accepts, or NULL */
    bool delayed;
    int64_t delay_ms;
};

/* Returns an exit status, and has reported any error on stderr. */
int bus_send(struct bus_link *b, const struct bus_send_options *s);

#endif
