#ifndef KITH_MESH_CONCURRENCY_H
#define KITH_MESH_CONCURRENCY_H
/*
 * Estimates the load that this host puts on an autoscaled service, from samples of the requests that are open at each
 * endpoint. Downloads, event streams and WebSockets therefore count for as long as they last. Load is in thousandths of
 * a fully busy instance.
 *
 * The number of open requests is not the load: once the instances are saturated, it grows with their queues, without
 * bound. So an endpoint counts as at most one busy instance, and the rest is its queue, whose trend shows the missing
 * capacity:
 *
 * A growing queue means that requests arrive faster than they complete. The load is the busy instances times that
 * ratio, capped by the open requests. The ratio is taken at the low end of its noise, since surplus instances stay for
 * minutes, whereas missing ones show within seconds.
 *
 * A shrinking queue means that some of the busy instances only work off the backlog. The same ratio removes them.
 *
 * A standing queue, although instances were added and all are saturated, means closed-loop callers: each waits for a
 * response before it sends the next request, so their rate does not show the demand. The load is 1.5 times the busy
 * instances.
 *
 * A host sees only its own requests, so several hosts may each count the same endpoint as busy. `ceiling` bounds the
 * sum: it is the same estimate for the case that all endpoints are busy.
 */
#include <stdint.h>

#define CONCURRENCY_EVERY_MS  250u   /* minimum interval between samples */
#define CONCURRENCY_WINDOW_MS 10000u /* the window of the estimate */
#define CONCURRENCY_RECENT_MS 2000u  /* used if the queue grows and this gives a higher load */
#define CONCURRENCY_SAMPLES   (CONCURRENCY_WINDOW_MS / CONCURRENCY_EVERY_MS + 1)

struct concurrency_sample { /* zero it before counting */
    uint32_t at_ms;
    uint32_t completed; /* cumulative requests; may wrap */
    uint32_t endpoints; /* endpoints that receive requests */
    uint32_t served;    /* open requests, up to `per_instance` for each endpoint */
    uint32_t queued;    /* the other open requests */
};

struct concurrency { /* valid and empty when zeroed */
    struct concurrency_sample samples[CONCURRENCY_SAMPLES];
    uint32_t count, next;
    uint32_t unqueued_endpoints; /* endpoints in the last sample without a queue */
};

struct concurrency_load {
    uint32_t load;    /* at least 1 if any request was open or completed */
    uint32_t ceiling; /* 0: there is no endpoint */
};

/* Adds the open requests of one endpoint. `per_instance` is the number of concurrent requests that saturate an
 * instance, at least 1. */
void concurrency_count_open(struct concurrency_sample *s, uint32_t open, uint32_t per_instance);
void concurrency_add_sample(struct concurrency *c, const struct concurrency_sample *s);
/* Estimates the load in the window that ends at `now_ms`. Zero if the window has no samples. */
struct concurrency_load concurrency_load(const struct concurrency *c, uint32_t per_instance,
                                         uint32_t now_ms);

#endif
