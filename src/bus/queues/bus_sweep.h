#ifndef KITH_CMD_BUS_SWEEP_H
#define KITH_CMD_BUS_SWEEP_H
/*
 * Finds dead letters whose advisory was lost: a part of what the service kith-bus does.
 *
 * A server says once that a message is dead, and waits for no answer, so BUS_ADVISORIES misses what is said while it
 * has no leader, or just before a power cut. Such a message stays in its queue, neither waiting nor taken. So does, for
 * a while, one that was acknowledged when its queue had no leader.
 *
 * First the leaders of the queue's consumers are asked to step down. The next ones remove what was acknowledged; up to
 * nats-server 2.10 they also read from disk that a dead message is taken, find it dead, and say so again. What is still
 * there at the next sweep, below its consumer's floor, is dead, and the advisory is written here.
 */
#include "cmd/kith-bus/bus_verbs.h"

#define SWEEP_EVERY (10 * KITH_SEC)

struct sweep {
    struct bus_link link;
    json_t *suspects; /* by queue: what the last sweep found there; NULL at first */
};

/* Looks at all queues once. What the servers do not answer is left for the next time. */
void sweep_queues(struct sweep *s);
void sweep_deinit(struct sweep *s);

#endif
