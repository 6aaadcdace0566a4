/* Hosts that others cannot connect to, and what is reported about broken paths. */
#include "core/control/alerts/alert_rows.h"
#include "core/control/network/network.h"
#include "core/network/network_range.h"

#include "test.h"
#include "world.h"

#include <stdio.h>
#include <string.h>

static void pass(struct world *w, unsigned seconds)
{
    for (; seconds; seconds--) {
        for (struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
            if (!n->up)
                continue;
            struct turn t = world_begin(n);

            control_on_sample(n->control, &t);
            world_finish(n, &t);
        }
        world_pass(w, KITH_SEC);
    }
}

/* Paths between loopback addresses are not checked. */
static struct world *routed_world(unsigned nodes)
{
    struct world *w = world_new(nodes);

    for (unsigned k = 0; k < nodes; k++) {
        struct node *n = &w->nodes[k];

        world_crash(w, k);
        snprintf(n->host, sizeof(n->host), "192.0.2.%u", k + 1);
        snprintf(n->bulk, sizeof(n->bulk), "tcp://192.0.2.%u:5488", k + 1);
        world_restart(w, k);
    }
    pass(w, 1);
    return w;
}

static void flap(struct world *w, unsigned node, unsigned times)
{
    for (; times; times--) {
        world_dead(w, node, 0);
        world_pass(w, 100 * KITH_MS);
        world_revive(w, node);
        pass(w, 3);
    }
}

static struct network *network_of(struct world *w, unsigned node)
{
    return &w->nodes[node].control->network;
}

static bool tunnels(struct world *w, unsigned from, unsigned to)
{
    const struct network_plan *plan = &network_of(w, from)->plan;

    for (uint32_t k = 0; k < plan->peers_n; k++) {
        if (bytes_equal_str(plan->peers[k].host, w->nodes[to].host))
            return plan->peers[k].tunneled;
    }
    return false;
}

static bool fires(struct world *w, const char *rule, const char *part)
{
    uint32_t n;
    const struct alert *all = alert_rows_load(w->nodes[0].state, &w->kept, &n);

    for (uint32_t k = 0; k < n; k++) {
        if (!all[k].row.resolved_ms && bytes_equal_str(all[k].row.rule, rule) &&
            strstr(arena_str(&w->kept, all[k].row.text), part))
            return true;
    }
    return false;
}

/* Host a cannot connect to c. */
static struct world *world_with_nat(void)
{
    struct world *w = routed_world(3);

    pass(w, 10);
    w->nodes[0].mute_to = w->nodes[2].host;
    flap(w, 2, 3);
    return w;
}

static void report_status(struct world *w, unsigned node, struct network_status status)
{
    struct turn t = world_begin(&w->nodes[node]);

    status.number = network_of(w, node)->plan.number;
    network_on_applied(network_of(w, node), &w->nodes[node].control->context, &status);
    world_finish(&w->nodes[node], &t);
    pass(w, 6);
}

static void the_tunnel_is_used_only_while_it_is_needed(void **state)
{
    (void)state;
    struct world *w = world_with_nat();

    assert_true(tunnels(w, 0, 2));
    assert_false(tunnels(w, 1, 2) || tunnels(w, 2, 0));
    assert_string_equal(ipv4_text(network_of(w, 2)->plan.inbound_address).s, w->nodes[2].host);
    assert_true(network_of(w, 2)->plan.behind_nat);
    assert_int_equal(network_of(w, 1)->plan.inbound_address, 0);
    world_crash(w, 0);
    world_restart(w, 0);
    pass(w, 1);
    assert_true(tunnels(w, 0, 2));
    w->nodes[0].mute_to = NULL;
    pass(w, 7);
    for (unsigned k = 0; k < 3; k++)
        assert_false(network_of(w, k)->active);
    world_free(w);
}

static void other_hosts_check_a_tunneled_host_too(void **state)
{
    (void)state;
    struct world *w = world_with_nat();

    world_join(w);
    w->nodes[3].mute_to = w->nodes[2].host;
    pass(w, 20);
    assert_true(tunnels(w, 3, 2));
    world_free(w);
}

static void a_dead_host_that_sends_probes_gets_the_tunnel(void **state)
{
    (void)state;
    struct world *w = routed_world(3);

    w->nodes[0].mute_to = w->nodes[2].host;
    world_dead(w, 2, 0);
    for (int k = 0; k < 8; k++) {
        struct turn t = world_begin(&w->nodes[0]);

        control_on_one_way_contact(w->nodes[0].control, &t, &w->nodes[2].id);
        world_finish(&w->nodes[0], &t);
        pass(w, 1);
    }
    assert_true(tunnels(w, 0, 2));
    world_free(w);
}

static void lost_and_older_hosts_get_no_tunnel(void **state)
{
    (void)state;
    struct world *w = routed_world(4);

    w->nodes[3].older = FEATURE_LEVEL - FEATURE_PATH_CHECKS + 1;
    w->nodes[0].mute_to = w->nodes[3].host;
    flap(w, 3, 5);
    w->nodes[1].mute_to = w->nodes[2].host;
    flap(w, 2, 1);
    world_power_off(w, 2);
    pass(w, 60);
    assert_false(network_of(w, 0)->active || network_of(w, 1)->active);
    world_free(w);
}

static void a_flapping_host_is_reported_until_it_settles(void **state)
{
    (void)state;
    struct world *w = routed_world(3);

    pass(w, 60);
    flap(w, 2, 6);
    assert_false(fires(w, "host-flapping", ""));
    flap(w, 2, 3);
    assert_true(fires(w, "host-flapping", "host c "));
    assert_false(network_of(w, 0)->active); /* it accepts connections, as under overload */
    pass(w, 25);
    assert_false(fires(w, "host-flapping", ""));
    world_free(w);
}

static void restarts_are_no_flapping(void **state)
{
    (void)state;
    struct world *w = routed_world(3);

    for (int k = 0; k < 12; k++) {
        world_kill(w, 2);
        pass(w, 1);
        world_restart(w, 2);
        pass(w, 2);
    }
    assert_int_equal(network_of(w, 0)->flapping.count, 0);
    world_free(w);
}

static void alerts_name_the_pair_and_the_cause(void **state)
{
    (void)state;
    struct world *w = world_with_nat();
    struct broken_path broken[] = {{network_of(w, 1)->plan.block, PATH_FAULT_TUNNEL},
                                   {network_of(w, 2)->plan.block, PATH_FAULT_TUNNEL}};
    struct network_status status = {.broken_paths = broken, .broken_paths_n = 2};

    report_status(w, 0, status);
    assert_true(fires(w, "tunnel-blocked", "from a carries no packets to: b (UDP port 5482),"));
    assert_true(fires(w, "no-path", "to: c (UDP port 5482),"));
    w->nodes[1].dark = true;
    report_status(w, 0, status);
    pass(w, 20);
    assert_true(tunnels(w, 0, 1));
    broken[0].fault = PATH_FAULT_FORWARDING;
    broken[1].fault = PATH_FAULT_MTU;
    report_status(w, 0, status);
    assert_false(fires(w, "tunnel-blocked", "") || fires(w, "no-path", ""));
    assert_true(fires(w, "forwarding-blocked", "of a and those of: b,"));
    assert_true(fires(w, "mtu-too-large", "of a do not reach: c,"));
    world_free(w);
}

static void a_closed_mesh_port_is_reported(void **state)
{
    (void)state;
    struct world *w = routed_world(2);
    struct service_spec web = world_spec("web", 2, NULL);

    web.mesh.kind = MESH_KIND_HTTP;
    web.mesh.host = bytes_str("web.test");
    world_apply(w, 0, &web, 1);
    pass(w, 10);
    struct turn t = world_begin(&w->nodes[1]);
    struct control *b = w->nodes[1].control;

    mesh_trust_sync(&b->mesh_trust, &b->context, &t, /* used= */ true, MESH_TRUST_WORKS);
    world_finish(&w->nodes[1], &t);
    pass(w, 30);
    assert_false(fires(w, "mesh-blocked", ""));
    w->nodes[0].mute_to = w->nodes[1].host;
    pass(w, 25);
    assert_true(fires(w, "mesh-blocked", "mesh of a cannot connect to TCP port 5481 of: b,"));
    w->nodes[0].mute_to = NULL;
    pass(w, 10);
    assert_false(fires(w, "mesh-blocked", ""));
    world_free(w);
}

static void report_cut(struct world *w, bool is_cut)
{
    struct broken_path broken[] = {{network_of(w, 1)->plan.block, PATH_FAULT_TUNNEL},
                                   {network_of(w, 2)->plan.block, PATH_FAULT_TUNNEL}};

    report_status(w, 0,
                  (struct network_status){.broken_paths = broken,
                                          .broken_paths_n = 2 * is_cut,
                                          .reaches_peers = !is_cut});
    pass(w, 90);
}

static bool is_drained(struct world *w)
{
    return drains_has(&w->nodes[1].control->context.drains, &w->nodes[0].id);
}

static void change_host(struct world *w, enum command_kind kind)
{
    struct change request = {.kind = kind, .node = bytes_str(w->nodes[0].name)};

    assert_true(world_question(w, 1, WIRE_CHANGE, &request));
    pass(w, 2);
}

static struct world *world_with_containers(void)
{
    struct world *w = routed_world(3);
    struct service_spec web = world_spec("shop-web", 0, NULL);

    web.check = (struct check_spec){0};
    web.ports_n = web.argv_n = 0;
    web.container.image = bytes_str("busybox");
    web.stack.name = bytes_str("shop");
    web.stack.service = bytes_str("web");
    web.network.mode = NETWORK_MODE_PRIVATE;
    world_apply(w, 0, &web, 1);
    pass(w, 10);
    return w;
}

static void enable_healing(struct world *w)
{
    assert_true(
        world_question(w, 0, WIRE_PUT_HEAL_FLOWS,
                       &(struct put_heal_flows){.toggle_only = true, .flows = {.enabled = true}}));
}

static void a_host_that_alone_is_cut_off_is_drained_meanwhile(void **state)
{
    (void)state;
    struct world *w = world_with_containers();

    report_cut(w, true);
    assert_false(fires(w, "containers-cut-off", "")); /* no other host is better off */
    report_status(w, 1, (struct network_status){.reaches_peers = true});
    pass(w, 30);
    assert_true(fires(w, "containers-cut-off", "of a reach no other host"));
    assert_false(is_drained(w));
    enable_healing(w);
    pass(w, 10);
    assert_true(is_drained(w));
    pass(w, 2 * 3600); /* the workflow repeats its step */
    report_cut(w, false);
    assert_false(is_drained(w));
    world_free(w);
}

static void the_drain_of_a_user_outlasts_the_cut(void **state)
{
    (void)state;
    struct world *w = world_with_containers();

    enable_healing(w);
    report_status(w, 1, (struct network_status){.reaches_peers = true});
    for (int is_later = 0; is_later < 2; is_later++) {
        if (!is_later)
            change_host(w, COMMAND_KIND_DRAIN);
        report_cut(w, true);
        assert_true(is_drained(w));
        if (is_later)
            change_host(w, COMMAND_KIND_DRAIN);
        report_cut(w, false);
        assert_true(is_drained(w));
        change_host(w, COMMAND_KIND_UNDRAIN);
    }
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_tunnel_is_used_only_while_it_is_needed),
        cmocka_unit_test(other_hosts_check_a_tunneled_host_too),
        cmocka_unit_test(a_dead_host_that_sends_probes_gets_the_tunnel),
        cmocka_unit_test(lost_and_older_hosts_get_no_tunnel),
        cmocka_unit_test(a_flapping_host_is_reported_until_it_settles),
        cmocka_unit_test(restarts_are_no_flapping),
        cmocka_unit_test(alerts_name_the_pair_and_the_cause),
        cmocka_unit_test(a_closed_mesh_port_is_reported),
        cmocka_unit_test(a_host_that_alone_is_cut_off_is_drained_meanwhile),
        cmocka_unit_test(the_drain_of_a_user_outlasts_the_cut),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
