#ifndef KITH_BALANCE_DRAW_H
#define KITH_BALANCE_DRAW_H
/*
 * Chooses the endpoint for a request. With up to DRAW_ALL endpoints it is the cheapest (endpoint_stats.h). With more it
 * is the cheapest of DRAW_SOME random ones, which is nearly as good and costs the same for a thousand. Two choices
 * would suffice for the mean (Mitzenmacher, 2001), but with four the slowest of 100 calls are a sixth to a quarter
 * shorter. With affinity the same key gets the same endpoint, and adding or removing an endpoint moves only its own
 * keys (rendezvous hashing).
 *
 * Ejected endpoints get no requests. The limit for ejections is a third of the endpoints, but at least
 * one, and never the last. Beyond that the fault is probably elsewhere, and all endpoints are used again.
 */
#include "lib/base/rng.h"

#include <stdbool.h>

#define DRAW_ALL   16
#define DRAW_SOME  4   /* of more; */
#define DRAW_FAR   512 /* one less of more than so many, whose figures are far from the processor */
#define DRAW_TRIES 10  /* until so many are found that are not out */
#define DRAW_NONE  UINT32_MAX

struct draw_offer {
    uint64_t cost; /* UINT64_MAX: not to be had: the request does not want it, or has tried it */
    bool out;
};

typedef struct draw_offer (*draw_ask)(void *ctx, uint32_t i);

/* One of 0 to count - 1, or DRAW_NONE. `ask` is called for some of them, in any order. */
uint32_t draw_cheapest(uint32_t count, draw_ask ask, void *ctx, struct rng *rng);

/* How much an endpoint wants a key: the highest one gets it. `endpoint` names it for good, whatever else changes.
 * With a weight of 200 it gets twice as much as with the usual one; by quarters of that, and four times at most. */
uint64_t draw_claim(uint64_t key, uint64_t endpoint, uint32_t weight);
uint64_t draw_hash(const void *data, size_t len);

#endif
