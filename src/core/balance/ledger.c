#include "core/balance/ledger.h"

#include "core/balance/budget.h"

static struct ledger_entry *find_entry(struct ledger *l, uint64_t endpoint)
{
    return (struct ledger_entry *)(uintptr_t)ledger_find(l, endpoint);
}

/* Claims a free or idle entry for the endpoint. Returns NULL if its bucket has none. Two threads may both create an
 * entry for one endpoint; the second is never found again, and can be evicted once idle. */
static struct ledger_entry *claim_entry(struct ledger *l, uint64_t endpoint, uint32_t now_ms)
{
    struct ledger_entry *e = &l->entries[ledger_bucket_start(endpoint)];

    for (unsigned i = 0; i < LEDGER_BUCKET_SIZE; i++) {
        uint64_t previous = atomic_load_explicit(&e[i].endpoint, memory_order_relaxed);
        uint32_t idle_ms = now_ms - atomic_load_explicit(&e[i].last_used_ms, memory_order_relaxed);

        if (previous && (idle_ms < LEDGER_IDLE_MS || idle_ms > INT32_MAX ||
                         atomic_load_explicit(&e[i].in_flight, memory_order_relaxed)))
            continue;
        if (!atomic_compare_exchange_strong(&e[i].endpoint, &previous, endpoint))
            continue;
        atomic_store_explicit(&e[i].ewma, 0, memory_order_relaxed);
        atomic_store_explicit(&e[i].breaker, 0, memory_order_relaxed);
        atomic_store_explicit(&e[i].last_used_ms, now_ms, memory_order_relaxed);
        return &e[i];
    }
    return NULL;
}

void ledger_begin_request(struct ledger *l, uint64_t endpoint, uint32_t now_ms)
{
    struct ledger_entry *e = find_entry(l, endpoint);

    if (!e && !(e = claim_entry(l, endpoint, now_ms)))
        return;
    atomic_fetch_add_explicit(&e->in_flight, 1, memory_order_relaxed);
    atomic_store_explicit(&e->last_used_ms, now_ms, memory_order_relaxed);
}

/* Stops at 0: after fork(), a child may complete a request that only its parent counted. */
static void decrement_in_flight(struct ledger_entry *e)
{
    uint32_t in_flight = atomic_load_explicit(&e->in_flight, memory_order_relaxed);

    while (in_flight &&
           !atomic_compare_exchange_weak_explicit(&e->in_flight, &in_flight, in_flight - 1,
                                                  memory_order_relaxed, memory_order_relaxed))
        ;
}

void ledger_end_request(struct ledger *l, uint64_t endpoint, uint32_t now_ms, uint32_t took_us,
                        bool good)
{
    struct ledger_entry *e = find_entry(l, endpoint);

    if (!e)
        return;
    if (!good && took_us < EWMA_ERROR_US)
        took_us = EWMA_ERROR_US;
    uint64_t ewma = atomic_load_explicit(&e->ewma, memory_order_relaxed), updated;

    do {
        updated = ewma_add_sample(ewma, now_ms, took_us);
    } while (updated != ewma &&
             !atomic_compare_exchange_weak_explicit(&e->ewma, &ewma, updated, memory_order_relaxed,
                                                    memory_order_relaxed));
    uint64_t breaker = atomic_load_explicit(&e->breaker, memory_order_relaxed);

    do {
        updated = breaker_add_result(breaker, now_ms, good);
    } while (updated != breaker &&
             !atomic_compare_exchange_weak_explicit(&e->breaker, &breaker, updated,
                                                    memory_order_relaxed, memory_order_relaxed));
    decrement_in_flight(e);
}

void ledger_cancel_request(struct ledger *l, uint64_t endpoint)
{
    struct ledger_entry *e = find_entry(l, endpoint);

    if (e)
        decrement_in_flight(e);
}

void ledger_count_request(struct ledger *l, uint64_t service, uint32_t now_ms)
{
    _Atomic uint64_t *at = &l->budgets[service % LEDGER_BUDGETS];
    uint64_t budget = atomic_load_explicit(at, memory_order_relaxed);

    /* Until the first retry the budget is full, so skip the write to a cache line that all threads share. */
    while (budget &&
           !atomic_compare_exchange_weak_explicit(at, &budget, budget_add_request(budget, now_ms),
                                                  memory_order_relaxed, memory_order_relaxed))
        ;
}

bool ledger_take_retry(struct ledger *l, uint64_t service, uint32_t now_ms)
{
    _Atomic uint64_t *at = &l->budgets[service % LEDGER_BUDGETS];
    uint64_t budget = atomic_load_explicit(at, memory_order_relaxed), updated;

    do {
        updated = budget;
        if (!budget_take(&updated, now_ms))
            return false;
    } while (!atomic_compare_exchange_weak_explicit(at, &budget, updated, memory_order_relaxed,
                                                    memory_order_relaxed));
    return true;
}
