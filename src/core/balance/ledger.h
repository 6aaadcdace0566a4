#ifndef KITH_BALANCE_LEDGER_H
#define KITH_BALANCE_LEDGER_H
/*
 * What one process knows about the endpoints that it calls: their latency estimates and circuit breakers, its requests
 * in flight to each, and each service's remaining retry budget. Any number of threads may update it concurrently
 * without a lock. A thread that loses a race retries.
 *
 * It has a fixed size of LEDGER_ENTRIES endpoints. Beyond that, endpoints that have been unused for LEDGER_IDLE_MS are
 * evicted. An endpoint that finds no slot is not recorded, and is treated as unknown when one is chosen.
 *
 * An endpoint is identified by a non-zero 64-bit value. Times are as in endpoint_stats.h.
 */
#include "core/balance/endpoint_stats.h"

#include <stdatomic.h>

#define LEDGER_ENTRIES 4096
#define LEDGER_BUDGETS 64 /* services whose ids collide share a budget */
#define LEDGER_IDLE_MS 60000

struct ledger_entry {
    _Atomic uint64_t endpoint; /* 0 if the entry is free */
    _Atomic uint64_t ewma, breaker;
    _Atomic uint32_t in_flight;
    _Atomic uint32_t last_used_ms;
};

struct ledger { /* zero-initialize before use */
    struct ledger_entry entries[LEDGER_ENTRIES];
    _Atomic uint64_t budgets[LEDGER_BUDGETS];
};

struct ledger_view {
    uint64_t cost; /* cost of one more request (endpoint_stats.h) */
    bool ejected;
};

/* Record the start of a request, and its completion with its latency and outcome. */
void ledger_begin_request(struct ledger *l, uint64_t endpoint, uint32_t now_ms);
void ledger_end_request(struct ledger *l, uint64_t endpoint, uint32_t now_ms, uint32_t took_us,
                        bool good);
/* Records that the caller abandoned a request. The endpoint's latency and breaker are unaffected. */
void ledger_cancel_request(struct ledger *l, uint64_t endpoint);

/* ledger_count_request() credits a first attempt to the service's retry budget. ledger_take_retry() spends one
 * retry, or returns false. `service` is any number that identifies the service. */
void ledger_count_request(struct ledger *l, uint64_t service, uint32_t now_ms);
bool ledger_take_retry(struct ledger *l, uint64_t service, uint32_t now_ms);

/* ---- inline, because these run for each candidate endpoint of each request ---- */

#define LEDGER_BUCKET_SIZE 8 /* entries per hash bucket: two or four cache lines */

static inline uint32_t ledger_bucket_start(uint64_t endpoint)
{
    return (uint32_t)(endpoint * UINT64_C(0x9e3779b97f4a7c15) >> 32) %
           (LEDGER_ENTRIES / LEDGER_BUCKET_SIZE) * LEDGER_BUCKET_SIZE;
}

static inline const struct ledger_entry *ledger_find(const struct ledger *l, uint64_t endpoint)
{
    const struct ledger_entry *p = &l->entries[ledger_bucket_start(endpoint)],
                              *end = p + LEDGER_BUCKET_SIZE;

    for (; p < end; p++) {
        if (atomic_load_explicit(&p->endpoint, memory_order_acquire) == endpoint)
            return p;
    }
    return 0;
}

/* Returns the endpoint's current cost and whether it is ejected. */
static inline struct ledger_view ledger_get(const struct ledger *l, uint64_t endpoint,
                                            uint32_t now_ms, uint32_t weight)
{
    const struct ledger_entry *p = ledger_find(l, endpoint);

    if (!p)
        return (struct ledger_view){.cost = ewma_cost(0, now_ms, 0, weight)};
    uint64_t ewma = atomic_load_explicit(&p->ewma, memory_order_relaxed);
    uint64_t breaker = atomic_load_explicit(&p->breaker, memory_order_relaxed);
    uint32_t in_flight = atomic_load_explicit(&p->in_flight, memory_order_relaxed);

    return (struct ledger_view){.cost = ewma_cost(ewma, now_ms, in_flight, weight),
                                .ejected = breaker_is_open(breaker, now_ms)};
}

#endif
