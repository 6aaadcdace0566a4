#include "core/network/path_check.h"

#include "test.h"

#define PEERS_MAX 700u
#define FULL_MTU  1420u
/* Leaves 5 s of 30 for the alert, and a round for the break to be noticed. */
#define REPORT_ROUNDS ((uint32_t)(25 * KITH_SEC / PATH_CHECK_INTERVAL) - 1)

struct lab {
    struct path_check check;
    struct tunnel_peer peers[PEERS_MAX];
    uint32_t passes[PEERS_MAX]; /* the largest packet that reaches each peer */
    bool no_forwarding;
    uint32_t sent, changes;
};

static void start(struct lab *l, uint32_t n, struct path_limits limits)
{
    *l = (struct lab){0};
    for (uint32_t k = 0; k < n; k++) {
        l->peers[k] = (struct tunnel_peer){.block = 256 * k, .probed = true};
        l->passes[k] = FULL_MTU;
    }
    limits.max_mtu = FULL_MTU;
    path_check_update(&l->check, l->peers, n, limits);
}

static void deliver(void *arg, const struct path_probe *probe)
{
    struct lab *l = arg;

    l->sent++;
    if (probe->size <= l->passes[probe->block / 256] &&
        (!l->no_forwarding || probe->kind == PATH_PROBE_TUNNEL))
        path_check_on_reply(&l->check, probe);
}

/* Returns the first fault after these rounds. */
static enum path_fault run(struct lab *l, uint32_t rounds)
{
    struct network_status status = {0};
    struct arena mem = {0};

    for (l->sent = l->changes = 0; rounds; rounds--) {
        path_check_start_round(&l->check, deliver, l);
        l->changes += path_check_end_round(&l->check);
    }
    path_check_fill_status(&l->check, &status, &mem);
    enum path_fault fault = status.broken_paths_n ? status.broken_paths[0].fault : PATH_FAULT_NONE;

    arena_deinit(&mem);
    return fault;
}

static void a_working_path_costs_one_probe_per_round(void **state)
{
    (void)state;
    struct lab l;

    start(&l, 2, (struct path_limits){0});
    assert_int_equal(run(&l, 100), PATH_FAULT_NONE);
    assert_int_equal(l.sent, 200);
    assert_int_equal(l.changes, 1);
    path_check_deinit(&l.check);
}

static void faults_are_distinguished_and_cleared(void **state)
{
    (void)state;
    struct lab l;

    start(&l, 2, (struct path_limits){.fixed = true});
    l.passes[1] = 0;
    assert_int_equal(run(&l, REPORT_ROUNDS), PATH_FAULT_TUNNEL);
    l.passes[1] = 1300;
    assert_int_equal(run(&l, REPORT_ROUNDS), PATH_FAULT_MTU);
    assert_int_equal(path_check_mtu(&l.check), FULL_MTU);
    l.passes[1] = FULL_MTU;
    assert_int_equal(run(&l, 1), PATH_FAULT_NONE);
    assert_int_equal(l.changes, 1);
    l.no_forwarding = true;
    assert_int_equal(run(&l, REPORT_ROUNDS), PATH_FAULT_FORWARDING);
    path_check_deinit(&l.check);
}

static void the_mtu_follows_the_narrowest_path(void **state)
{
    (void)state;
    struct lab l;

    start(&l, 2, (struct path_limits){0});
    l.passes[0] = 1340;
    l.passes[1] = 1220;
    assert_int_equal(run(&l, 3), PATH_FAULT_NONE);
    assert_int_equal(path_check_mtu(&l.check), 1200);
    assert_int_equal(run(&l, 50), PATH_FAULT_NONE);
    l.passes[1] = FULL_MTU;
    run(&l, PATH_CHECK_RAISE_ROUNDS);
    assert_int_equal(path_check_mtu(&l.check), 1328);
    l.passes[0] = PATH_MTU_MIN - 1;
    assert_int_equal(run(&l, REPORT_ROUNDS), PATH_FAULT_MTU);
    path_check_deinit(&l.check);
}

static void an_inherited_mtu_holds_until_a_larger_one_works(void **state)
{
    (void)state;
    struct lab l;

    start(&l, 1, (struct path_limits){.initial_mtu = 1200});
    assert_int_equal(path_check_mtu(&l.check), 1200);
    run(&l, 1);
    assert_int_equal(path_check_mtu(&l.check), FULL_MTU);
    path_check_deinit(&l.check);
}

static void short_outages_and_absent_hosts_are_no_faults(void **state)
{
    (void)state;
    struct lab l;

    start(&l, 1, (struct path_limits){0});
    for (int k = 0; k < 3; k++) {
        l.passes[0] = FULL_MTU;
        run(&l, 1);
        l.passes[0] = 0;
        assert_int_equal(run(&l, PATH_CHECK_MISSES - 1), PATH_FAULT_NONE);
    }
    l.peers[0].probed = false;
    path_check_update(&l.check, l.peers, 1, l.check.limits);
    assert_int_equal(run(&l, 50), PATH_FAULT_NONE);
    assert_int_equal(l.sent, 0);
    l.peers[0].probed = true;
    path_check_update(&l.check, l.peers, 1, l.check.limits);
    assert_int_equal(run(&l, PATH_CHECK_MISSES - 1), PATH_FAULT_NONE);
    assert_int_equal(path_check_mtu(&l.check), FULL_MTU);
    path_check_deinit(&l.check);
}

static void a_large_cluster_is_covered_at_a_bounded_rate(void **state)
{
    (void)state;
    struct lab l;

    start(&l, PEERS_MAX, (struct path_limits){0});
    run(&l, 1);
    assert_int_equal(l.sent, PATH_CHECK_PEERS);
    l.passes[600] = 0;
    assert_int_equal(run(&l, PEERS_MAX / PATH_CHECK_PEERS + REPORT_ROUNDS), PATH_FAULT_TUNNEL);
    l.passes[600] = FULL_MTU;
    assert_int_equal(run(&l, 1), PATH_FAULT_NONE);
    l.no_forwarding = true;
    assert_int_equal(run(&l, REPORT_ROUNDS), PATH_FAULT_FORWARDING);
    run(&l, 200);
    assert_in_range(l.sent / 200, 1, 20 * PATH_CHECK_PEERS);
    path_check_deinit(&l.check);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_working_path_costs_one_probe_per_round),
        cmocka_unit_test(faults_are_distinguished_and_cleared),
        cmocka_unit_test(the_mtu_follows_the_narrowest_path),
        cmocka_unit_test(an_inherited_mtu_holds_until_a_larger_one_works),
        cmocka_unit_test(short_outages_and_absent_hosts_are_no_faults),
        cmocka_unit_test(a_large_cluster_is_covered_at_a_bounded_rate),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
