/* The ledger in isolation, and in a simulation of ten servers of different speeds, one of which becomes ten times
 * slower. */
#include "core/balance/ledger.h"

#include "core/balance/balancer.h"
#include "test.h"

#include <stdlib.h>

#define SERVERS  10
#define CLIENTS  5
#define ARRIVALS 60000
#define LOAD     70 /* percent */

static struct ledger *new_ledger(void **state)
{
    *state = test_calloc(1, sizeof(struct ledger));
    return *state;
}

static void requests_in_flight_are_counted(void **state)
{
    struct ledger *l = new_ledger(state);

    ledger_begin_request(l, 5, 0);
    ledger_end_request(l, 5, 1, 1000, true);
    uint64_t one = ledger_get(l, 5, 1, 100).cost;

    ledger_begin_request(l, 5, 1);
    assert_int_equal(ledger_get(l, 5, 1, 100).cost, 2 * one);
    ledger_cancel_request(l, 5);
    ledger_cancel_request(l, 5); /* as in a child of fork() */
    assert_int_equal(ledger_get(l, 5, 1, 100).cost, one);
    test_free(l);
}

static void fast_failing_endpoint_is_not_preferred(void **state)
{
    struct ledger *l = new_ledger(state);

    ledger_begin_request(l, 5, 0);
    ledger_end_request(l, 5, 1, 300, false);
    assert_true(ledger_get(l, 5, 1, 100).cost >= EWMA_ERROR_US);
    assert_false(ledger_get(l, 5, 1, 100).ejected);
    for (int i = 0; i < 4; i++)
        ledger_end_request(l, 5, 1, 300, false);
    assert_true(ledger_get(l, 5, 1, 100).ejected);
    test_free(l);
}

static void unused_entries_are_evicted(void **state)
{
    struct ledger *l = new_ledger(state);
    unsigned known = 0;

    for (uint64_t e = 1; e <= 10 * LEDGER_ENTRIES; e++) {
        ledger_begin_request(l, e, 0);
        ledger_end_request(l, e, 0, 70000, true);
    }
    for (uint64_t e = 1; e <= 10 * LEDGER_ENTRIES; e++)
        known += ledger_get(l, e, 0, 100).cost > 1000;
    assert_in_range(known, LEDGER_ENTRIES * 9 / 10, LEDGER_ENTRIES);
    for (uint64_t e = UINT64_C(1) << 40; known && e < (UINT64_C(1) << 40) + 100; e++) {
        ledger_begin_request(l, e, LEDGER_IDLE_MS);
        ledger_end_request(l, e, LEDGER_IDLE_MS, 70000, true);
        assert_true(ledger_get(l, e, LEDGER_IDLE_MS, 100).cost > 1000);
    }
    test_free(l);
}

/* ---- servers in virtual time ---- */

struct server {
    uint64_t takes_us, free_us; /* for one request, and when it has done all that it has */
};

struct answer {
    uint64_t at_us, took_us;
    uint32_t server, client;
};

struct play {
    struct ledger *ledgers[CLIENTS];
    struct server servers[SERVERS];
    struct answer under_way[ARRIVALS];
    uint32_t under_way_n, client, now_ms;
    uint64_t took_us[ARRIVALS];
};

static struct balancer_cost ask(void *ctx, uint32_t i)
{
    struct play *p = ctx;
    struct ledger_view v = ledger_get(p->ledgers[p->client], 1 + i, p->now_ms, 100);

    return (struct balancer_cost){.cost = v.cost, .ejected = v.ejected};
}

/* Answers that have come by now. */
static void receive(struct play *p, uint64_t now_us)
{
    for (uint32_t i = 0; i < p->under_way_n;) {
        struct answer *a = &p->under_way[i];

        if (a->at_us > now_us) {
            i++;
            continue;
        }
        ledger_end_request(p->ledgers[a->client], 1 + a->server, (uint32_t)(a->at_us / 1000),
                           (uint32_t)a->took_us, true);
        *a = p->under_way[--p->under_way_n];
    }
}

static int by_size(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* The 99th percentile in us, of what came after the first half; `slow`: one server is ten times slower from then on. */
static uint64_t p99_us(struct play *p, bool slow)
{
    struct rng rng;
    uint64_t now_us = 0, rate = 0; /* requests in 1,000 s that all can do */

    rng_seed(&rng, 5);
    for (uint32_t i = 0; i < SERVERS; i++) {
        p->servers[i] = (struct server){.takes_us = 5000 + 1000 * (uint64_t)i};
        rate += UINT64_C(1000000000) / p->servers[i].takes_us;
    }
    for (uint32_t n = 0; n < ARRIVALS; n++) {
        now_us += rng_below(&rng, 2 * UINT64_C(1000000000) * 100 / (rate * LOAD));
        if (n == ARRIVALS / 2 && slow)
            p->servers[2].takes_us *= 10;
        receive(p, now_us);
        p->client = n % CLIENTS;
        p->now_ms = (uint32_t)(now_us / 1000);
        uint32_t i = balancer_pick(SERVERS, ask, p, &rng);
        struct server *s = &p->servers[i];

        ledger_begin_request(p->ledgers[p->client], 1 + i, p->now_ms);
        s->free_us = (s->free_us > now_us ? s->free_us : now_us) + s->takes_us;
        p->took_us[n] = s->free_us - now_us;
        p->under_way[p->under_way_n++] = (struct answer){
            .at_us = s->free_us, .took_us = p->took_us[n], .server = i, .client = p->client};
    }
    qsort(p->took_us + ARRIVALS / 2, ARRIVALS / 2, sizeof(uint64_t), by_size);
    return p->took_us[ARRIVALS / 2 + ARRIVALS / 2 * 99 / 100];
}

static uint64_t play_us(bool slow)
{
    struct play *p = test_calloc(1, sizeof(*p));

    for (int i = 0; i < CLIENTS; i++)
        p->ledgers[i] = test_calloc(1, sizeof(struct ledger));
    uint64_t ret = p99_us(p, slow);

    for (int i = 0; i < CLIENTS; i++)
        test_free(p->ledgers[i]);
    test_free(p);
    return ret;
}

static void a_server_that_becomes_slow_is_hardly_noticed(void **state)
{
    (void)state;
    uint64_t before_us = play_us(false), after_us = play_us(true);

    print_message("p99 %llu ms, with the slow one %llu ms\n", (unsigned long long)before_us / 1000,
                  (unsigned long long)after_us / 1000);
    assert_in_range(after_us, 1, before_us * 13 / 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_in_flight_are_counted),
        cmocka_unit_test(fast_failing_endpoint_is_not_preferred),
        cmocka_unit_test(unused_entries_are_evicted),
        cmocka_unit_test(a_server_that_becomes_slow_is_hardly_noticed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
