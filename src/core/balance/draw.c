#include "core/balance/draw.h"

#define CLAIM_STEP 25 /* the default weight is 100 */
#define CLAIMS_MAX 16

struct some {
    uint64_t cost;
    uint32_t best, n;
};

struct best { /* among the endpoints considered so far */
    struct some in, out;
};

static void see(struct best *b, uint32_t i, const struct draw_offer *o)
{
    if (o->cost == UINT64_MAX)
        return;
    struct some *which = o->out ? &b->out : &b->in;
    bool better = o->cost < which->cost;

    /* Branchless, because the CPU cannot predict which endpoint is cheapest. */
    which->best = better ? i : which->best;
    which->cost = better ? o->cost : which->cost;
    which->n++;
}

/* Returns a random index below `count`. Nearly as uniform as rng_below(), without its two divisions. */
static uint32_t any_of(struct rng *rng, uint32_t count)
{
    return (uint32_t)((rng_u64(rng) >> 32) * count >> 32);
}

static uint32_t decide(const struct best *b)
{
    if (b->in.best == DRAW_NONE)
        return b->out.best;
    if (b->out.n == 0 || b->out.cost >= b->in.cost)
        return b->in.best;
    uint32_t seen = b->in.n + b->out.n, out_most = seen < 6 ? 1 : seen / 3;

    return b->out.n > out_most ? b->out.best : b->in.best;
}

uint32_t draw_cheapest(uint32_t count, draw_ask ask, void *ctx, struct rng *rng)
{
    struct best b = {{UINT64_MAX, DRAW_NONE, 0}, {UINT64_MAX, DRAW_NONE, 0}};

    if (count == 0)
        return DRAW_NONE;
    if (count > DRAW_ALL) {
        uint32_t last = DRAW_NONE, some = count > DRAW_FAR ? DRAW_SOME - 1 : DRAW_SOME;

        for (unsigned n = 0; n < DRAW_TRIES && b.in.n < some; n++) {
            uint32_t i = any_of(rng, count);
            struct draw_offer o = {.cost = UINT64_MAX};

            if (i != last)
                o = ask(ctx, i);
            see(&b, i, &o);
            last = i;
        }
        if (b.in.n || b.out.n)
            return decide(&b);
    }
    /* Start at a random index, so that ties do not always go to the same endpoint. */
    uint32_t from = any_of(rng, count);

    for (uint32_t n = 0; n < count; n++) {
        uint32_t i = from + n < count ? from + n : from + n - count;
        struct draw_offer o = ask(ctx, i);

        see(&b, i, &o);
    }
    return decide(&b);
}

/* ---- affinity ---- */

static uint64_t mix(uint64_t x)
{
    /* The finalizer of MurmurHash3 (Appleby). */
    x = (x ^ x >> 33) * UINT64_C(0xff51afd7ed558ccd);
    x = (x ^ x >> 33) * UINT64_C(0xc4ceb9fe1a85ec53);
    return x ^ x >> 33;
}

uint64_t draw_hash(const void *data, size_t len)
{
    const uint8_t *at = data;
    uint64_t hash = UINT64_C(0xcbf29ce484222325); /* FNV-1a */

    for (size_t i = 0; i < len; i++)
        hash = (hash ^ at[i]) * UINT64_C(0x100000001b3);
    return mix(hash);
}

uint64_t draw_claim(uint64_t key, uint64_t endpoint, uint32_t weight)
{
    uint32_t claims = (weight + CLAIM_STEP - 1) / CLAIM_STEP;
    uint64_t best = 0;

    for (uint32_t n = 1; n <= claims && n <= CLAIMS_MAX; n++) {
        uint64_t claim = mix(mix(key ^ endpoint) + n);

        if (claim > best)
            best = claim;
    }
    return best;
}
