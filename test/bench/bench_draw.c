/*
 * Compares the p99 latency of src/core/balance, as libkith uses it, with the power of two choices. The model has 20
 * servers of different speeds that each serve one call at a time, and 8 callers that know only their own calls. For 10
 * s of each minute, one server is five times slower.
 *
 *   bench-draw LOAD  LOAD in percent of the servers' capacity; prints `kith MS` and `two MS`
 */
#include "core/balance/balancer.h"
#include "core/balance/ledger.h"
#include "lib/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SERVERS 20u
#define CALLERS 8u
#define CALLS   600000u
#define FIRST   50000u /* not judged: nothing is known yet */
#define ANSWERS 65536u /* under way at most */

struct answer {
    uint64_t at_us, took_us;
    uint32_t server, caller;
};

struct play {
    struct ledger *ledgers[CALLERS];
    uint64_t takes_us[SERVERS], free_us[SERVERS];
    struct answer under_way[ANSWERS]; /* a heap by time */
    uint32_t under_way_n, caller, now_ms;
    struct rng rng;
    uint64_t took_us[CALLS];
};

static struct balancer_cost ask(void *ctx, uint32_t i)
{
    const struct play *p = ctx;
    struct ledger_view v = ledger_get(p->ledgers[p->caller], 1 + i, p->now_ms, 100);

    return (struct balancer_cost){.cost = v.cost, .ejected = v.ejected};
}

static uint32_t cheaper_of_two(struct play *p)
{
    uint32_t a = (uint32_t)rng_below(&p->rng, SERVERS),
             b = (a + 1 + (uint32_t)rng_below(&p->rng, SERVERS - 1)) % SERVERS;

    return ask(p, b).cost < ask(p, a).cost ? b : a;
}

static void push(struct play *p, const struct answer *a)
{
    uint32_t i = p->under_way_n++;

    for (; i && p->under_way[(i - 1) / 2].at_us > a->at_us; i = (i - 1) / 2)
        p->under_way[i] = p->under_way[(i - 1) / 2];
    p->under_way[i] = *a;
}

static struct answer pop(struct play *p)
{
    struct answer first = p->under_way[0], last = p->under_way[--p->under_way_n];
    uint32_t i = 0;

    for (uint32_t child; (child = 2 * i + 1) < p->under_way_n; i = child) {
        child +=
            child + 1 < p->under_way_n && p->under_way[child + 1].at_us < p->under_way[child].at_us;
        if (p->under_way[child].at_us >= last.at_us)
            break;
        p->under_way[i] = p->under_way[child];
    }
    p->under_way[i] = last;
    return first;
}

static void call(struct play *p, uint32_t n, uint64_t now_us, bool two)
{
    while (p->under_way_n && p->under_way[0].at_us <= now_us) {
        struct answer a = pop(p);

        ledger_end_request(p->ledgers[a.caller], 1 + a.server, (uint32_t)(a.at_us / 1000),
                           (uint32_t)a.took_us, true);
    }
    p->caller = n % CALLERS;
    p->now_ms = (uint32_t)(now_us / 1000);
    uint32_t i = two ? cheaper_of_two(p) : balancer_pick(SERVERS, ask, p, &p->rng);
    bool slow = i == 3 && now_us / 1000000 % 60 < 10;
    uint64_t takes_us = p->takes_us[i] * (50 + rng_below(&p->rng, 101)) / 100 * (slow ? 5 : 1);

    ledger_begin_request(p->ledgers[p->caller], 1 + i, p->now_ms);
    p->free_us[i] = (p->free_us[i] > now_us ? p->free_us[i] : now_us) + takes_us;
    p->took_us[n] = p->free_us[i] - now_us;
    push(p, &(struct answer){p->free_us[i], p->took_us[n], i, p->caller});
}

static int by_size(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static double p99_ms(unsigned load, bool two)
{
    struct play *p = mem_alloc(sizeof(*p));
    uint64_t now_us = 0, rate = 0; /* calls in 1,000 s that all can take */

    rng_seed(&p->rng, 5);
    for (uint32_t i = 0; i < CALLERS; i++)
        p->ledgers[i] = mem_alloc(sizeof(struct ledger));
    for (uint32_t i = 0; i < SERVERS; i++) {
        p->takes_us[i] = 5000 + 500 * (uint64_t)i;
        rate += UINT64_C(1000000000) / p->takes_us[i];
    }
    for (uint32_t n = 0; n < CALLS && p->under_way_n < ANSWERS; n++) {
        now_us += rng_below(&p->rng, 2 * UINT64_C(1000000000) * 100 / (rate * load));
        call(p, n, now_us, two);
    }
    qsort(p->took_us + FIRST, CALLS - FIRST, sizeof(uint64_t), by_size);
    double ret = (double)p->took_us[FIRST + (uint64_t)(CALLS - FIRST) * 99 / 100] / 1000;

    for (uint32_t i = 0; i < CALLERS; i++)
        mem_free(p->ledgers[i]);
    mem_free(p);
    return ret;
}

int main(int argc, char **argv)
{
    unsigned load = argc == 2 ? (unsigned)atoi(argv[1]) : 0;

    if (load < 1 || load > 95) {
        fprintf(stderr, "bench-draw LOAD, from 1 to 95\n");
        return 2;
    }
    printf("kith %.2f\ntwo %.2f\n", p99_ms(load, false), p99_ms(load, true));
    return 0;
}
