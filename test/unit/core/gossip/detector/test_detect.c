#include "cluster.h"
#include "core/gossip/common/newcomers.h"
#include "core/gossip/detector/detect_internal.h"
#include "test.h"
#include "view.h"

#include <stdio.h>

static struct cluster *running(size_t n)
{
    struct cluster *c = cluster_new(n);
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    cluster_run(c, 5 * KITH_SEC);
    return c;
}

static void report(const char *what, size_t n, kith_time took_us)
{
    printf("%s of %zu: known to all after %lld ms\n", what, n, (long long)(took_us / KITH_MS));
}

static const size_t sizes[] = {2, 3, 5, 10, 20, 50};

static void a_killed_peer_is_found_within_a_second(void **unused)
{
    (void)unused;
    for (size_t s = 0; s < sizeof(sizes) / sizeof(sizes[0]); s++) {
        struct cluster *c = running(sizes[s]);
        size_t victim = sizes[s] / 2;
        node_kill(c, victim);
        kith_time took_us = cluster_sees(c, victim, MEMBER_STATE_DEAD, 10 * KITH_SEC);
        report("kill", sizes[s], took_us);
        assert_in_range(took_us, 1, KITH_SEC);
        cluster_run(c, 10 * KITH_SEC);
        assert_true(cluster_agrees(c, 0)); /* and no other peer is declared dead */
        cluster_free(c);
    }
}

static void a_silent_peer_is_found_within_three_and_a_half_seconds(void **unused)
{
    (void)unused;
    for (size_t s = 0; s < sizeof(sizes) / sizeof(sizes[0]); s++) {
        struct cluster *c = running(sizes[s]);
        size_t victim = sizes[s] - 1;
        node_vanish(c, victim);
        kith_time took_us = cluster_sees(c, victim, MEMBER_STATE_DEAD, 10 * KITH_SEC);
        report("silence", sizes[s], took_us);
        assert_in_range(took_us, 500 * KITH_MS, 3500 * KITH_MS);
        cluster_run(c, 10 * KITH_SEC);
        assert_true(cluster_agrees(c, 0));
        cluster_free(c);
    }
}

/* All hosts but one get a CPU only every 330 ms. */
static void starve(struct cluster *c, size_t except, kith_time for_us)
{
    for (kith_time until_us = c->now_us + for_us; c->now_us < until_us;) {
        for (size_t i = 0; i < c->n; i++) {
            if (i != except)
                node_pause(c, i);
        }
        cluster_run(c, 320 * KITH_MS);
        for (size_t i = 0; i < c->n; i++) {
            if (i != except)
                node_resume(c, i);
        }
        cluster_run(c, 10 * KITH_MS);
    }
}

static void starved_observers_wait_longer_and_still_find_a_silent_peer(void **unused)
{
    (void)unused;
    for (size_t n = 3; n <= 27; n *= 3) {
        struct cluster *c = running(n);
        size_t slow = n - 1;
        starve(c, slow, 40 * KITH_SEC);
        node_pause(c, slow);
        starve(c, slow, 3 * KITH_SEC);
        node_resume(c, slow);
        starve(c, slow, 10 * KITH_SEC);
        assert_int_equal(cluster_count(c, "gossip.verdicts_written"), 0);

        node_vanish(c, slow);
        starve(c, slow, 8 * KITH_SEC);
        assert_int_equal(node_sees(c, 0, slow), MEMBER_STATE_DEAD);
        cluster_free(c);
    }
}

/* Hosts from `first` on have `tasks` runnable tasks for each CPU, but run on time. */
static void run_overloaded(struct cluster *c, size_t first, uint16_t tasks, unsigned seconds)
{
    for (unsigned second = 0; second < seconds; second++) {
        for (size_t i = first; i < c->n; i++)
            node_run_queue(c, i, tasks);
        cluster_run(c, KITH_SEC);
    }
}

static void an_overloaded_host_gets_more_time_but_only_while_it_lasts(void **unused)
{
    (void)unused;
    for (size_t n = 3; n <= 27; n *= 3) {
        struct cluster *c = running(n);
        size_t slow = n - 1;
        run_overloaded(c, slow, 200, 5);
        node_pause(c, slow);
        cluster_run(c, 4 * KITH_SEC);
        node_resume(c, slow);
        cluster_run(c, 35 * KITH_SEC);
        assert_int_equal(cluster_count(c, "gossip.verdicts_written"), 0);

        node_vanish(c, slow);
        assert_in_range(cluster_sees(c, slow, MEMBER_STATE_DEAD, 10 * KITH_SEC), 1, 3500 * KITH_MS);
        cluster_free(c);
    }
}

static void the_overload_of_a_host_delays_neither_its_crash_nor_its_loss_for_long(void **unused)
{
    (void)unused;
    struct cluster *c = running(5);
    run_overloaded(c, 4, UINT16_MAX, 5);
    node_kill(c, 4);
    assert_in_range(cluster_sees(c, 4, MEMBER_STATE_DEAD, 10 * KITH_SEC), 1, KITH_SEC);
    cluster_free(c);

    c = running(5);
    run_overloaded(c, 4, UINT16_MAX, 5);
    node_vanish(c, 4);
    assert_in_range(cluster_sees(c, 4, MEMBER_STATE_DEAD, KITH_MIN), 1, (24000 + 3500) * KITH_MS);
    cluster_free(c);
}

static void overloaded_hosts_probe_less_often(void **unused)
{
    (void)unused;
    struct cluster *c = running(5);
    uint64_t before = cluster_count(c, "gossip.probes_sent");
    run_overloaded(c, 0, 100, 30);
    uint64_t usual = cluster_count(c, "gossip.probes_sent") - before;
    assert_true(usual >= 5 * 4 * 29);

    run_overloaded(c, 0, 400, 30);
    assert_in_range(cluster_count(c, "gossip.probes_sent") - before - usual, usual / 5, usual / 2);
    assert_int_equal(cluster_count(c, "gossip.suspicions"), 0);
    cluster_free(c);
}

static void observers_that_are_always_late_still_find_a_silent_peer(void **unused)
{
    (void)unused;
    struct cluster *c = running(5);
    for (unsigned round = 0; round < 35; round++) {
        if (round == 10)
            node_vanish(c, 4);
        for (size_t i = 0; i < 4; i++) {
            node_run_queue(c, i, 400);
            node_pause(c, i);
        }
        cluster_run(c, 1600 * KITH_MS);
        for (size_t i = 0; i < 4; i++)
            node_resume(c, i);
        cluster_run(c, 10 * KITH_MS);
    }
    assert_int_equal(node_sees(c, 0, 4), MEMBER_STATE_DEAD);
    assert_int_equal(cluster_count(c, "gossip.refutations"), 0);
    cluster_free(c);
}

static void a_verdict_lists_as_many_observers_as_it_takes(void **unused)
{
    (void)unused;
    static const size_t need[] = {1, 2, 4, 5, 5, 6};
    for (size_t s = 0; s < sizeof(need) / sizeof(need[0]); s++) {
        struct cluster *c = running(sizes[s]);
        node_vanish(c, 1);
        assert_true(cluster_sees(c, 1, MEMBER_STATE_DEAD, 10 * KITH_SEC) > 0);
        struct ulid id = node_id(c, 1);
        const struct row *row = state_get(node_state(c, 0), TABLE_ID_VERDICT, ulid_bytes(&id));
        struct verdict_row verdict;
        struct arena mem = {0};
        struct wire_error err;
        assert_int_equal(verdict_row_decode(&verdict, row->value, &mem, &err), 0);
        assert_int_equal(row->version.major, 1);
        assert_true(verdict.observers_n >= need[s]);
        arena_deinit(&mem);
        cluster_free(c);
    }
}

static void a_restarted_peer_is_back_everywhere_within_two_seconds(void **unused)
{
    (void)unused;
    struct cluster *c = running(20);
    node_kill(c, 7);
    assert_true(cluster_sees(c, 7, MEMBER_STATE_DEAD, 3 * KITH_SEC) > 0);
    cluster_run(c, 60 * KITH_SEC); /* long enough for all to have stopped listening */
    node_start(c, 7);
    kith_time took_us = cluster_sees(c, 7, MEMBER_STATE_ALIVE, 10 * KITH_SEC);
    report("restart", 20, took_us);
    assert_in_range(took_us, 1, 2 * KITH_SEC);
    assert_true(cluster_agrees(c, 2 * KITH_SEC));
    assert_int_equal(node_incarnation(c, 7), 2);
    assert_true(cluster_same_tables(c, 5 * KITH_SEC));
    cluster_free(c);
}

static void immediate_restart_is_detected_as_a_restart(void **unused)
{
    (void)unused;
    struct cluster *c = running(5);
    node_kill(c, 2);
    cluster_run(c, 30 * KITH_MS);
    node_start(c, 2);
    cluster_run(c, 3 * KITH_SEC);
    assert_true(cluster_agrees(c, 0));
    assert_true(node_member(c, 0, 2)->incarnation >= 2);
    cluster_free(c);
}

static void delay_from_packet_loss_causes_no_false_positive(void **unused)
{
    (void)unused;
    struct cluster *c = running(20);
    c->loss_permille = 100;
    cluster_run(c, 3 * KITH_MIN);
    assert_int_equal(cluster_count(c, "verdicts_written"), 0);
    printf("10 %% loss: %llu suspicions, %llu refutations\n",
           (unsigned long long)cluster_count(c, "suspicions"),
           (unsigned long long)cluster_count(c, "refutations"));
    cluster_free(c);
}

static void a_paused_peer_accuses_nobody_and_comes_back(void **unused)
{
    (void)unused;
    struct cluster *c = running(10);
    uint64_t verdicts = cluster_count(c, "verdicts_written");
    node_pause(c, 4);
    assert_true(cluster_sees(c, 4, MEMBER_STATE_DEAD, 4 * KITH_SEC) > 0);
    cluster_run(c, 20 * KITH_SEC);
    uint64_t theirs = cluster_count(c, "verdicts_written");
    assert_true(theirs > verdicts);
    node_resume(c, 4);
    assert_true(cluster_agrees(c, 5 * KITH_SEC));
    cluster_run(c, 10 * KITH_SEC);
    assert_int_equal(node_count(c, 4, "verdicts_written"), 0);
    assert_int_equal(cluster_count(c, "verdicts_written"), theirs);
    assert_true(node_count(c, 4, "pauses") >= 1);
    assert_true(node_count(c, 4, "refutations") >= 1);
    assert_true(cluster_agrees(c, 0));
    cluster_free(c);
}

static void short_pauses_are_survived(void **unused)
{
    (void)unused;
    struct cluster *c = running(10);
    for (size_t i = 0; i < 10; i++) {
        node_pause(c, i);
        cluster_run(c, 700 * KITH_MS);
        node_resume(c, i);
        cluster_run(c, 2 * KITH_SEC);
    }
    assert_int_equal(cluster_count(c, "verdicts_written"), 0);
    cluster_free(c);
}

static void halves_see_each_other_dead_and_merge_again(void **unused)
{
    (void)unused;
    static const size_t split_n[] = {4, 10, 20};
    for (size_t s = 0; s < 3; s++) {
        size_t n = split_n[s];
        struct cluster *c = running(n);
        cluster_split(c, n / 2, true);
        cluster_run(c, 30 * KITH_SEC);
        for (size_t i = 0; i < n; i++) {
            for (size_t k = 0; k < n; k++)
                assert_int_equal(node_sees(c, i, k), (i < n / 2) == (k < n / 2)
                                                         ? MEMBER_STATE_ALIVE
                                                         : MEMBER_STATE_DEAD);
        }
        cluster_split(c, n / 2, false);
        kith_time from = c->now_us;
        assert_true(cluster_agrees(c, 10 * KITH_SEC));
        report("merge", n, c->now_us - from);
        assert_true(cluster_same_tables(c, 10 * KITH_SEC));
        cluster_free(c);
    }
}

static void a_minority_of_two_sees_the_others_dead(void **unused)
{
    (void)unused;
    struct cluster *c = running(10);
    cluster_split(c, 2, true);
    cluster_run(c, 30 * KITH_SEC);
    for (size_t k = 2; k < 10; k++) {
        assert_int_equal(node_sees(c, 0, k), MEMBER_STATE_DEAD);
        assert_int_equal(node_sees(c, k, 0), MEMBER_STATE_DEAD);
    }
    assert_int_equal(node_sees(c, 0, 1), MEMBER_STATE_ALIVE);
    cluster_split(c, 2, false);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    cluster_free(c);
}

static void two_that_do_not_see_each_other_are_both_alive(void **unused)
{
    (void)unused;
    static const size_t cut_n[] = {3, 10};
    for (size_t s = 0; s < 2; s++) {
        struct cluster *c = running(cut_n[s]);
        cluster_cut(c, 0, 1, true);
        cluster_run(c, 20 * KITH_SEC);
        assert_int_equal(cluster_count(c, "verdicts_written"), 0);
        cluster_free(c);
    }
}

static void peer_that_receives_nothing_spreads_no_verdicts(void **unused)
{
    (void)unused;
    struct cluster *c = running(10);
    for (size_t i = 0; i < 10; i++)
        c->cut[i][3] = true; /* it speaks, and hears nothing */
    cluster_run(c, 30 * KITH_SEC);
    for (size_t i = 0; i < 10; i++) {
        for (size_t k = 0; k < 10; k++) {
            if (i != 3 && k != 3)
                assert_int_equal(node_sees(c, i, k), MEMBER_STATE_ALIVE);
        }
    }
    assert_int_equal(node_sees(c, 3, 0), MEMBER_STATE_DEAD);
    for (size_t i = 0; i < 10; i++)
        c->cut[i][3] = false;
    cluster_run(c, 200 * KITH_MS);
    for (size_t k = 0; k < 10; k++) {
        if (k != 3)
            assert_int_equal(node_sees(c, 0, k), MEMBER_STATE_ALIVE);
    }
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    assert_true(node_count(c, 3, "verdicts_withdrawn") > 0);
    cluster_free(c);
}

static void peer_with_heavy_packet_loss_does_not_flap(void **unused)
{
    (void)unused;
    struct cluster *c = running(12);
    size_t odd = 5, falls = 0;
    bool dead = false;
    c->loss_of[odd] = 800;
    for (int i = 0; i < 5 * 60 * 4; i++) {
        cluster_run(c, 250 * KITH_MS);
        bool now = node_sees(c, 0, odd) == MEMBER_STATE_DEAD;
        falls += now && !dead;
        dead = now;
        for (size_t k = 1; k < 12; k++)
            assert_true(k == odd || node_sees(c, 0, k) == MEMBER_STATE_ALIVE);
    }
    assert_in_range(falls, 1, 2);
    c->loss_of[odd] = 0;
    /* The peer is healthy now, and need not wait for minutes. */
    assert_true(cluster_agrees(c, 30 * KITH_SEC));
    cluster_free(c);
}

static void one_of_three_with_heavy_packet_loss_does_not_flap(void **unused)
{
    (void)unused;
    struct cluster *c = running(3);
    size_t falls = 0;
    bool dead = false;
    c->loss_of[2] = 800;
    for (int i = 0; i < 5 * 60 * 4; i++) {
        cluster_run(c, 250 * KITH_MS);
        bool now = node_sees(c, 0, 2) == MEMBER_STATE_DEAD;
        falls += now && !dead;
        dead = now;
    }
    assert_in_range(falls, 1, 3);
    cluster_free(c);
}

/* Until it has refuted, the third peer has no second observer, and so cannot declare the silent one dead. */
static void a_silent_peer_does_not_delay_a_second_refutation(void **unused)
{
    (void)unused;
    struct cluster *c = running(3);
    for (int outage = 1; outage <= 2; outage++) {
        cluster_split(c, 1, true);
        cluster_run(c, 10 * KITH_SEC);
        assert_int_equal(node_sees(c, 2, 0), MEMBER_STATE_DEAD);
        if (outage == 2)
            node_vanish(c, 1);
        cluster_split(c, 1, false);
        cluster_run(c, 20 * KITH_SEC);
        assert_int_equal(node_sees(c, 2, 0), MEMBER_STATE_ALIVE);
    }
    assert_int_equal(node_sees(c, 0, 1), MEMBER_STATE_DEAD);
    assert_int_equal(node_sees(c, 2, 1), MEMBER_STATE_DEAD);
    cluster_free(c);
}

static size_t accuse(struct cluster *c, size_t who, uint64_t incarnation)
{
    struct stranger by = {.id = node_id(c, 1), .boot = {"b"}, .socket = SOCKET_PROBE, .route = 1};
    struct probe p = {.nonce = 1, .target = node_id(c, who), .incarnation = incarnation};
    struct buf payload = {0};
    p.dead = true;
    by.from = "127.0.0.2";
    probe_encode(&payload, &p);
    size_t answers = node_frame(c, who, &by, WIRE_PROBE, buf_bytes(&payload));
    buf_deinit(&payload);
    return answers;
}

static void a_wrong_accusation_is_refuted_and_an_absurd_one_refused(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(3);
    c->insecure = true;
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    uint64_t before = node_incarnation(c, 0);
    int64_t refutations = node_count(c, 0, "refutations");
    assert_int_equal(accuse(c, 0, before + 3), 1);
    assert_int_equal(node_incarnation(c, 0), before + 4);
    assert_int_equal(node_count(c, 0, "refutations"), refutations + 1);
    assert_int_equal(accuse(c, 0, UINT64_C(1) << 47), 1);
    assert_int_equal(node_incarnation(c, 0), before + 4);
    assert_int_equal(node_count(c, 0, "refused_row"), 1);
    cluster_run(c, KITH_SEC);
    assert_true(cluster_agrees(c, 0));
    cluster_free(c);
}

static void high_latency_extends_the_timeout(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(5);
    c->wan = true;
    c->delay_us = 150 * KITH_MS;
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 20 * KITH_SEC));
    cluster_run(c, 10 * KITH_SEC);
    node_pause(c, 2); /* in one site that would be a death */
    cluster_run(c, 3 * KITH_SEC);
    node_resume(c, 2);
    cluster_run(c, 5 * KITH_SEC);
    assert_int_equal(cluster_count(c, "verdicts_written"), 0);
    assert_true(cluster_agrees(c, 0));
    node_vanish(c, 2);
    assert_in_range(cluster_sees(c, 2, MEMBER_STATE_DEAD, 30 * KITH_SEC), 4 * KITH_SEC,
                    12 * KITH_SEC);
    cluster_free(c);
}

/* Repeated reports from one member count as one vote. The other observers do their own probing. */
static void single_false_reporter_causes_no_verdict(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(8);
    c->insecure = true;
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    struct stranger liar = {.id = node_id(c, 7), .boot = {"b"}, .socket = SOCKET_PROBE, .route = 1};
    liar.from = "127.0.0.8";
    for (int i = 0; i < 100; i++) {
        for (size_t to = 0; to < 7; to++) {
            struct probe_miss m = {.target = node_id(c, (to + 1 + (size_t)i % 6) % 7),
                                   .incarnation = 1,
                                   .missing = true};
            struct buf payload = {0};
            probe_miss_encode(&payload, &m);
            node_frame(c, to, &liar, WIRE_PROBE_MISS, buf_bytes(&payload));
            buf_deinit(&payload);
        }
        cluster_run(c, 100 * KITH_MS);
        assert_true(cluster_agrees(c, 0));
    }
    assert_true(cluster_count(c, "reports_received") >= 700);
    assert_int_equal(cluster_count(c, "verdicts_written"), 0);
    cluster_free(c);
}

/* Responses are stamped, so an old one does not prove that the peer is alive now. */
static void replayed_answers_keep_nobody_alive(void **unused)
{
    (void)unused;
    struct cluster *c = running(5);
    struct stranger ghost = {.id = node_id(c, 2), .socket = SOCKET_PROBE};
    struct probe_ack ack = {.nonce = 7, .incarnation = node_incarnation(c, 2)};
    struct buf payload = {0};
    ghost.from = "tcp://127.0.0.3:5484";
    ghost.boot = node_member(c, 0, 2)->row->boot;
    probe_ack_encode(&payload, &ack);
    node_vanish(c, 2);
    kith_time died_us = c->now_us;
    while (c->now_us - died_us < 3500 * KITH_MS) {
        for (size_t i = 0; i < 5; i++) {
            if (i != 2)
                node_frame(c, i, &ghost, WIRE_PROBE_ACK, buf_bytes(&payload));
        }
        cluster_run(c, 50 * KITH_MS);
    }
    for (size_t i = 0; i < 5; i++)
        assert_true(i == 2 || node_sees(c, i, 2) == MEMBER_STATE_DEAD);
    buf_deinit(&payload);
    cluster_free(c);
}

/* Node `at` gets a verdict against node `who` that node `by` wrote, from nobody in particular. */
static void condemn(struct cluster *c, size_t at, size_t by, size_t who, uint64_t incarnation)
{
    struct ulid about = node_id(c, who);
    struct verdict_row verdict = {0};
    struct buf value = {0}, record = {0};
    verdict_row_encode(&value, &verdict);
    record_encode(&record, &(struct record){.namespace = bytes_str(STATE_NAMESPACE),
                                            .table = TABLE_ID_VERDICT,
                                            .key = ulid_bytes(&about),
                                            .value = buf_bytes(&value),
                                            .version = {.major = incarnation,
                                                        .minor = hlc_from_wall(cluster_wall(c))},
                                            .origin = node_id(c, by)});
    assert_int_equal(state_merge(node_state(c, at), buf_bytes(&record)), 0);
    buf_deinit(&value);
    buf_deinit(&record);
}

/* No peer is left that could see it flap, so it waits for no responses. */
static void lone_peer_refutes_its_verdict_immediately(void **unused)
{
    (void)unused;
    struct cluster *c = cluster_new(2);
    c->insecure = true;
    cluster_start_all(c);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    accuse(c, 0, node_incarnation(c, 0)); /* it rose lately */
    node_vanish(c, 1);
    assert_true(cluster_sees(c, 1, MEMBER_STATE_DEAD, 5 * KITH_SEC) > 0);
    uint64_t before = node_incarnation(c, 0);
    condemn(c, 0, 1, 0, before);
    cluster_run(c, 500 * KITH_MS);
    assert_int_equal(node_incarnation(c, 0), before + 1);
    assert_int_equal(node_sees(c, 0, 0), MEMBER_STATE_ALIVE);
    cluster_free(c);
}

/* The peer does not know that another has declared it dead. It keeps probing, and learns of the verdict that way. */
static void peer_declared_dead_is_notified_and_refutes(void **unused)
{
    (void)unused;
    struct cluster *c = running(4);
    cluster_run(c, NEWCOMERS_TTL); /* nobody is a guest who would hear of it */
    uint64_t before = node_incarnation(c, 2);
    int64_t probes = node_count(c, 2, "probes_sent");
    for (int i = 0; i < 1000 && node_count(c, 2, "probes_sent") == probes; i++)
        cluster_run(c, KITH_MS);
    cluster_run(c,
                DETECT_PERIOD - 5 * KITH_MS); /* it speaks before a repair brings it the verdict */
    condemn(c, 0, 1, 2, before);
    cluster_run(c, 2 * KITH_SEC);
    assert_in_range(node_count(c, 0, "accusations"), 1, 20);
    assert_int_equal(node_incarnation(c, 2), before + 1);
    assert_true(cluster_agrees(c, KITH_SEC));
    cluster_free(c);
}

/* An incarnation that was not durable at the crash must be unknown to other peers too. */
static void incarnation_is_not_announced_until_durable(void **unused)
{
    (void)unused;
    struct cluster *c = running(3);
    uint64_t before = node_incarnation(c, 0);
    condemn(c, 0, 1, 0, before + 7);
    for (int i = 0; i < 50000 && node_incarnation(c, 0) == before; i++)
        cluster_run(c, 100);
    assert_int_equal(node_incarnation(c, 0), before + 8);
    node_kill(c, 0);
    cluster_run(c, 5 * KITH_SEC);
    for (size_t i = 1; i < 3; i++)
        assert_int_equal(node_member(c, i, 0)->incarnation, before);
    node_start(c, 0);
    assert_true(cluster_agrees(c, 5 * KITH_SEC));

    before = node_incarnation(c, 0);
    condemn(c, 0, 1, 0, before + 7);
    cluster_run(c, 5 * KITH_SEC); /* it rises, and that is on the disk */
    node_kill(c, 0);
    node_start(c, 0);
    assert_true(node_incarnation(c, 0) > before + 8);
    cluster_free(c);
}

/* Dead members are probed forever, but with only a few probes per minute in total. */
static void dead_members_are_probed_within_a_budget(void **unused)
{
    (void)unused;
    struct cluster *c = running(12);
    for (size_t i = 1; i < 12; i++)
        node_vanish(c, i);
    cluster_run(c, KITH_MIN);
    int64_t before = node_count(c, 0, "probes_sent");
    cluster_run(c, 20 * KITH_MIN);
    assert_in_range(node_count(c, 0, "probes_sent") - before, 60, 20 * 60);
    node_start(c, 7);
    assert_true(cluster_sees(c, 7, MEMBER_STATE_ALIVE, 10 * KITH_SEC) >= 0);
    cluster_free(c);
}

static void all_but_one_may_die_together(void **unused)
{
    (void)unused;
    struct cluster *c = running(5);
    for (size_t i = 1; i < 5; i++)
        node_kill(c, i);
    cluster_run(c, 15 * KITH_SEC);
    assert_true(cluster_agrees(c, 0));
    node_start(c, 2);
    cluster_run(c, 10 * KITH_SEC);
    assert_true(cluster_agrees(c, 0));
    cluster_free(c);
}

static void several_may_vanish_together(void **unused)
{
    (void)unused;
    struct cluster *c = running(20);
    for (size_t i = 4; i < 12; i++)
        node_vanish(c, i);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    cluster_free(c);
}

/* Half a dozen are probed each second, and each probe has a time-out. */
static void answered_probe_causes_no_timer_wakeup(void **unused)
{
    (void)unused;
    struct cluster *c = running(8);
    uint64_t before = node_wakes(c, 0);
    int64_t probes = node_count(c, 0, "probes_sent");
    cluster_run(c, 10 * KITH_SEC);
    assert_in_range(node_count(c, 0, "probes_sent") - probes, 40, 130);
    assert_in_range(node_wakes(c, 0) - before, 10, 22); /* with the time-outs it would be 30 */
    cluster_free(c);
}

/* The timeout was extended while the observer doubted its own health (Lifeguard). The doubt ends when other
 * observers miss the peer too. */
static void restored_local_health_shortens_pending_timeouts(void **unused)
{
    (void)unused;
    struct gossip_ctx core = {0};
    struct turn t = {.now_us = 100 * KITH_SEC};
    struct detect *d = detect_new(&core);
    const struct ulid id = {"suspect"};
    struct probe_state *w = probe_state_get_or_add(&d->probe_states, &id);
    w->base_rtt_us = 100 * KITH_MS;
    w->unanswered_since_us = t.now_us - 2 * KITH_SEC;
    detect_arm_timer(d, w, w->unanswered_since_us + 4 * KITH_SEC);
    assert_int_equal(timers_next(&d->timers), t.now_us + 2 * KITH_SEC);
    detect_shorten_timeout(d, &t, w);
    assert_int_equal(timers_next(&d->timers), t.now_us);
    detect_free(d);
}

/* The number of 10 ms slices of a second in which any peer sends a probe. */
static unsigned slices_with_probes(struct cluster *c)
{
    unsigned slices = 0;
    for (int i = 0; i < 100; i++) {
        uint64_t before = cluster_count(c, "probes_sent");
        cluster_run(c, 10 * KITH_MS);
        slices += cluster_count(c, "probes_sent") > before;
    }
    return slices;
}

static void peers_probe_together_and_no_clock_step_delays_a_probe(void **unused)
{
    (void)unused;
    struct cluster *c = running(20);
    assert_int_equal(slices_with_probes(c), 1);
    for (int i = 0; i < 12; i++) {
        int64_t before = node_count(c, 0, "probes_sent");
        c->clock_us[0] += i % 2 ? 130 * KITH_MS : -370 * KITH_MS;
        cluster_run(c, DETECT_PERIOD + 2 * KITH_MS);
        assert_true(node_count(c, 0, "probes_sent") > before);
    }
    assert_true(cluster_agrees(c, 0));
    cluster_free(c);
}

/* It answers the probe that told it of its death, and this peer does not observe it. */
static void a_response_without_a_nonce_is_no_reused_address(void **unused)
{
    (void)unused;
    struct view v;
    view_init(&v, 1);
    v.core.transports = transports_new(v.members);
    struct detect *d = detect_new(&v.core);
    probe_ack_encode(&v.payload, &(struct probe_ack){.incarnation = 2});
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_NODE, .id = view_id(2)},
                          .envelope = &(struct envelope){.kind = WIRE_PROBE_ACK},
                          .payload = buf_bytes(&v.payload),
                          .from = bytes_str("tcp://127.0.0.2:5484")};
    assert_true(detect_receive(d, &v.turn, &in));
    assert_int_equal(v.core.refusal_log.refused[REFUSAL_PAYLOAD], 0);
    assert_int_equal(v.core.refusal_log.refused[REFUSAL_SENDER], 0);
    detect_free(d);
    transports_free(v.core.transports);
    view_deinit(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_killed_peer_is_found_within_a_second),
        cmocka_unit_test(a_silent_peer_is_found_within_three_and_a_half_seconds),
        cmocka_unit_test(starved_observers_wait_longer_and_still_find_a_silent_peer),
        cmocka_unit_test(an_overloaded_host_gets_more_time_but_only_while_it_lasts),
        cmocka_unit_test(the_overload_of_a_host_delays_neither_its_crash_nor_its_loss_for_long),
        cmocka_unit_test(overloaded_hosts_probe_less_often),
        cmocka_unit_test(observers_that_are_always_late_still_find_a_silent_peer),
        cmocka_unit_test(a_verdict_lists_as_many_observers_as_it_takes),
        cmocka_unit_test(a_restarted_peer_is_back_everywhere_within_two_seconds),
        cmocka_unit_test(immediate_restart_is_detected_as_a_restart),
        cmocka_unit_test(delay_from_packet_loss_causes_no_false_positive),
        cmocka_unit_test(a_paused_peer_accuses_nobody_and_comes_back),
        cmocka_unit_test(short_pauses_are_survived),
        cmocka_unit_test(halves_see_each_other_dead_and_merge_again),
        cmocka_unit_test(a_minority_of_two_sees_the_others_dead),
        cmocka_unit_test(two_that_do_not_see_each_other_are_both_alive),
        cmocka_unit_test(peer_that_receives_nothing_spreads_no_verdicts),
        cmocka_unit_test(peer_with_heavy_packet_loss_does_not_flap),
        cmocka_unit_test(one_of_three_with_heavy_packet_loss_does_not_flap),
        cmocka_unit_test(a_silent_peer_does_not_delay_a_second_refutation),
        cmocka_unit_test(a_wrong_accusation_is_refuted_and_an_absurd_one_refused),
        cmocka_unit_test(high_latency_extends_the_timeout),
        cmocka_unit_test(single_false_reporter_causes_no_verdict),
        cmocka_unit_test(replayed_answers_keep_nobody_alive),
        cmocka_unit_test(peer_declared_dead_is_notified_and_refutes),
        cmocka_unit_test(incarnation_is_not_announced_until_durable),
        cmocka_unit_test(dead_members_are_probed_within_a_budget),
        cmocka_unit_test(lone_peer_refutes_its_verdict_immediately),
        cmocka_unit_test(all_but_one_may_die_together),
        cmocka_unit_test(several_may_vanish_together),
        cmocka_unit_test(answered_probe_causes_no_timer_wakeup),
        cmocka_unit_test(restored_local_health_shortens_pending_timeouts),
        cmocka_unit_test(peers_probe_together_and_no_clock_step_delays_a_probe),
        cmocka_unit_test(a_response_without_a_nonce_is_no_reused_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
