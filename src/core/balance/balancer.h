#ifndef KITH_BALANCER_H
#define KITH_BALANCER_H
/*
 * Chooses the endpoint for a request. With up to BALANCER_SCAN_MAX endpoints it is the cheapest (endpoint_stats.h).
 * With more it is the cheapest of BALANCER_SAMPLES random ones, which is nearly as good and takes constant time. Two
 * choices would suffice for the mean (Mitzenmacher, 2001), but four reduce p99 latency by a sixth to a quarter. With
 * affinity the same key gets the same endpoint, and adding or removing an endpoint moves only its own keys (rendezvous
 * hashing).
 *
 * Ejected endpoints get no requests. The limit for ejections is a third of the endpoints, but at least one, and never
 * the last. Beyond that the fault is probably elsewhere, and all endpoints are used again.
 */
#include "lib/base/rng.h"

#include <stdbool.h>

#define BALANCER_SCAN_MAX 16
#define BALANCER_SAMPLES  4
/* Above this count, take one sample fewer: the statistics tend to miss the CPU cache. */
#define BALANCER_LARGE_SET 512
/* maximum random picks to find enough endpoints that are not ejected */
#define BALANCER_ATTEMPTS 10
#define BALANCER_NONE     UINT32_MAX

struct balancer_cost {
    uint64_t cost; /* UINT64_MAX if the request excludes the endpoint or has already tried it */
    bool ejected;
};

typedef struct balancer_cost (*balancer_cost_fn)(void *ctx, uint32_t i);

/* Returns an index below `count`, or BALANCER_NONE. Calls `get_cost` for some of the indexes, in any order. */
uint32_t balancer_pick(uint32_t count, balancer_cost_fn get_cost, void *ctx, struct rng *rng);

/* Returns an endpoint's rendezvous hashing score for a key; the highest score wins. `endpoint` is a stable id. Its
 * share of the keys is proportional to `weight` (default 100), which is rounded up to a multiple of 25 and capped at
 * 400. */
uint64_t balancer_affinity_score(uint64_t key, uint64_t endpoint, uint32_t weight);
uint64_t balancer_hash(const void *data, size_t len);

#endif
