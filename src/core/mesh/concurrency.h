#ifndef KITH_MESH_CONCURRENCY_H
#define KITH_MESH_CONCURRENCY_H
/*
 * Estimates the load that this host puts on an autoscaled service, from samples of the requests that are open at each
 * endpoint. Downloads, event streams and WebSockets therefore count for as long as they last. Load is in thousandths
 * of a fully busy instance.
 *
 * The number of open requests is not the load: once the instances are full, it grows with their queues, without bound.
 * So an endpoint counts as at most one busy instance, and the rest is its queue, whose trend says what is missing:
 *
 *   it grows    requests arrive faster than they complete. The load is the busy instances times that ratio, and at
 *               most what is open. The ratio is taken at the low end of its noise, since surplus instances stay for
 *               minutes, whereas missing ones show within seconds
 *   it shrinks  some of the busy instances only work off the backlog. The same ratio removes them
 *   it stays    although instances were added and all are full: callers wait for each response before they send the
 *               next request, so their rate does not show the demand. The load is half as much again
 *
 * A host sees only its own requests, so several hosts may each count the same endpoint as busy. `ceiling` bounds the
 * sum: it is the same estimate for the case that all endpoints are busy.
 */
#include <stdbool.h>
#include <stdint.h>

#define CONCURRENCY_EVERY_MS  250u   /* samples are at least so far apart */
#define CONCURRENCY_WINDOW_MS 10000u /* the estimate covers so long, */
#define CONCURRENCY_RECENT_MS 2000u  /* or so long, if the queue grows and that gives more */
#define CONCURRENCY_SAMPLES   (CONCURRENCY_WINDOW_MS / CONCURRENCY_EVERY_MS + 1)

struct concurrency_sample { /* begin with a zeroed one */
    uint32_t at_ms;
    uint32_t completed; /* requests so far; it may wrap */
    uint32_t endpoints; /* that receive requests */
    uint32_t served;    /* open requests, up to at_once of each endpoint */
    uint32_t queued;    /* the other open requests */
};

struct concurrency { /* a zeroed one has seen nothing */
    struct concurrency_sample samples[CONCURRENCY_SAMPLES];
    uint32_t count, next;
    uint32_t unqueued_endpoints; /* when there was last no queue */
};

struct concurrency_load {
    uint32_t load;    /* at least 1 if any request was open or completed */
    uint32_t ceiling; /* 0: there is no endpoint */
};

/* Counts the open requests of one endpoint. `at_once` is at least 1. */
void concurrency_count(struct concurrency_sample *s, uint32_t open, uint32_t at_once);
void concurrency_add(struct concurrency *c, const struct concurrency_sample *s);
/* Of the window that ends at `now_ms`: zero if there is no sample in it. */
struct concurrency_load concurrency_load(const struct concurrency *c, uint32_t at_once,
                                         uint32_t now_ms);

#endif
