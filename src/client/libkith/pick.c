/*
 * libkith's client-side load balancing: applies src/core/balance to the rows of the lookup file.
 */
#include "client/libkith/reader.h"
#include "core/balance/balancer.h"
#include "core/balance/budget.h"
#include "daemon/store/lookup_clock.h"

#include <string.h>
#include <sys/mman.h>

#define TRIES_MAX (sizeof(((struct kith_call *)NULL)->tried) / sizeof(uint64_t))
#define US_PER_MS 1000

struct request { /* the inputs for scoring endpoints */
    const struct ledger *ledger;
    struct lookup_row_ref row;
    const struct kith_filter *filter;
    const struct kith_call *call;
    uint64_t key;
    uint32_t now_ms;
    bool allow_tried; /* also consider endpoints that this call has tried */
    bool torn;
};

/* ---- per-process endpoint statistics ---- */

/* Allocates the statistics on first use; NULL if out of memory. They are wiped in a child of fork(), which has none
 * of its parent's requests in flight. */
static struct ledger *ensure_ledger(struct kith_reader *k)
{
    struct ledger *l = __atomic_load_n(&k->ledger, __ATOMIC_ACQUIRE), *existing = NULL;

    if (l)
        return l;
    /* cppcheck-suppress invalidFunctionArg ; it is -1 when there is no file */
    l = mmap(NULL, sizeof(*l), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (l == MAP_FAILED)
        return NULL;
    madvise(l, sizeof(*l), MADV_WIPEONFORK);
    if (__atomic_compare_exchange_n(&k->ledger, &existing, l, /* weak= */ false, __ATOMIC_ACQ_REL,
                                    __ATOMIC_ACQUIRE))
        return l;
    munmap(l, sizeof(*l)); /* another thread was first */
    return existing;
}

/* Hashes the two halves of an instance id and a port to a nonzero id. */
static uint64_t hash_endpoint(uint64_t half, uint64_t other, uint16_t port)
{
    return ((half ^ port) * UINT64_C(0x9e3779b97f4a7c15) ^ other) | 1;
}

static uint64_t endpoint_id(const uint8_t *instance, uint16_t port)
{
    uint64_t half[2];

    memcpy(half, instance, sizeof(half));
    return hash_endpoint(half[0], half[1], port);
}

/* ---- choosing ---- */

static bool was_tried(const struct kith_call *call, uint64_t endpoint)
{
    for (uint32_t i = 0; i < call->tries; i++) {
        if (call->tried[i] == endpoint)
            return true;
    }
    return false;
}

static struct balancer_cost score_endpoint(void *ctx, uint32_t i)
{
    struct request *r = ctx;
    struct balancer_cost ineligible = {.cost = UINT64_MAX};
    struct lookup_endpoint_ref e;
    uint8_t instance[16];

    if (!lookup_endpoint(&r->row, i, &e)) {
        r->torn = true;
        return ineligible;
    }
    if (!reader_matches(&r->row, &e, r->filter))
        return ineligible;
    lookup_copy_id(&e, LOOKUP_ENDPOINT_INSTANCE, instance);
    uint64_t endpoint = endpoint_id(instance, e.port);

    if (!r->allow_tried && was_tried(r->call, endpoint))
        return ineligible;
    struct ledger_view view = ledger_get(r->ledger, endpoint, r->now_ms, e.weight);

    if (r->key && view.cost != UINT64_MAX) /* the highest rendezvous score gets the lowest cost */
        view.cost = UINT64_MAX - 1 - (balancer_affinity_score(r->key, endpoint, e.weight) >> 1);
    return (struct balancer_cost){.cost = view.cost, .ejected = view.ejected};
}

/* The fast path of score_endpoint() for the common case, a first attempt without a filter. Reads only the words that
 * it needs. */
static struct balancer_cost score_unfiltered(void *ctx, uint32_t i)
{
    const struct request *r = ctx;
    const uint64_t *e = r->row.at + r->row.endpoints_at + (uint64_t)i * LOOKUP_ENDPOINT_WORDS;
    uint64_t endpoint = hash_endpoint(lookup_get(&e[LOOKUP_ENDPOINT_INSTANCE]),
                                      lookup_get(&e[LOOKUP_ENDPOINT_INSTANCE + 1]),
                                      (uint16_t)lookup_get(&e[LOOKUP_ENDPOINT_PORT]));
    struct ledger_view view = ledger_get(r->ledger, endpoint, r->now_ms,
                                         (uint32_t)lookup_get(&e[LOOKUP_ENDPOINT_WEIGHT]));

    return (struct balancer_cost){.cost = view.cost, .ejected = view.ejected};
}

/* Rendezvous hashing over all endpoints, preferring those that are not ejected. */
static uint32_t choose_by_key(struct request *r)
{
    struct balancer_cost best = {.cost = UINT64_MAX, .ejected = true};
    uint32_t ret = BALANCER_NONE;

    for (uint32_t i = 0; i < r->row.endpoints; i++) {
        struct balancer_cost score = score_endpoint(r, i);

        if (score.cost == UINT64_MAX || (score.ejected && !best.ejected) ||
            (score.ejected == best.ejected && score.cost >= best.cost))
            continue;
        best = score;
        ret = i;
    }
    return ret;
}

/* Returns the row's endpoint count, 0 if none is eligible, or KITH_TORN. */
static int choose_endpoint(struct request *r, struct rng *rng, struct kith_endpoint *ret)
{
    struct lookup_endpoint_ref e;
    balancer_cost_fn scorer = r->filter || r->call->tries ? score_endpoint : score_unfiltered;
    uint32_t i = r->key ? choose_by_key(r) : balancer_pick(r->row.endpoints, scorer, r, rng);

    if (r->torn || (i != BALANCER_NONE &&
                    (!lookup_endpoint(&r->row, i, &e) || !reader_copy_endpoint(&r->row, &e, ret))))
        return KITH_TORN;
    return i == BALANCER_NONE ? 0 : (int)r->row.endpoints;
}

static int read_row(const struct lookup_map *map, const struct lookup_name *name, struct request *r,
                    struct rng *rng, struct kith_endpoint *ret)
{
    int count;

    do {
        int problem = lookup_find(map, name, &r->row);

        if (problem)
            return reader_error(problem);
        r->torn = false;
        r->allow_tried = false;
        count = r->row.gone ? KITH_UNKNOWN : choose_endpoint(r, rng, ret);
        if (count == 0 && r->call->tries) { /* all were tried, so reuse the best */
            r->allow_tried = true;
            count = choose_endpoint(r, rng, ret);
        }
    } while (!lookup_is_unchanged(&r->row));
    return count;
}

static void seed_rng(struct rng *rng, int64_t now_us)
{
    static _Thread_local uint64_t calls;

    /* The clock separates a forked child from its parent, and the address separates threads. */
    rng_seed(rng,
             (uint64_t)now_us ^ (uintptr_t)&calls << 16 ^ ++calls * UINT64_C(0x9e3779b97f4a7c15));
}

static int begin_attempt(struct kith_reader *k, struct ledger *l, const char *service,
                         const struct kith_filter *filter, struct kith_call *call, int64_t now_us)
{
    struct lookup_name name = reader_name(filter ? filter->space : NULL, service);
    struct request r = {
        .ledger = l, .filter = filter, .call = call, .now_ms = (uint32_t)(now_us / US_PER_MS)};
    struct mapper_ref ref;
    struct rng rng;
    int problem = mapper_enter(k->mapper, name.hash, &ref);

    if (problem)
        return reader_error(problem);
    if (call->key)
        r.key = balancer_hash(call->key, strlen(call->key)) | 1;
    seed_rng(&rng, now_us);
    int count = read_row(ref.map, &name, &r, &rng, &call->endpoint);

    mapper_leave(k->mapper, &ref);
    if (count <= 0)
        return count;
    uint64_t endpoint = endpoint_id(call->endpoint.instance, call->endpoint.port);

    call->tried[call->tries++] = endpoint;
    call->wait_us = backoff_us(call->tries - 1 + r.allow_tried, &rng);
    call->began_us = now_us + call->wait_us;
    ledger_begin_request(l, endpoint, r.now_ms);
    if (call->tries == 1)
        ledger_count_request(l, name.hash, r.now_ms);
    return count;
}

/* ---- calls ---- */

int kith_pick(struct kith_reader *k, const char *service, const struct kith_filter *filter,
              struct kith_call *call)
{
    struct ledger *l = ensure_ledger(k);

    call->tries = 0;
    return l ? begin_attempt(k, l, service, filter, call, lookup_mono_us()) : KITH_SYSTEM;
}

void kith_done(struct kith_reader *k, const struct kith_call *call, enum kith_outcome outcome)
{
    struct ledger *l = __atomic_load_n(&k->ledger, __ATOMIC_ACQUIRE);

    if (!l || call->tries == 0)
        return;
    uint64_t endpoint = call->tried[call->tries - 1];
    int64_t now_us = lookup_mono_us(), took_us = now_us - call->began_us;

    if (outcome == KITH_DROPPED)
        ledger_cancel_request(l, endpoint);
    else
        ledger_end_request(l, endpoint, (uint32_t)(now_us / US_PER_MS),
                           took_us < 0            ? 0
                           : took_us > UINT32_MAX ? UINT32_MAX
                                                  : (uint32_t)took_us,
                           outcome == KITH_GOOD);
}

int kith_retry(struct kith_reader *k, const char *service, const struct kith_filter *filter,
               struct kith_call *call)
{
    struct ledger *l = __atomic_load_n(&k->ledger, __ATOMIC_ACQUIRE);
    struct lookup_name name = reader_name(filter ? filter->space : NULL, service);
    int64_t now_us = lookup_mono_us();
    int count = KITH_SPENT;

    if (!l || call->tries == 0)
        return KITH_SPENT;
    kith_done(k, call, KITH_BAD);
    if (call->tries < TRIES_MAX && ledger_take_retry(l, name.hash, (uint32_t)(now_us / US_PER_MS)))
        count = begin_attempt(k, l, service, filter, call, now_us);
    if (count <= 0)
        call->tries = 0; /* already finished, so a later kith_done() does nothing */
    return count;
}
