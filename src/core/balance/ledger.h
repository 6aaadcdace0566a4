#ifndef KITH_BALANCE_LEDGER_H
#define KITH_BALANCE_LEDGER_H
/*
 * What one process knows about the endpoints that it calls: their latency estimates and circuit breakers, its requests
 * in flight to each, and each service's remaining retry budget. Any number of threads may update it concurrently
 * without a lock. A thread that loses a race retries.
 *
 * It has a fixed size of LEDGER_PLACES endpoints. Beyond that, endpoints that have been unused for LEDGER_IDLE_MS are
 * evicted. An endpoint that finds no slot is not recorded, and is treated as unknown when one is chosen.
 *
 * An endpoint is identified by a non-zero 64-bit value. Times are as in endpoint_stats.h.
 */
#include "core/balance/endpoint_stats.h"

#include <stdatomic.h>

#define LEDGER_PLACES  4096
#define LEDGER_BUDGETS 64 /* services that share one by chance share a budget */
#define LEDGER_IDLE_MS 60000

struct ledger_place {
    _Atomic uint64_t endpoint; /* 0: free */
    _Atomic uint64_t pace, standing;
    _Atomic uint32_t in_flight;
    _Atomic uint32_t used_ms;
};

struct ledger { /* zeroed at first */
    struct ledger_place places[LEDGER_PLACES];
    _Atomic uint64_t budgets[LEDGER_BUDGETS];
};

struct ledger_view {
    uint64_t cost; /* of one more request (endpoint_stats.h) */
    bool out;
};

/* A request goes there, and has ended, well or not, after so long. */
void ledger_begin(struct ledger *l, uint64_t endpoint, uint32_t now_ms);
void ledger_end(struct ledger *l, uint64_t endpoint, uint32_t now_ms, uint32_t took_us, bool good);
/* It has ended, and that says nothing of the endpoint: the caller gave up. */
void ledger_drop(struct ledger *l, uint64_t endpoint);

/* Of a service, by any number that stands for it: a first request, and whether one may be sent again. */
void ledger_request(struct ledger *l, uint64_t service, uint32_t now_ms);
bool ledger_retry(struct ledger *l, uint64_t service, uint32_t now_ms);

/* ---- reading: here, because it is done for each endpoint of a service for each request ---- */

#define LEDGER_NEAR 8 /* places where an endpoint may be: two or four cache lines */

static inline uint32_t ledger_first(uint64_t endpoint)
{
    return (uint32_t)(endpoint * UINT64_C(0x9e3779b97f4a7c15) >> 32) %
           (LEDGER_PLACES / LEDGER_NEAR) * LEDGER_NEAR;
}

static inline const struct ledger_place *ledger_find(const struct ledger *l, uint64_t endpoint)
{
    const struct ledger_place *p = &l->places[ledger_first(endpoint)], *end = p + LEDGER_NEAR;

    for (; p < end; p++) {
        if (atomic_load_explicit(&p->endpoint, memory_order_acquire) == endpoint)
            return p;
    }
    return 0;
}

/* As things stand. */
static inline struct ledger_view ledger_look(const struct ledger *l, uint64_t endpoint,
                                             uint32_t now_ms, uint32_t weight)
{
    const struct ledger_place *p = ledger_find(l, endpoint);

    if (!p)
        return (struct ledger_view){.cost = pace_cost(0, now_ms, 0, weight)};
    uint64_t pace = atomic_load_explicit(&p->pace, memory_order_relaxed);
    uint64_t standing = atomic_load_explicit(&p->standing, memory_order_relaxed);
    uint32_t in_flight = atomic_load_explicit(&p->in_flight, memory_order_relaxed);

    return (struct ledger_view){.cost = pace_cost(pace, now_ms, in_flight, weight),
                                .out = standing_is_out(standing, now_ms)};
}

#endif
