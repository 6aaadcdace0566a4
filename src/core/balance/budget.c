#include "core/balance/budget.h"

/* Layout of a budget: the upper 32 bits hold the balance in thousandths of a retry, plus 1. The lower 32 bits hold
 * its timestamp. */
#define BALANCE_SHIFT 32
#define RETRY_COST    1000u
#define FULL_BALANCE  (RETRY_COST * BUDGET_PER_S * BUDGET_WINDOW_S)
#define MS_PER_S      1000u

static uint64_t pack_budget(uint32_t balance, uint32_t now_ms)
{
    return ((uint64_t)balance + 1) << BALANCE_SHIFT | now_ms;
}

static uint32_t current_balance(uint64_t budget, uint32_t now_ms)
{
    uint32_t elapsed_ms = now_ms - (uint32_t)budget;

    if (budget == 0)
        return FULL_BALANCE;
    if (elapsed_ms > INT32_MAX)
        elapsed_ms = 0; /* another thread read the clock slightly later */
    if (elapsed_ms > BUDGET_WINDOW_S * MS_PER_S)
        return FULL_BALANCE;
    uint32_t balance = (uint32_t)(budget >> BALANCE_SHIFT) - 1 +
                       elapsed_ms * (RETRY_COST * BUDGET_PER_S / MS_PER_S);

    return balance < FULL_BALANCE ? balance : FULL_BALANCE;
}

uint64_t budget_add_request(uint64_t budget, uint32_t now_ms)
{
    uint32_t balance = current_balance(budget, now_ms) + RETRY_COST / BUDGET_RETRY_RATIO;

    return pack_budget(balance < FULL_BALANCE ? balance : FULL_BALANCE, now_ms);
}

bool budget_take(uint64_t *budget, uint32_t now_ms)
{
    uint32_t balance = current_balance(*budget, now_ms);

    if (balance < RETRY_COST)
        return false;
    *budget = pack_budget(balance - RETRY_COST, now_ms);
    return true;
}

uint32_t backoff_us(unsigned retry, struct rng *rng)
{
    if (retry <= 1)
        return 0;
    unsigned doublings = retry - 2;
    uint32_t max_us = doublings >= 6 ? BACKOFF_CEILING_US : BACKOFF_FIRST_US << doublings;

    return (uint32_t)rng_below(
        rng, (uint64_t)(max_us < BACKOFF_CEILING_US ? max_us : BACKOFF_CEILING_US) + 1);
}
