#ifndef KITH_BUS_QUEUES_BUS_RECEIVE_H
#define KITH_BUS_QUEUES_BUS_RECEIVE_H
/* Reads the messages of a queue or stream, and continues with another server when one is lost. */
#include "addons/bus/nats/bus_link.h"

struct bus_receive_options {
    const char *name;
    bool consumes;  /* Act as a worker of a queue: acknowledge each message once it is delivered. */
    uint64_t count; /* 0: no limit */
    bool waits;     /* Wait for messages that have not arrived yet. */
    /* The end of that wait, or KITH_NEVER. Receiving fewer than `count` by then is a failure. */
    kith_time until_us;
    /* Returns an exit status, and anything but KITH_DONE stops the reading. `tries` is 0 unless it consumes. */
    int (*deliver)(void *user, const struct bus_stored *message, uint64_t tries);
    void *user;
};

/* Returns an exit status, and has reported any error on stderr. It resets the arena of the daemon's connection. */
int bus_receive(struct bus_link *b, const struct bus_receive_options *options);

#endif
