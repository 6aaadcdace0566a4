#include "core/balance/ledger.h"

#include "core/balance/budget.h"

static struct ledger_place *find(struct ledger *l, uint64_t endpoint)
{
    return (struct ledger_place *)(uintptr_t)ledger_find(l, endpoint);
}

/* Claims a free or idle entry for the endpoint. Returns NULL if its bucket has none. Two threads may both create an
 * entry for one endpoint; the second is never found again, and can be evicted once idle. */
static struct ledger_place *make(struct ledger *l, uint64_t endpoint, uint32_t now_ms)
{
    struct ledger_place *p = &l->places[ledger_first(endpoint)];

    for (unsigned i = 0; i < LEDGER_NEAR; i++) {
        uint64_t former = atomic_load_explicit(&p[i].endpoint, memory_order_relaxed);
        uint32_t idle_ms = now_ms - atomic_load_explicit(&p[i].used_ms, memory_order_relaxed);

        if (former && (idle_ms < LEDGER_IDLE_MS || idle_ms > INT32_MAX ||
                       atomic_load_explicit(&p[i].in_flight, memory_order_relaxed)))
            continue;
        if (!atomic_compare_exchange_strong(&p[i].endpoint, &former, endpoint))
            continue;
        atomic_store_explicit(&p[i].pace, 0, memory_order_relaxed);
        atomic_store_explicit(&p[i].standing, 0, memory_order_relaxed);
        atomic_store_explicit(&p[i].used_ms, now_ms, memory_order_relaxed);
        return &p[i];
    }
    return NULL;
}

void ledger_begin(struct ledger *l, uint64_t endpoint, uint32_t now_ms)
{
    struct ledger_place *p = find(l, endpoint);

    if (!p && !(p = make(l, endpoint, now_ms)))
        return;
    atomic_fetch_add_explicit(&p->in_flight, 1, memory_order_relaxed);
    atomic_store_explicit(&p->used_ms, now_ms, memory_order_relaxed);
}

/* Stops at 0: after fork(), a child may complete a request that only its parent counted. */
static void take_off(struct ledger_place *p)
{
    uint32_t in_flight = atomic_load_explicit(&p->in_flight, memory_order_relaxed);

    while (in_flight &&
           !atomic_compare_exchange_weak_explicit(&p->in_flight, &in_flight, in_flight - 1,
                                                  memory_order_relaxed, memory_order_relaxed))
        ;
}

void ledger_end(struct ledger *l, uint64_t endpoint, uint32_t now_ms, uint32_t took_us, bool good)
{
    struct ledger_place *p = find(l, endpoint);

    if (!p)
        return;
    if (!good && took_us < PACE_ERROR_US)
        took_us = PACE_ERROR_US;
    uint64_t pace = atomic_load_explicit(&p->pace, memory_order_relaxed), after;

    do {
        after = pace_after(pace, now_ms, took_us);
    } while (after != pace &&
             !atomic_compare_exchange_weak_explicit(&p->pace, &pace, after, memory_order_relaxed,
                                                    memory_order_relaxed));
    uint64_t standing = atomic_load_explicit(&p->standing, memory_order_relaxed);

    do {
        after = standing_after(standing, now_ms, good);
    } while (after != standing &&
             !atomic_compare_exchange_weak_explicit(&p->standing, &standing, after,
                                                    memory_order_relaxed, memory_order_relaxed));
    take_off(p);
}

void ledger_drop(struct ledger *l, uint64_t endpoint)
{
    struct ledger_place *p = find(l, endpoint);

    if (p)
        take_off(p);
}

void ledger_request(struct ledger *l, uint64_t service, uint32_t now_ms)
{
    _Atomic uint64_t *at = &l->budgets[service % LEDGER_BUDGETS];
    uint64_t budget = atomic_load_explicit(at, memory_order_relaxed);

    /* Until the first retry the budget is full, so skip the write to a cache line that all threads share. */
    while (budget &&
           !atomic_compare_exchange_weak_explicit(at, &budget, budget_after_request(budget, now_ms),
                                                  memory_order_relaxed, memory_order_relaxed))
        ;
}

bool ledger_retry(struct ledger *l, uint64_t service, uint32_t now_ms)
{
    _Atomic uint64_t *at = &l->budgets[service % LEDGER_BUDGETS];
    uint64_t budget = atomic_load_explicit(at, memory_order_relaxed), after;

    do {
        after = budget;
        if (!budget_take(&after, now_ms))
            return false;
    } while (!atomic_compare_exchange_weak_explicit(at, &budget, after, memory_order_relaxed,
                                                    memory_order_relaxed));
    return true;
}
