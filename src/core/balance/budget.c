#include "core/balance/budget.h"

/* Layout of a budget: the upper 32 bits hold the balance in thousandths of a retry, plus 1. The lower 32 bits hold
 * its timestamp. */
#define AT       32
#define RETRY    1000u
#define FULL     (RETRY * BUDGET_PER_S * BUDGET_SAVED_S)
#define MS_PER_S 1000u

static uint64_t budget_of(uint32_t left, uint32_t now_ms)
{
    return ((uint64_t)left + 1) << AT | now_ms;
}

static uint32_t left_of(uint64_t budget, uint32_t now_ms)
{
    uint32_t elapsed_ms = now_ms - (uint32_t)budget;

    if (budget == 0)
        return FULL;
    if (elapsed_ms > INT32_MAX)
        elapsed_ms = 0; /* another thread read the clock slightly later */
    if (elapsed_ms > BUDGET_SAVED_S * MS_PER_S)
        return FULL;
    uint32_t left = (uint32_t)(budget >> AT) - 1 + elapsed_ms * (RETRY * BUDGET_PER_S / MS_PER_S);

    return left < FULL ? left : FULL;
}

uint64_t budget_after_request(uint64_t budget, uint32_t now_ms)
{
    uint32_t left = left_of(budget, now_ms) + RETRY / BUDGET_SHARE;

    return budget_of(left < FULL ? left : FULL, now_ms);
}

bool budget_take(uint64_t *budget, uint32_t now_ms)
{
    uint32_t left = left_of(*budget, now_ms);

    if (left < RETRY)
        return false;
    *budget = budget_of(left - RETRY, now_ms);
    return true;
}

uint32_t backoff_us(unsigned retry, struct rng *rng)
{
    if (retry <= 1)
        return 0;
    unsigned doublings = retry - 2;
    uint32_t most_us = doublings >= 6 ? BACKOFF_MOST_US : BACKOFF_FIRST_US << doublings;

    return (uint32_t)rng_below(
        rng, (uint64_t)(most_us < BACKOFF_MOST_US ? most_us : BACKOFF_MOST_US) + 1);
}
