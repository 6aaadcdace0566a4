#include "api/dns/rate.h"

#include "lib/base/mem.h"

#include <netinet/in.h>
#include <string.h>

#define IPV6_BYTES 7 /* of the prefix */
#define IPV4_BYTES 3

struct bucket {
    uint64_t network; /* 0: unused */
    kith_time refilled_us;
    uint32_t tokens;     /* in thousandths */
    uint32_t over_limit; /* consecutive queries over the limit */
};

struct rate {
    uint64_t per_second, seed;
    struct bucket buckets[RATE_BUCKETS];
};

struct rate *rate_new(uint32_t per_second, uint64_t seed)
{
    struct rate *r = mem_alloc(sizeof(*r));

    r->per_second = per_second < RATE_PER_SECOND_MAX ? per_second : RATE_PER_SECOND_MAX;
    r->seed = seed;
    return r;
}

void rate_free(struct rate *r)
{
    mem_free(r);
}

/* Returns the client's network prefix, tagged so that it is never 0. */
static uint64_t network_of(const struct sockaddr *client)
{
    uint64_t network = 0;

    if (client->sa_family == AF_INET6) {
        memcpy(&network, &((const struct sockaddr_in6 *)(const void *)client)->sin6_addr,
               IPV6_BYTES);
        return network ^ UINT64_C(1) << 63;
    }
    memcpy(&network, &((const struct sockaddr_in *)(const void *)client)->sin_addr, IPV4_BYTES);
    return network | UINT64_C(1) << 62;
}

static uint64_t mix_hash(uint64_t h)
{
    h ^= h >> 33;
    h *= UINT64_C(0xff51afd7ed558ccd);
    h ^= h >> 33;
    h *= UINT64_C(0xc4ceb9fe1a85ec53);
    return h ^ h >> 33;
}

#define ONE_TOKEN 1000 /* in thousandths */

static void refill_bucket(struct rate *r, struct bucket *b, kith_time now_us)
{
    uint64_t capacity = r->per_second * ONE_TOKEN;
    uint64_t passed_us = now_us > b->refilled_us ? (uint64_t)(now_us - b->refilled_us) : 0;
    uint64_t more =
        passed_us >= (uint64_t)KITH_SEC ? capacity : passed_us * r->per_second / ONE_TOKEN;

    if (more == 0)
        return; /* keep refilled_us, so that elapsed time accumulates */
    b->tokens = (uint32_t)(b->tokens + more < capacity ? b->tokens + more : capacity);
    b->refilled_us = now_us;
}

enum rate_verdict rate_take(struct rate *r, const struct sockaddr *client, kith_time now_us)
{
    uint64_t network = network_of(client);
    struct bucket *b = &r->buckets[mix_hash(network ^ r->seed) % RATE_BUCKETS];

    if (b->network != network)
        *b = (struct bucket){.network = network,
                             .refilled_us = now_us,
                             .tokens = (uint32_t)(r->per_second * ONE_TOKEN)};
    refill_bucket(r, b, now_us);
    if (b->tokens >= ONE_TOKEN) {
        b->tokens -= ONE_TOKEN;
        b->over_limit = 0;
        return RATE_PASS;
    }
    return ++b->over_limit % RATE_SLIP == 0 ? RATE_TRUNCATE : RATE_DROP;
}
