#include "sim/net.h"

#include "lib/base/mem.h"

#include "test.h"

#define B "tcp://10.0.0.2:5488"

/* Two hosts and what the second has received: the frames' bytes in order of arrival. */
struct wire {
    struct rng rng;
    struct sim_queue queue;
    struct fault_counts counts;
    struct net *net;
    kith_time now_us;
    uint8_t got[256];
    kith_time got_us[256];
    size_t got_n;
};

static void wire_init(struct wire *w, uint64_t seed)
{
    *w = (struct wire){0};
    rng_seed(&w->rng, seed);
    w->net = net_new(2, /* map= */ NULL, &w->rng, &w->queue, &w->counts);
    net_set_address(w->net, 0, bytes_str("10.0.0.1"));
    net_set_address(w->net, 1, bytes_str("10.0.0.2"));
    for (uint32_t i = 0; i < 2; i++) {
        net_host(w->net, i)->power = true;
        net_host(w->net, i)->listens = true;
    }
}

static void wire_deinit(struct wire *w)
{
    net_free(w->net);
    sim_queue_deinit(&w->queue);
}

static void send_by(struct wire *w, const char *uri, uint8_t number)
{
    net_send(w->net, 0, bytes_str(uri), bytes_of(&number, 1), w->now_us);
}

static void send(struct wire *w, uint8_t number)
{
    send_by(w, B, number);
}

static void run(struct wire *w, kith_time until_us)
{
    struct sim_item item;
    struct net_arrival arrival;

    sim_queue_add(&w->queue, &(struct sim_item){.at_us = until_us, .kind = SIM_CHECK_CONVERGED});
    while (sim_queue_pop(&w->queue, &item) && item.kind != SIM_CHECK_CONVERGED) {
        w->now_us = item.at_us;
        bool of_net =
            item.kind == SIM_DELIVER || item.kind == SIM_CONNECT || item.kind == SIM_STALLED;
        if (of_net && net_on_item(w->net, &item, &arrival)) {
            assert_int_equal(arrival.host, 1);
            assert_int_equal(arrival.role, NET_BULK);
            w->got_us[w->got_n] = w->now_us;
            w->got[w->got_n++] = item.data.data[0];
        }
        mem_free((void *)(uintptr_t)item.data.data);
    }
    w->now_us = until_us;
}

static void frames_arrive_in_order_after_the_handshake(void **unused)
{
    (void)unused;
    struct wire w;

    wire_init(&w, 1);
    for (uint8_t i = 0; i < 100; i++)
        send(&w, i);
    run(&w, KITH_SEC);
    assert_int_equal(w.got_n, 100);
    for (uint8_t i = 0; i < 100; i++)
        assert_int_equal(w.got[i], i);
    wire_deinit(&w);
}

static void a_lost_packet_delays_its_frame_and_those_behind_it(void **unused)
{
    (void)unused;
    struct wire w;

    wire_init(&w, 2);
    net_host(w.net, 1)->loss_ppm = 200000;
    for (uint8_t i = 0; i < 100; i++)
        send(&w, i);
    run(&w, 60 * KITH_SEC);
    assert_int_equal(w.got_n, 100); /* late, but all */
    for (uint8_t i = 0; i < 100; i++)
        assert_int_equal(w.got[i], i);
    assert_true(w.got_us[99] - w.got_us[0] >= NET_RTO_MIN);
    assert_true(w.counts.n[FAULT_LOSS] > 0);
    wire_deinit(&w);
}

static void partition_delays_frames_until_it_heals(void **unused)
{
    (void)unused;
    struct wire w;

    wire_init(&w, 3);
    send(&w, 1);
    run(&w, KITH_SEC);
    net_set_partition(w.net, 0, 1, true);
    send(&w, 2);
    run(&w, 5 * KITH_SEC);
    assert_int_equal(w.got_n, 1);
    assert_true(w.counts.n[FAULT_PARTITION] + w.counts.n[FAULT_PARTITION_ONE_WAY] > 0);
    net_set_partition(w.net, 0, 1, false);
    net_on_change(w.net, w.now_us);
    run(&w, 10 * KITH_SEC);
    assert_int_equal(w.got_n, 2);
    wire_deinit(&w);
}

static void blocked_transport_delays_only_its_own_frames(void **unused)
{
    (void)unused;
    struct wire w;

    wire_init(&w, 4);
    net_host(w.net, 1)->blocked_transports = 1u << NET_TCP;
    send(&w, 1);
    send_by(&w, "ws://10.0.0.2:5488", 2);
    run(&w, 5 * KITH_SEC);
    assert_int_equal(w.got_n, 1);
    assert_int_equal(w.got[0], 2);
    assert_true(w.counts.n[FAULT_BLOCK_TRANSPORT] > 0);
    net_heal(w.net, w.now_us);
    run(&w, 20 * KITH_SEC);
    assert_int_equal(w.got_n, 2);
    wire_deinit(&w);
}

static void stalled_connection_breaks_and_loses_frames_in_flight(void **unused)
{
    (void)unused;
    struct wire w;

    wire_init(&w, 4);
    send(&w, 1);
    run(&w, KITH_SEC);
    net_set_partition(w.net, 0, 1, true);
    net_set_partition(w.net, 1, 0, true);
    send(&w, 2);
    run(&w, KITH_SEC + 3 * NET_STALL);
    net_set_partition(w.net, 0, 1, false);
    net_set_partition(w.net, 1, 0, false);
    net_on_change(w.net, w.now_us);
    run(&w, w.now_us + 10 * KITH_SEC);
    send(&w, 3);
    run(&w, w.now_us + 10 * KITH_SEC);
    assert_int_equal(w.got[w.got_n - 1], 3); /* the connection is reestablished automatically */
    assert_int_equal(w.got_n, 2);
    wire_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frames_arrive_in_order_after_the_handshake),
        cmocka_unit_test(a_lost_packet_delays_its_frame_and_those_behind_it),
        cmocka_unit_test(partition_delays_frames_until_it_heals),
        cmocka_unit_test(blocked_transport_delays_only_its_own_frames),
        cmocka_unit_test(stalled_connection_breaks_and_loses_frames_in_flight),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
