#include "core/gossip/broadcast/broadcast_dedup.h"
#include "core/gossip/broadcast/forward_queue.h"
#include "core/gossip/broadcast/pull_queue.h"
#include "test.h"
#include "view.h"

#define FIVE 5
/* A broadcast's number has the incarnation in the high bits and a counter in the low bits. */
#define SEQ(incarnation, count) (((uint64_t)(incarnation) << 32) + (count))

/* Parent 6, child 7, and 8, to which the link is lazy. */
static void in_the_tree(struct view *v)
{
    view_init(v, FIVE);
    view_link(v, 6, 20 * KITH_MS);
    view_link(v, 7, 20 * KITH_MS);
    view_link(v, 8, 10 * KITH_MS);
    view_beacon(v, 6, 1, 1, 1000, 1);
    view_beacon(v, 7, 1, 1, 30000, FIVE);
    view_beacon(v, 8, 1, 1, 30000, 9);
    view_forget(v);
}

static void new_broadcast_is_forwarded_once_and_announced(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 1), 3));
    assert_int_equal(view_sent(&v, 6, WIRE_BROADCAST_MESSAGE), 0); /* where it came from */
    assert_int_equal(view_sent(&v, 7, WIRE_BROADCAST_MESSAGE), 1);
    assert_int_equal(view_sent(&v, 8, WIRE_BROADCAST_MESSAGE), 0);
    assert_int_equal(view_sent(&v, 0, WIRE_BROADCAST_HAVE), 1);
    view_forget(&v);
    assert_false(view_cast(&v, 7, 2, SEQ(1, 1), 5));
    assert_int_equal(view_sent(&v, 7, WIRE_BROADCAST_MESSAGE), 0);
    assert_int_equal(view_sent(&v, 7, WIRE_PRUNE), 0); /* the child may have had it by a pull */
    assert_false(view_cast(&v, 8, 2, SEQ(1, 1), 5));
    assert_int_equal(view_sent(&v, 8, WIRE_PRUNE), 1); /* but 8 is neither parent nor child */
    assert_int_equal(view_sent(&v, 0, WIRE_BROADCAST_HAVE), 0);
    assert_int_equal(v.core.counts.payloads_received, 3);
    assert_int_equal(v.core.counts.payloads_new, 1);
    view_deinit(&v);
}

static void own_broadcasts_go_to_parent_and_children(void **unused)
{
    (void)unused;
    struct view v;
    struct bytes record = bytes_str("mine");
    in_the_tree(&v);
    broadcast_originate(v.spread, &v.turn, &record, 1);
    assert_int_equal(
        view_sent(&v, 6, WIRE_BROADCAST_MESSAGE) + view_sent(&v, 7, WIRE_BROADCAST_MESSAGE), 2);
    assert_int_equal(view_sent(&v, 8, WIRE_BROADCAST_MESSAGE), 0);
    assert_false(view_cast(&v, 6, FIVE, SEQ(1, 1), 2)); /* and do not come back */
    view_deinit(&v);
}

/* In a large cluster the first hops go to all neighbours: more of them where packets are lost. */
static void the_first_hops_go_to_all_neighbours(void **unused)
{
    (void)unused;
    struct view v;
    struct bytes record = bytes_str("mine");
    in_the_tree(&v);
    view_crowd(&v, 250);
    broadcast_originate(v.spread, &v.turn, &record, 1);
    assert_int_equal(view_sent(&v, 8, WIRE_BROADCAST_MESSAGE), 1);
    view_forget(&v);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 1), 1));
    assert_int_equal(view_sent(&v, 7, WIRE_BROADCAST_MESSAGE), 1);
    assert_int_equal(view_sent(&v, 8, WIRE_BROADCAST_MESSAGE), 0);
    for (int i = 0; i < 100; i++)
        gossip_ctx_record_ack(&v.core, i % 2 == 0); /* as under 30 % loss */
    assert_true(view_cast(&v, 6, 2, SEQ(1, 2), 1));
    assert_int_equal(view_sent(&v, 8, WIRE_BROADCAST_MESSAGE), 1);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 3), 2));
    assert_int_equal(view_sent(&v, 8, WIRE_BROADCAST_MESSAGE), 1);
    view_forget(&v);
    assert_false(view_cast(&v, 8, 2, SEQ(1, 3), 2)); /* it was meant so: no prune */
    assert_int_equal(view_sent(&v, 8, WIRE_PRUNE), 0);
    view_deinit(&v);
}

/* Out-of-band frames use the connection that the neighbour's pings arrive on, and never wait for one. */
static void out_of_band_frames_do_not_delay_payloads(void **unused)
{
    (void)unused;
    struct view v;
    struct bytes load = bytes_str("load");
    in_the_tree(&v);
    int slot = neighbours_find_slot(&v.links, &(struct ulid){.b[15] = 6});
    neighbours_send_reverse(&v.links, &v.turn, slot, WIRE_LOAD_BATCH, load);
    assert_int_equal(view_sent(&v, 6, WIRE_LOAD_BATCH), 1); /* it has not pinged yet */
    view_forget(&v);
    view_ping(&v, 6);
    neighbours_send_reverse(&v.links, &v.turn, slot, WIRE_LOAD_BATCH, load);
    assert_int_equal(view_sent(&v, 6, WIRE_LOAD_BATCH), 0);
    assert_int_equal(view_replied(&v, WIRE_LOAD_BATCH), 1);
    view_deinit(&v);
}

/* An eager neighbour pushes every broadcast that it announces. If the payload is still missing after one TCP
 * retransmission, it was lost twice. */
static void announcement_from_an_eager_neighbour_is_pulled_soon(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    view_have(&v, 6, 2, SEQ(1, 1));
    view_wait(&v, 250 * KITH_MS);
    assert_int_equal(view_sent(&v, 6, WIRE_GRAFT), 0);
    view_have(&v, 8, 2, SEQ(1, 1));
    view_wait(&v, 10 * KITH_MS);
    assert_int_equal(view_sent(&v, 6, WIRE_GRAFT), 0);
    assert_int_equal(view_sent(&v, 8, WIRE_GRAFT), 1); /* from the nearest that has it */
    view_wait(&v, 320 * KITH_MS);
    assert_int_equal(view_sent(&v, 6, WIRE_GRAFT), 1); /* then from the other */
    view_forget(&v);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 1), 3));
    assert_int_equal(view_sent(&v, 7, WIRE_BROADCAST_MESSAGE), 1);
    view_wait(&v, 2 * KITH_SEC);
    assert_int_equal(view_sent(&v, 6, WIRE_GRAFT) + view_sent(&v, 8, WIRE_GRAFT), 0);
    view_deinit(&v);
}

static void announcement_from_a_lazy_neighbour_is_pulled_late(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    view_have(&v, 8, 2, SEQ(1, 1));
    view_wait(&v, BROADCAST_LAZY_WAIT - 1);
    assert_int_equal(view_sent(&v, 8, WIRE_GRAFT), 0);
    view_wait(&v, BROADCAST_LAZY_WAIT_MAX - BROADCAST_LAZY_WAIT + 1);
    assert_in_range(view_sent(&v, 8, WIRE_GRAFT), 1,
                    2);      /* drawn early it was asked for once more */
    view_wait(&v, KITH_MIN); /* it never comes: left to repair */
    assert_int_equal(view_sent(&v, 8, WIRE_GRAFT), 6);
    assert_int_equal(v.core.counts.payloads_missed, 1);
    view_deinit(&v);
}

static void an_overloaded_host_pulls_later_and_less_often(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    v.core.cpu_lag_us = KITH_SEC;
    view_have(&v, 8, 2, SEQ(1, 1));
    view_wait(&v, 3 * KITH_SEC - 1);
    assert_int_equal(view_sent(&v, 8, WIRE_GRAFT), 0);
    view_wait(&v, 3 * KITH_SEC);
    assert_int_equal(view_sent(&v, 8, WIRE_GRAFT), 1);
    view_wait(&v, KITH_SEC);
    assert_int_equal(view_sent(&v, 8, WIRE_GRAFT), 2);
    view_deinit(&v);
}

static void broadcast_is_not_sent_to_its_announcer(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    view_have(&v, 7, 2, SEQ(1, 1));
    assert_true(view_cast(&v, 6, 2, SEQ(1, 1), 3));
    assert_int_equal(view_sent(&v, 7, WIRE_BROADCAST_MESSAGE), 0);
    view_deinit(&v);
}

static void a_pull_is_answered_on_its_connection(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    view_cast(&v, 6, 2, SEQ(1, 1), 3);
    view_graft(&v, 8, 2, SEQ(1, 1));
    view_graft(&v, 8, 2, SEQ(1, 2)); /* not here */
    assert_int_equal(view_replied(&v, WIRE_BROADCAST_MESSAGE), 1);
    view_deinit(&v);
}

static bool can_pull(struct view *v, uint64_t number)
{
    view_forget(v);
    view_graft(v, 8, FIVE, SEQ(1, number));
    return view_replied(v, WIRE_BROADCAST_MESSAGE) == 1;
}

static void a_burst_larger_than_the_cache_can_be_pulled_for_a_while(void **unused)
{
    (void)unused;
    enum { PER_CACHE = 16, SENT = (BROADCAST_BURST_FACTOR + 1) * PER_CACHE };
    static const uint8_t rows[BROADCAST_CACHE_BYTES / PER_CACHE];
    struct bytes record = bytes_of(rows, sizeof(rows));
    struct view v;
    in_the_tree(&v);
    for (int i = 0; i < SENT; i++)
        broadcast_originate(v.spread, &v.turn, &record, 1);
    view_wait(&v, BROADCAST_LAZY_WAIT_MAX);
    assert_false(can_pull(&v, 1)); /* the memory is still bounded */
    assert_true(can_pull(&v, 2 * PER_CACHE));
    view_wait(&v, BROADCAST_BURST_AGE);
    broadcast_on_time(v.spread, &v.turn);
    assert_false(can_pull(&v, SENT - 2 * PER_CACHE));
    assert_true(can_pull(&v, SENT));
    view_deinit(&v);
}

static void pulls_stay_in_the_order_of_their_announcements(void **unused)
{
    (void)unused;
    struct pull_queue queue = {0};
    for (uint64_t seq = 1; seq <= 3; seq++)
        assert_true(pull_queue_add(&queue, &(struct broadcast_id){.seq = seq}, 0, 0, 0));
    pull_queue_drop(&queue, &queue.items[0]);
    assert_int_equal(queue.count, 2);
    assert_int_equal(queue.items[0].id.seq, 2);
    assert_int_equal(queue.items[1].id.seq, 3);
    pull_queue_clear(&queue);
}

static void a_host_with_spare_cpu_time_pulls_a_whole_burst(void **unused)
{
    (void)unused;
    enum { MISSED = 1000 };
    struct view v;
    in_the_tree(&v);
    v.core.surge_until_us = KITH_NEVER;
    for (uint64_t i = 1; i <= MISSED; i++)
        view_have(&v, 6, 2, SEQ(1, i));
    view_wait(&v, 260 * KITH_MS);
    assert_int_equal(v.core.counts.grafts_sent, MISSED);
    assert_true(view_cast(&v, 6, 2, SEQ(1, MISSED), 3));
    assert_true(view_cast(&v, 6, 2, SEQ(1, 1), 3)); /* far below the window of numbers */
    assert_false(view_cast(&v, 6, 2, SEQ(1, 1), 3));
    view_deinit(&v);
}

static void duplicates_are_detected_among_a_thousand_origins(void **unused)
{
    (void)unused;
    struct broadcast_dedup seen = {0};
    struct broadcast_id id = {.seq = 1};
    for (unsigned i = 0; i < 1000; i++) {
        id.origin = (struct ulid){{(uint8_t)(i >> 8), (uint8_t)i}};
        broadcast_dedup_mark_seen(&seen, &id);
    }
    assert_true(broadcast_dedup_has_seen(&seen, &(struct broadcast_id){.seq = 1}));
    broadcast_dedup_deinit(&seen);
}

/* The broadcast expires by age: no later one has evicted it. */
static void expired_broadcast_cannot_be_pulled(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    view_cast(&v, 6, 2, SEQ(1, 1), 3);
    view_wait(&v, BROADCAST_CACHE_TTL + KITH_SEC);
    view_graft(&v, 8, 2, SEQ(1, 1));
    assert_int_equal(view_replied(&v, WIRE_BROADCAST_MESSAGE), 0);
    view_deinit(&v);
}

static void gaps_are_pulled_and_numbering_restarts_per_incarnation(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 5), 3)); /* the first that is heard of 2 */
    view_wait(&v, 2 * KITH_SEC);
    assert_int_equal(view_sent(&v, 6, WIRE_GRAFT), 0);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 7), 3));
    view_wait(&v, 2 * KITH_SEC);
    assert_true(view_sent(&v, 6, WIRE_GRAFT) > 0);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 6), 3));
    assert_false(view_cast(&v, 8, 2, SEQ(1, 7), 3));
    assert_true(view_cast(&v, 6, 2, SEQ(2, 1), 3));
    assert_false(view_cast(&v, 6, 2, SEQ(1, 8), 3)); /* of its earlier life */
    assert_false(view_cast(&v, 6, 2, SEQ(2, 1), 3));
    view_deinit(&v);
}

static void loops_replays_and_absurd_numbers_are_dropped(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    assert_false(view_cast(&v, 6, 2, SEQ(1, 1), BROADCAST_HOPS_MAX + 1));
    assert_false(view_cast(&v, 6, 2, UINT64_MAX, 3)); /* would make all others old */
    assert_int_equal(v.core.refusal_log.refused[REFUSAL_PAYLOAD], 2);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 1), BROADCAST_HOPS_MAX));
    assert_int_equal(view_sent(&v, 7, WIRE_BROADCAST_MESSAGE), 0); /* taken, and goes no further */
    for (uint64_t i = 2; i < 300; i++)
        assert_true(view_cast(&v, 6, 2, SEQ(1, i), 3));
    for (uint64_t i = 1; i < 300; i++)
        assert_false(view_cast(&v, 8, 2, SEQ(1, i), 3));
    view_deinit(&v);
}

#define NEWER 10

/* With a second child, which reads `casts`. */
static int with_a_newer_child(struct view *v)
{
    in_the_tree(v);
    v->feature = FEATURE_CASTS;
    view_crowd(v, NEWER);
    int slot = view_link(v, NEWER, 20 * KITH_MS);
    view_beacon(v, NEWER, 1, 1, 30000, FIVE);
    view_forget(v);
    return slot;
}

static void a_burst_is_forwarded_in_one_frame_without_delay(void **unused)
{
    (void)unused;
    struct view v;
    with_a_newer_child(&v);
    for (uint64_t i = 1; i <= 10; i++)
        assert_true(view_cast(&v, 6, 2, SEQ(1, i), 3));
    view_wait(&v, 0);
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_MESSAGE),
                     1); /* the first found this peer idle */
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_BATCH), 1);
    assert_int_equal(view_sent(&v, 7, WIRE_BROADCAST_MESSAGE), 10); /* an earlier release */
    assert_int_equal(view_sent(&v, 7, WIRE_BROADCAST_BATCH), 0);
    view_wait(&v, KITH_SEC);
    view_forget(&v);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 11), 3));
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_MESSAGE), 1);
    view_deinit(&v);
}

static void a_frame_has_a_bounded_number_and_size_of_broadcasts(void **unused)
{
    (void)unused;
    static const uint8_t large[FORWARD_QUEUE_BYTES + 1];
    struct bytes record = bytes_of(large, sizeof(large));
    struct view v;
    with_a_newer_child(&v);
    for (uint64_t i = 1; i <= 1 + BROADCAST_BATCH_PAYLOADS_MAX_ITEMS + 2; i++)
        assert_true(view_cast(&v, 6, 2, SEQ(1, i), 3));
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_BATCH), 1);
    view_forget(&v);
    broadcast_originate(v.spread, &v.turn, &record, 1);
    assert_true(view_cast(&v, 6, 3, SEQ(1, 1), 3));
    view_wait(&v, 0);
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_BATCH), 1); /* the two that were queued */
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_MESSAGE), 2);
    view_deinit(&v);
}

static void broadcast_waiting_for_the_disk_is_not_queued(void **unused)
{
    (void)unused;
    struct bytes record = bytes_str("mine");
    struct view v;
    with_a_newer_child(&v);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 1), 3));
    assert_true(view_cast(&v, 6, 2, SEQ(1, 2), 3));
    view_forget(&v);
    effects_wait(&v.out, 7);
    broadcast_originate(v.spread, &v.turn, &record, 1);
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_MESSAGE), 1);
    view_deinit(&v);
}

static void the_queue_of_a_lost_neighbour_is_dropped(void **unused)
{
    (void)unused;
    struct view v;
    int slot = with_a_newer_child(&v);
    for (uint64_t i = 1; i <= 3; i++)
        assert_true(view_cast(&v, 6, 2, SEQ(1, i), 3));
    view_unlink(&v, slot);
    assert_int_equal(view_link(&v, 9, 20 * KITH_MS), slot);
    view_wait(&v, 0);
    assert_int_equal(view_sent(&v, 9, WIRE_BROADCAST_BATCH), 0);
    view_deinit(&v);
}

/* Every 20 ms a broadcast is announced, and the tree delivers each a second later. */
static void late_tree_deliveries_are_not_pulled(void **unused)
{
    (void)unused;
    enum { LAG = 50, COUNT = 250 };
    uint64_t pulled_at_first = 0;
    struct view v;
    in_the_tree(&v);
    for (uint64_t i = 1; i <= COUNT + LAG; i++) {
        if (i <= COUNT)
            view_have(&v, 6, 2, SEQ(1, i));
        if (i > LAG)
            assert_true(view_cast(&v, 6, 2, SEQ(1, i - LAG), 3));
        view_wait(&v, 20 * KITH_MS);
        if (i == 2 * LAG) {
            pulled_at_first = v.core.counts.grafts_sent;
            view_forget(&v);
        }
    }
    assert_true(pulled_at_first > 0);
    assert_int_equal(v.core.counts.grafts_sent, pulled_at_first);
    assert_in_range(view_sent(&v, 0, WIRE_BROADCAST_HAVE), 1,
                    4 * KITH_SEC / BROADCAST_ANNOUNCE_BUSY + 1);

    view_have(&v, 6, 3, SEQ(1, 1)); /* this one is lost */
    view_wait(&v, 2 * KITH_SEC);
    assert_int_equal(v.core.counts.grafts_sent, pulled_at_first + 1);
    assert_true(view_cast(&v, 6, 3, SEQ(1, 1), 3));
    view_have(&v, 6, 3, SEQ(1, 2)); /* the queue has drained, so the timeout is the usual one */
    view_wait(&v, 260 * KITH_MS);
    assert_int_equal(v.core.counts.grafts_sent, pulled_at_first + 2);
    view_deinit(&v);
}

static void in_a_surge_broadcasts_wait_for_others_unless_one_is_urgent(void **unused)
{
    (void)unused;
    struct view v;
    with_a_newer_child(&v);
    v.core.surge_until_us = KITH_NEVER;
    for (uint64_t i = 1; i <= 3; i++)
        assert_true(view_cast(&v, 6, 2, SEQ(1, i), 3));
    view_wait(&v, BROADCAST_BATCH_SURGE - KITH_MS);
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_BATCH), 0);
    view_wait(&v, KITH_MS);
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_BATCH), 1);

    view_forget(&v);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 4), 3));
    broadcast_forward_now(v.spread, v.turn.now_us);
    view_wait(&v, 0);
    assert_int_equal(view_sent(&v, NEWER, WIRE_BROADCAST_MESSAGE), 1);
    view_deinit(&v);
}

static void in_a_surge_a_busy_host_pulls_a_loss_but_no_backlog(void **unused)
{
    (void)unused;
    enum { BACKLOG = 200, SECONDS = 5 };
    struct view v;
    in_the_tree(&v);
    v.core.surge_until_us = KITH_NEVER;
    v.core.cpu_lag_us = 20 * KITH_MS;
    view_have(&v, 6, 3, SEQ(1, 1));
    view_wait(&v, 260 * KITH_MS);
    assert_int_equal(v.core.counts.grafts_sent, 1);
    assert_false(broadcast_is_behind(v.spread));

    for (uint64_t i = 1; i <= BACKLOG; i++)
        view_have(&v, 6, 2, SEQ(1, i));
    view_wait(&v, SECONDS * KITH_SEC);
    assert_true(broadcast_is_behind(v.spread));
    assert_in_range(v.core.counts.grafts_sent, PULL_QUEUE_SURGE_BURST,
                    1 + PULL_QUEUE_SURGE_BURST + SECONDS * PULL_QUEUE_SURGE_PULLS);
    view_wait(&v, PULL_QUEUE_AGE_MAX);
    assert_false(broadcast_is_behind(v.spread));
    view_deinit(&v);
}

static void broadcast_older_than_the_first_one_seen_is_accepted(void **unused)
{
    (void)unused;
    struct view v;
    in_the_tree(&v);
    assert_true(view_cast(&v, 6, 2, SEQ(1, 20), 3));
    assert_true(view_cast(&v, 6, 2, SEQ(1, 19), 3));
    assert_false(view_cast(&v, 6, 2, SEQ(1, 19), 3));
    view_wait(&v, 2 * KITH_SEC);
    assert_int_equal(view_sent(&v, 6, WIRE_GRAFT), 0); /* earlier ones may be long gone */
    view_have(&v, 8, 2, SEQ(1, 18));
    view_wait(&v, KITH_SEC);
    assert_true(view_sent(&v, 8, WIRE_GRAFT) > 0);
    view_deinit(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_broadcast_is_forwarded_once_and_announced),
        cmocka_unit_test(own_broadcasts_go_to_parent_and_children),
        cmocka_unit_test(the_first_hops_go_to_all_neighbours),
        cmocka_unit_test(out_of_band_frames_do_not_delay_payloads),
        cmocka_unit_test(announcement_from_an_eager_neighbour_is_pulled_soon),
        cmocka_unit_test(announcement_from_a_lazy_neighbour_is_pulled_late),
        cmocka_unit_test(an_overloaded_host_pulls_later_and_less_often),
        cmocka_unit_test(broadcast_is_not_sent_to_its_announcer),
        cmocka_unit_test(a_pull_is_answered_on_its_connection),
        cmocka_unit_test(a_burst_larger_than_the_cache_can_be_pulled_for_a_while),
        cmocka_unit_test(pulls_stay_in_the_order_of_their_announcements),
        cmocka_unit_test(duplicates_are_detected_among_a_thousand_origins),
        cmocka_unit_test(a_host_with_spare_cpu_time_pulls_a_whole_burst),
        cmocka_unit_test(expired_broadcast_cannot_be_pulled),
        cmocka_unit_test(gaps_are_pulled_and_numbering_restarts_per_incarnation),
        cmocka_unit_test(loops_replays_and_absurd_numbers_are_dropped),
        cmocka_unit_test(a_burst_is_forwarded_in_one_frame_without_delay),
        cmocka_unit_test(a_frame_has_a_bounded_number_and_size_of_broadcasts),
        cmocka_unit_test(broadcast_waiting_for_the_disk_is_not_queued),
        cmocka_unit_test(the_queue_of_a_lost_neighbour_is_dropped),
        cmocka_unit_test(late_tree_deliveries_are_not_pulled),
        cmocka_unit_test(in_a_surge_broadcasts_wait_for_others_unless_one_is_urgent),
        cmocka_unit_test(in_a_surge_a_busy_host_pulls_a_loss_but_no_backlog),
        cmocka_unit_test(broadcast_older_than_the_first_one_seen_is_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
