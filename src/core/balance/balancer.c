#include "core/balance/balancer.h"

#define WEIGHT_PER_HASH         25 /* the default weight is 100 */
#define HASHES_PER_ENDPOINT_MAX 16

struct cheapest {
    uint64_t cost;
    uint32_t best, n;
};

struct candidates { /* among the endpoints considered so far */
    struct cheapest active, ejected;
};

static void consider_endpoint(struct candidates *b, uint32_t i, const struct balancer_cost *cost)
{
    if (cost->cost == UINT64_MAX)
        return;
    struct cheapest *which = cost->ejected ? &b->ejected : &b->active;
    bool better = cost->cost < which->cost;

    /* Branchless, because the CPU cannot predict which endpoint is cheapest. */
    which->best = better ? i : which->best;
    which->cost = better ? cost->cost : which->cost;
    which->n++;
}

/* Returns a random index below `count`. Nearly as uniform as rng_below(), without its two divisions. */
static uint32_t random_index(struct rng *rng, uint32_t count)
{
    return (uint32_t)((rng_u64(rng) >> 32) * count >> 32);
}

static uint32_t select_best(const struct candidates *b)
{
    if (b->active.best == BALANCER_NONE)
        return b->ejected.best;
    if (b->ejected.n == 0 || b->ejected.cost >= b->active.cost)
        return b->active.best;
    uint32_t seen = b->active.n + b->ejected.n, ejected_max = seen < 6 ? 1 : seen / 3;

    return b->ejected.n > ejected_max ? b->ejected.best : b->active.best;
}

uint32_t balancer_pick(uint32_t count, balancer_cost_fn get_cost, void *ctx, struct rng *rng)
{
    struct candidates b = {{UINT64_MAX, BALANCER_NONE, 0}, {UINT64_MAX, BALANCER_NONE, 0}};

    if (count == 0)
        return BALANCER_NONE;
    if (count > BALANCER_SCAN_MAX) {
        uint32_t last = BALANCER_NONE,
                 samples = count > BALANCER_LARGE_SET ? BALANCER_SAMPLES - 1 : BALANCER_SAMPLES;

        for (unsigned n = 0; n < BALANCER_ATTEMPTS && b.active.n < samples; n++) {
            uint32_t i = random_index(rng, count);
            struct balancer_cost cost = {.cost = UINT64_MAX};

            if (i != last)
                cost = get_cost(ctx, i);
            consider_endpoint(&b, i, &cost);
            last = i;
        }
        if (b.active.n || b.ejected.n)
            return select_best(&b);
    }
    /* Start at a random index, so that ties do not always go to the same endpoint. */
    uint32_t from = random_index(rng, count);

    for (uint32_t n = 0; n < count; n++) {
        uint32_t i = from + n < count ? from + n : from + n - count;
        struct balancer_cost cost = get_cost(ctx, i);

        consider_endpoint(&b, i, &cost);
    }
    return select_best(&b);
}

/* ---- affinity ---- */

static uint64_t mix_bits(uint64_t x)
{
    /* The finalizer of MurmurHash3 (Appleby). */
    x = (x ^ x >> 33) * UINT64_C(0xff51afd7ed558ccd);
    x = (x ^ x >> 33) * UINT64_C(0xc4ceb9fe1a85ec53);
    return x ^ x >> 33;
}

uint64_t balancer_hash(const void *data, size_t len)
{
    const uint8_t *at = data;
    uint64_t hash = UINT64_C(0xcbf29ce484222325); /* FNV-1a */

    for (size_t i = 0; i < len; i++)
        hash = (hash ^ at[i]) * UINT64_C(0x100000001b3);
    return mix_bits(hash);
}

uint64_t balancer_affinity_score(uint64_t key, uint64_t endpoint, uint32_t weight)
{
    uint32_t hashes = (weight + WEIGHT_PER_HASH - 1) / WEIGHT_PER_HASH;
    uint64_t best = 0;

    for (uint32_t n = 1; n <= hashes && n <= HASHES_PER_ENDPOINT_MAX; n++) {
        uint64_t score = mix_bits(mix_bits(key ^ endpoint) + n);

        if (score > best)
            best = score;
    }
    return best;
}
