#ifndef KITH_CMD_BUS_SWEEP_H
#define KITH_CMD_BUS_SWEEP_H
/*
 * Finds dead letters whose advisory was lost: a part of what the service kith-bus does where there are three servers.
 *
 * A server says once that a message is dead, and waits for no answer, so BUS_ADVISORIES misses what is said while it
 * has no leader. Such a message stays in its queue, neither waiting nor taken. Only its consumer's leader has forgotten
 * it, though (nats-server 2.9): the next leader reads from disk that it is taken, finds it dead, and says so again. So
 * the leaders of a queue with such messages are asked to step down.
 */
#include "cmd/bus_verbs.h"

#define SWEEP_EVERY (10 * KITH_SEC)

struct sweep {
    struct bus_link link;
    json_t *suspects; /* by queue: what the last sweep found there; NULL at first */
};

/* Looks at all queues once. What the servers do not answer is left for the next time. */
void sweep_queues(struct sweep *s);
void sweep_deinit(struct sweep *s);

#endif
