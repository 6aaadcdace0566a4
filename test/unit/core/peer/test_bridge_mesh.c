/* A full mesh of clusters, and overflow from a busy cluster to another. */
#include "clusters.h"

#include "core/wire/frame.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/wire.h"

#include "test.h"

#include <stdio.h>
#include <string.h>

#define ALL   5u
#define PAIRS (ALL * (ALL - 1) / 2)

/* Services told, from each to each. */
struct told {
    unsigned items[ALL][ALL];
    unsigned asks;
};

static void count(void *arg, unsigned from, unsigned to, struct bytes bytes)
{
    struct told *told = arg;
    struct arena mem = {0};
    struct wire_error err;
    struct bridge_sync_response says;
    struct frame frame;

    assert_int_equal(frame_unpack(&frame, bytes, &(struct ulid){0}, &err), 0);
    if (frame.envelope.kind == WIRE_BRIDGE_SYNC_RESPONSE) {
        assert_int_equal(bridge_sync_response_decode(&says, frame.payload, &mem, &err), 0);
        told->items[from][to] += says.items_n;
    }
    told->asks += frame.envelope.kind == WIRE_BRIDGE_SYNC_REQUEST;
    arena_deinit(&mem);
}

/* All pairs in an order of the seed's, each joined by either side. */
static void join_all(struct clusters *w)
{
    unsigned pairs[PAIRS][2], n = 0;

    for (unsigned a = 0; a < ALL; a++) {
        for (unsigned b = a + 1; b < ALL; b++) {
            bool turned = rng_below(&w->rng, 2);

            pairs[n][0] = turned ? b : a;
            pairs[n++][1] = turned ? a : b;
        }
    }
    for (; n > 0; n--) {
        unsigned k = (unsigned)rng_below(&w->rng, n);

        clusters_join(w, pairs[k][0], pairs[k][1], "*", "*");
        memcpy(pairs[k], pairs[n - 1], sizeof(pairs[k]));
        clusters_run(w, (kith_time)rng_below(&w->rng, KITH_SEC));
    }
}

static void expect_all(struct clusters *w, const uint16_t *ports)
{
    char name[16];

    for (unsigned a = 0; a < ALL; a++) {
        for (unsigned b = 0; b < ALL; b++) {
            snprintf(name, sizeof(name), "api%s%s", a == b ? "" : "@",
                     a == b ? "" : w->all[b].name);
            assert_int_equal(clusters_find(w, a, name), ports[b]);
        }
    }
}

/* Only the originating cluster sends a change, once to each other cluster. No repair follows, because the digests
 * are equal. */
static void each_change_is_sent_once_to_each_cluster(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < 6; seed++) {
        struct clusters *w = clusters_new(ALL, 100 + seed);
        struct told told = {0};
        uint16_t ports[ALL];

        for (unsigned i = 0; i < ALL; i++)
            clusters_register(w, i, "api", ports[i] = (uint16_t)(80 + i));
        join_all(w);
        clusters_run(w, 5 * KITH_SEC);
        expect_all(w, ports);
        w->seen = count;
        w->arg = &told;
        clusters_run(w, 20 * KITH_SEC);
        assert_int_equal(told.asks, 0);
        unsigned one = seed % ALL;

        clusters_register(w, one, "api", ports[one] = 99);
        clusters_run(w, 5 * KITH_SEC);
        expect_all(w, ports);
        for (unsigned a = 0; a < ALL; a++) {
            for (unsigned b = 0; b < ALL; b++)
                assert_int_equal(told.items[a][b], a == one && b != one);
        }
        assert_int_equal(told.asks, ALL - 1);
        clusters_free(w);
    }
}

/* `when: busy` adds the remote endpoints to lookups after 10 s with 10 % free, and removes them after 30 s with 25 %
 * free. A remote cluster that is busy itself is not used. Imported endpoints are not exported again. */
static void busy_cluster_overflows_to_another(void **state)
{
    struct clusters *w = clusters_new(3, 7);

    (void)state;
    w->runs = true;
    clusters_register(w, 1, "api", 90);
    clusters_register(w, 2, "api", 70);
    clusters_join(w, 0, 1, "*", "*");
    clusters_join(w, 0, 2, "*", "*");
    clusters_apply_busy(w, 0, "api", 80);
    w->busy[0] = 500;
    w->busy[1] = 990;
    w->busy[2] = 400;
    clusters_run(w, 30 * KITH_SEC);
    assert_int_equal(clusters_find(w, 0, "api"), 80);
    w->busy[0] = 970;
    clusters_run(w, 8 * KITH_SEC);
    assert_int_equal(clusters_find(w, 0, "api"), 80);
    clusters_run(w, 10 * KITH_SEC); /* hosts say each 5 s how they are */
    assert_int_equal(clusters_find(w, 0, "api"),
                     80 + 70); /* the first one in the list is busy, too */
    assert_int_equal(clusters_find(w, 1, "api@a"), 80);
    w->busy[0] = 850; /* less, and not by enough */
    clusters_run(w, 60 * KITH_SEC);
    assert_int_equal(clusters_find(w, 0, "api"), 80 + 70);
    w->busy[0] = 600;
    clusters_run(w, 20 * KITH_SEC);
    assert_int_equal(clusters_find(w, 0, "api"), 80 + 70);
    clusters_run(w, 18 * KITH_SEC);
    assert_int_equal(clusters_find(w, 0, "api"), 80);
    clusters_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_change_is_sent_once_to_each_cluster),
        cmocka_unit_test(busy_cluster_overflows_to_another),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
