#ifndef KITH_BALANCE_BUDGET_H
#define KITH_BALANCE_BUDGET_H
/*
 * The retry budget, which keeps retries from overwhelming a failing service. It grows by a fifth of the requests plus
 * BUDGET_PER_S a second, up to BUDGET_PER_S * BUDGET_WINDOW_S retries. This module also computes the delay before a
 * retry.
 *
 * A budget is one 64-bit word, so that threads can update it without a lock. 0 is an unused, full budget.
 */
#include "lib/base/rng.h"

#include <stdbool.h>

#define BUDGET_RETRY_RATIO 5 /* requests that earn one retry */
#define BUDGET_PER_S       10
#define BUDGET_WINDOW_S    10

#define BACKOFF_FIRST_US   25000u
#define BACKOFF_CEILING_US 1000000u

uint64_t budget_add_request(uint64_t budget, uint32_t now_ms);
/* Spends one retry. Returns false, leaving *budget unchanged, if the budget is exhausted. */
bool budget_take(uint64_t *budget, uint32_t now_ms);

/* Returns the delay before the nth retry. The first retry goes to another endpoint immediately. Later ones use
 * exponential backoff with full jitter. */
uint32_t backoff_us(unsigned retry, struct rng *rng);

#endif
