/* The writer, its lease and the requests of `kith ingress dns`, with a provider that checks every task. */
#include "core/control/dns_records/dns_requests.h"
#include "core/state/restore.h"
#include "world.h"

#include <string.h>

#include "test.h"

#define NAME     "shop.example"
#define SEEDS    10
#define FOREIGN  7u /* this index of `addresses` is no host's */
#define FAILOVER (30 * KITH_SEC)
#define HOST(k)  (1u << (k))
#define THREE    (HOST(0) | HOST(1) | HOST(2))

static const char *const addresses[] = {"192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4",
                                        "192.0.2.5", "192.0.2.6", "192.0.2.7", "203.0.113.7"};
#define ADDRESSES 8u

/* Sets of addresses and of hosts have one bit for each index. */
static struct {
    unsigned records, serving, blocked_hosts, hosts_without_client;
    uint32_t ttls_s[ADDRESSES], retry_s;
    bool ignores_changes;
    bool may_use_any_host; /* also one without the client */
    kith_time delay_us;
    unsigned tasks, changes, last_host;
    struct {
        struct ulid id;
        unsigned host;
        kith_time until_us;
    } running; /* the last task of a pass */
} provider;

static unsigned find_index(struct bytes address)
{
    unsigned k = 0;

    while (k < ADDRESSES && !bytes_equal_str(address, addresses[k]))
        k++;
    assert_true(k < ADDRESSES);
    return k;
}

static void change_record(const struct node *n, const struct effect_dns_task *task)
{
    unsigned index = find_index(task->record->address), expected = 0;

    assert_int_not_equal(index, FOREIGN);
    assert_true(quorum_has_majority(quorum_of(&n->control->context.catalog)));
    for (uint32_t k = 0; k < task->expected_n; k++)
        expected |= HOST(find_index(task->expected[k].address));
    provider.changes++;
    if (provider.ignores_changes)
        return;
    if (task->action == DNS_ACTION_ADD) {
        provider.records |= HOST(index);
        provider.ttls_s[index] = task->record->ttl_s;
    } else if (expected == provider.records) {
        provider.records &= ~HOST(index);
        assert_int_not_equal(provider.records, 0);
    }
}

static void perform_task(struct node *n, const struct effect_dns_task *task, struct dns_result *ret)
{
    struct dns_record *records = arena_array(&n->world->kept, ADDRESSES, sizeof(*records));
    struct bytes *serving = arena_array(&n->world->kept, ADDRESSES, sizeof(*serving));

    if (task->record)
        change_record(n, task);
    ret->records = records;
    ret->serving = serving;
    for (unsigned k = 0; k < ADDRESSES; k++) {
        if (provider.records & HOST(k))
            records[ret->records_n++] =
                (struct dns_record){bytes_str(addresses[k]), .ttl_s = provider.ttls_s[k]};
    }
    for (uint32_t k = 0; k < task->probes_n; k++) {
        unsigned index = find_index(task->probes[k]);

        if (provider.serving & HOST(index))
            serving[ret->serving_n++] = bytes_str(addresses[index]);
    }
}

static void check_exclusion(const struct node *n, const struct effect_dns_task *task)
{
    const struct world *w = n->world;

    if (task->action == DNS_ACTION_TEST)
        return;
    assert_true(provider.running.host == n->index || provider.running.until_us <= w->now_us ||
                !w->nodes[provider.running.host].up);
    provider.running.id = task->id;
    provider.running.host = provider.last_host = n->index;
    provider.running.until_us = w->now_us + provider.delay_us;
}

static bool on_effect(struct node *n, const struct effect *e)
{
    if (e->kind != EFFECT_DNS_TASK)
        return false;
    const struct effect_dns_task *task = &e->dns_task;
    struct pending answer = {.kind = PENDING_EVENT, .event.kind = EVENT_DNS_RESULT};
    struct dns_result *result = &answer.event.dns_result;

    if (task->action == DNS_ACTION_CANCEL) {
        if (ulid_equal(&task->id, &provider.running.id))
            provider.running.until_us = 0;
        return true;
    }
    *result = (struct dns_result){.id = task->id};
    if (task->action == DNS_ACTION_CHECK) {
        result->error = bytes_str(provider.hosts_without_client & HOST(n->index) ? "no hook" : "");
        world_later(n->world, n->index, LATENCY, answer);
        return true;
    }
    check_exclusion(n, task);
    assert_true(provider.may_use_any_host || !(provider.hosts_without_client & HOST(n->index)));
    provider.tasks++;
    if (provider.blocked_hosts & HOST(n->index)) {
        result->error = bytes_str("the provider is down");
        result->retry_s = provider.retry_s;
    } else {
        perform_task(n, task, result);
    }
    world_later(n->world, n->index, provider.delay_us, answer);
    return true;
}

/* ---- the cluster ---- */

static void report_proxy(struct world *w, unsigned host, const char *ingress_problem)
{
    struct mesh_info web = {.service = bytes_str("web"), .listening = true};
    struct turn t = world_begin(&w->nodes[host]);
    struct buf status = {0};

    mesh_status_encode(&status,
                       &(struct mesh_status){.services = &web,
                                             .services_n = 1,
                                             .ingress_problem = bytes_str(ingress_problem)});
    control_on_mesh_status(w->nodes[host].control, &t, buf_bytes(&status));
    world_finish(&w->nodes[host], &t);
    buf_deinit(&status);
}

static void take_sample(struct node *n, uint64_t unused)
{
    world_timer(n, KITH_SEC, take_sample, unused);
    if (!n->up)
        return;
    struct turn t = world_begin(n);

    control_on_sample(n->control, &t);
    world_finish(n, &t);
}

static void boot_host(struct world *w, unsigned host)
{
    w->nodes[host].dark = false;
    world_restart(w, host);
    report_proxy(w, host, "");
}

static void heal_all(struct world *w)
{
    for (unsigned a = 0; a < w->nodes_n; a++) {
        for (unsigned b = 0; b < a; b++) {
            if (w->nodes[a].cut_from[b])
                world_heal(w, a, b);
        }
    }
    world_pass(w, KITH_SEC);
    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (w->nodes[k].up)
            world_revive(w, k);
        else
            boot_host(w, k);
    }
}

static bool put_settings(struct world *w, struct dns_name_settings s, bool force)
{
    return world_question(w, 0, WIRE_PUT_INGRESS_DNS, &(struct put_ingress_dns){s, force});
}

static struct dns_name_settings make_settings(struct world *w)
{
    struct pair *entries = arena_array(&w->kept, w->nodes_n, sizeof(*entries));

    for (unsigned k = 0; k < w->nodes_n; k++)
        entries[k] = (struct pair){bytes_str(w->nodes[k].name), bytes_str(addresses[k])};
    return (struct dns_name_settings){.name = bytes_str(NAME),
                                      .hook = bytes_str("/bin/hook"),
                                      .addresses = entries,
                                      .addresses_n = w->nodes_n};
}

static struct world *start_cluster(unsigned hosts)
{
    struct world *w = world_new(hosts);
    struct service_spec spec = world_spec("web", 0, NULL);

    memset(&provider, 0, sizeof(provider));
    provider.delay_us = 200 * KITH_MS;
    w->on_effect = on_effect;
    world_pass(w, 30 * KITH_SEC);
    spec.mesh = (struct mesh_spec){
        .kind = MESH_KIND_HTTP, .port = spec.ports[0].name, .host = bytes_str(NAME)};
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    for (unsigned k = 0; k < hosts; k++) {
        report_proxy(w, k, "");
        world_timer(&w->nodes[k], (k + 1) * 170 * KITH_MS, take_sample, 0);
    }
    return w;
}

/* Returns once the name has all hosts, and the writer is idle. */
static struct world *start_following(unsigned hosts)
{
    struct world *w = start_cluster(hosts);

    assert_true(put_settings(w, make_settings(w), /* force= */ false));
    world_until(w, provider.records == HOST(hosts) - 1, FAILOVER);
    world_pass(w, DNS_WRITER_RECHECK + 10 * KITH_SEC);
    return w;
}

static const struct ingress_dns *show(struct world *w, unsigned host)
{
    return world_question(w, host, WIRE_GET_INGRESS_DNS, &(struct get_ingress_dns){0});
}

static void expect_note(struct world *w, unsigned host, unsigned index, const char *part)
{
    const struct ingress_dns *info = show(w, host);
    const char *note = "(no such row)";

    for (uint32_t k = 0; k < info->records_n; k++) {
        if (bytes_equal_str(info->records[k].address, addresses[index]))
            note = arena_str(&w->kept, info->records[k].note);
    }
    if (!strstr(note, part))
        fail_msg("\"%s\" is not in \"%s\"", part, note);
}

/* ---- the writer ---- */

static void a_cluster_without_a_name_has_no_tasks(void **state)
{
    struct world *w = start_cluster(3);

    (void)state;
    world_power_off(w, 2);
    world_pass(w, 2 * DNS_WRITER_PERIOD);
    assert_int_equal(provider.tasks, 0);
    assert_int_equal(show(w, 0)->name.len, 0);
    world_free(w);
}

static void a_host_without_the_client_is_named_before_it_has_to_write(void **state)
{
    struct world *w = start_following(3);

    (void)state;
    provider.hosts_without_client = HOST(2);
    provider.may_use_any_host = true;
    assert_true(put_settings(w, make_settings(w), /* force= */ false));
    world_pass(w, 3 * KITH_SEC);
    assert_int_equal(show(w, 0)->records_n, 4);
    assert_string_equal(arena_str(&w->kept, show(w, 0)->records[3].host), "c");
    assert_string_equal(arena_str(&w->kept, show(w, 0)->records[3].note),
                        "it cannot update the name: no hook");
    provider.hosts_without_client = 0;
    world_pass(w, DNS_CLIENT_CHECK_RETRY);
    assert_int_equal(show(w, 0)->records_n, 3);
    provider.hosts_without_client = HOST(1);
    world_pass(w, DNS_CLIENT_CHECK_PERIOD + 2 * KITH_SEC);
    assert_int_equal(show(w, 0)->records_n, 4);
    world_free(w);
}

static void hosts_without_the_client_pass_their_turn_on(void **state)
{
    struct world *w = start_following(3);

    (void)state;
    provider.hosts_without_client = HOST(1) | HOST(2);
    provider.may_use_any_host = true;
    assert_true(put_settings(w, make_settings(w), /* force= */ false));
    world_pass(w, 10 * KITH_SEC);
    provider.may_use_any_host = false;
    provider.blocked_hosts = THREE;
    world_pass(w, 2 * DNS_WRITER_PERIOD);
    assert_string_equal(arena_str(&w->kept, show(w, 1)->error), "the provider is down (on a)");
    provider.blocked_hosts = 0;
    world_pass(w, DNS_WRITER_RETRY_MAX + 2 * KITH_SEC);
    assert_int_equal(show(w, 1)->error.len, 0);
    world_free(w);
}

static void an_idle_writer_reads_once_in_each_period(void **state)
{
    struct world *w = start_following(3);
    unsigned tasks = provider.tasks;

    (void)state;
    world_pass(w, 3 * DNS_WRITER_PERIOD);
    assert_int_equal(provider.tasks - tasks, 3);
    provider.records = HOST(FOREIGN);
    world_until(w, provider.records == (THREE | HOST(FOREIGN)), DNS_WRITER_PERIOD + FAILOVER);
    expect_note(w, 0, FOREIGN, "leaves it alone");
    world_free(w);
}

static void each_host_may_lose_power(void **state)
{
    struct world *w = start_following(3);

    (void)state;
    for (unsigned k = 0; k < 3; k++) {
        world_power_off(w, k);
        world_until(w, provider.records == (THREE & ~HOST(k)), DNS_DAMPING_GRACE + 5 * KITH_SEC);
        world_pass(w, KITH_SEC);
        expect_note(w, (k + 1) % 3, k, "the host is down");
        boot_host(w, k);
        world_until(w, provider.records == THREE, FAILOVER);
        world_pass(w, 2 * KITH_SEC);
    }
    assert_int_equal(provider.changes, 3 + 2 * 3);
    world_free(w);
}

static void a_slow_pass_renews_its_lease_and_an_isolated_one_ends(void **state)
{
    struct world *w = start_following(3);
    unsigned tasks = provider.tasks;

    (void)state;
    provider.delay_us = 3 * DNS_LEASE_TTL;
    world_until(w, provider.tasks > tasks, DNS_WRITER_PERIOD);
    world_pass(w, 2 * DNS_LEASE_TTL);
    assert_true(provider.running.until_us > w->now_us);
    assert_int_equal(provider.tasks, tasks + 1);
    unsigned writer = provider.last_host;

    provider.delay_us = 200 * KITH_MS;
    world_isolate(w, writer);
    world_until(w, provider.records == (THREE & ~HOST(writer)), DNS_LEASE_TTL + 8 * KITH_SEC);
    world_free(w);
}

static void a_minority_changes_nothing(void **state)
{
    struct world *w = start_following(3);
    unsigned tasks = provider.tasks;

    (void)state;
    world_power_off(w, 1);
    world_power_off(w, 2);
    world_pass(w, 2 * DNS_WRITER_PERIOD);
    assert_int_equal(provider.tasks, tasks);
    expect_note(w, 0, 1, "majority");
    world_free(w);
}

static void a_host_that_still_serves_keeps_its_record(void **state)
{
    struct world *w = start_following(3);

    (void)state;
    provider.serving = THREE;
    world_isolate(w, 2);
    world_pass(w, KITH_MIN);
    assert_int_equal(provider.records, THREE);
    expect_note(w, 0, 2, "still responds");
    provider.serving = 0;
    world_until(w, provider.records == (HOST(0) | HOST(1)), FAILOVER);
    world_free(w);
}

static void a_record_that_was_not_read_yet_is_probed_too(void **state)
{
    struct world *w = start_cluster(3);

    (void)state;
    provider.records = provider.serving = THREE;
    provider.delay_us = 2 * DNS_DAMPING_GRACE;
    world_isolate(w, 2);
    assert_true(put_settings(w, make_settings(w), /* force= */ true));
    world_pass(w, 2 * KITH_MIN);
    assert_int_equal(provider.records, THREE);
    world_free(w);
}

static void a_forgotten_host_loses_its_record(void **state)
{
    struct world *w = start_following(4);

    (void)state;
    world_power_off(w, 3);
    world_forget(w, 3, 0);
    world_until(w, provider.records == THREE, KITH_MIN);
    world_free(w);
}

static void only_a_closed_port_ends_serving(void **state)
{
    struct world *w = start_following(3);

    (void)state;
    provider.serving = HOST(0) | HOST(1);
    for (unsigned k = 0; k < 2; k++)
        report_proxy(w, k, "a route of " NAME " admits nobody: its secret does not exist");
    report_proxy(w, 2, "cannot listen on 0.0.0.0:80: another program uses the port");
    world_until(w, provider.records == provider.serving, FAILOVER);
    world_free(w);
}

static void report_closed_port(struct world *w, unsigned host, const char *series)
{
    struct metric_value closed = {.series = bytes_str(series), .value = 1000};
    struct turn t = world_begin(&w->nodes[host]);

    control_on_measurements(w->nodes[host].control, &t,
                            &(struct event_measure){.metrics = &closed, .metrics_n = 1});
    world_finish(&w->nodes[host], &t);
}

/* The writer's own probe of its address would pass. */
static void a_firewall_that_closes_the_ingress_ends_serving(void **state)
{
    struct world *w = start_following(3);
    unsigned writer = provider.last_host;

    (void)state;
    provider.serving = THREE;
    report_closed_port(w, writer, "kith/closed_port/80");
    world_until(w, provider.records == (THREE & ~HOST(writer)), FAILOVER);
    report_closed_port(w, writer, "kith/closed_port/5484");
    world_until(w, provider.records == THREE, FAILOVER);
    world_free(w);
}

static void a_host_that_cannot_reach_the_provider_passes_the_turn(void **state)
{
    struct world *w = start_following(3);

    (void)state;
    provider.blocked_hosts = HOST(0) | HOST(1);
    world_power_off(w, 0);
    world_until(w, provider.records == (HOST(1) | HOST(2)), FAILOVER / 2);
    world_pass(w, KITH_SEC);
    assert_int_equal(show(w, 1)->error.len, 0);
    world_free(w);
}

static void failures_are_retried_less_and_less_often(void **state)
{
    struct world *w = start_following(3);
    unsigned tasks = provider.tasks;

    (void)state;
    provider.blocked_hosts = THREE;
    world_power_off(w, 2);
    world_pass(w, 10 * KITH_MIN);
    assert_in_range(provider.tasks - tasks, 10, 20);
    assert_true(bytes_starts(show(w, 0)->error, bytes_str("the provider is down (on ")));
    provider.blocked_hosts = 0;
    world_until(w, provider.records == (HOST(0) | HOST(1)), DNS_WRITER_RETRY_MAX + 5 * KITH_SEC);
    world_free(w);
}

static void a_long_retry_after_holds_although_clocks_differ(void **state)
{
    struct world *w = start_following(3);
    unsigned tasks = provider.tasks;

    (void)state;
    provider.blocked_hosts = THREE;
    provider.retry_s = 3600;
    w->nodes[provider.last_host].ahead_us = 3 * KITH_SEC;
    world_until(w, provider.tasks > tasks, DNS_WRITER_PERIOD);
    world_pass(w, 14 * KITH_MIN);
    assert_int_equal(provider.tasks, tasks + 1);
    provider.blocked_hosts = 0;
    assert_true(put_settings(w, make_settings(w), /* force= */ true)); /* ends the pause */
    world_until(w, provider.tasks > tasks + 1, 10 * KITH_SEC);
    world_free(w);
}

static void a_provider_that_ignores_changes_is_an_error(void **state)
{
    struct world *w = start_following(3);

    (void)state;
    provider.ignores_changes = true;
    world_power_off(w, 2);
    world_pass(w, 5 * KITH_MIN);
    assert_non_null(strstr(arena_str(&w->kept, show(w, 0)->error), "does not show the removal"));
    assert_in_range(provider.changes, 5, 20);
    world_free(w);
}

static void a_restored_cluster_waits_for_its_operator(void **state)
{
    struct world *w = start_following(3);
    struct turn t = world_begin(&w->nodes[0]);
    unsigned tasks = provider.tasks;

    (void)state;
    assert_int_equal(restore_put_owner(t.state, &w->nodes[0].id), 0);
    world_finish(&w->nodes[0], &t);
    world_power_off(w, 2);
    world_pass(w, 2 * DNS_WRITER_PERIOD);
    assert_int_equal(provider.tasks, tasks);
    assert_non_null(strstr(arena_str(&w->kept, show(w, 1)->error), "restored"));
    assert_true(put_settings(w, (struct dns_name_settings){.name = bytes_str(NAME)}, false));
    assert_int_equal(show(w, 0)->error.len, 0);
    world_until(w, provider.records == (HOST(0) | HOST(1)), FAILOVER);
    world_free(w);
}

static void inject_fault(struct world *w, struct rng *rng)
{
    unsigned host = (unsigned)rng_below(rng, w->nodes_n), kind = (unsigned)rng_below(rng, 7);

    if (kind == 0 && w->nodes[host].up && !w->nodes[host].cut_from[(host + 1) % w->nodes_n])
        world_power_off(w, host);
    else if (kind == 1 && w->nodes[host].up && w->nodes[host ? 0 : 1].up)
        world_isolate(w, host);
    else if (kind == 2)
        provider.blocked_hosts ^= HOST(host);
    else if (kind == 3)
        provider.delay_us = rng_between(rng, KITH_MS, 8 * KITH_SEC);
    else if (kind == 4 && provider.records != HOST(host)) /* a late request of an earlier writer */
        provider.records ^= HOST(host);
    else if (kind > 4)
        heal_all(w);
}

/* The provider checks that tasks never overlap, that the name is never empty, and that a minority changes nothing. */
static void the_records_converge_after_random_faults(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct world *w = start_following(3 + seed % 3);
        unsigned wanted = provider.records |= seed % 2 * HOST(FOREIGN);
        struct rng rng;

        print_message("seed %u\n", seed);
        rng_seed(&rng, seed);
        for (unsigned k = 0; k < 30; k++) {
            inject_fault(w, &rng);
            world_pass(w, rng_between(&rng, 100 * KITH_MS, 20 * KITH_SEC));
        }
        provider.blocked_hosts = 0;
        heal_all(w);
        world_until(w, provider.records == wanted, DNS_DAMPING_HOLD_MAX + DNS_WRITER_PERIOD);
        world_free(w);
    }
}

/* ---- requests ---- */

static void bad_settings_are_refused(void **state)
{
    struct world *w = start_cluster(3);
    const struct pair bad[] = {
        {bytes_str("a"), bytes_str("192.0.2.1,")}, {bytes_str("a"), bytes_str("0.0.0.0")},
        {bytes_str("z"), bytes_str("192.0.2.1")},  {bytes_str("a"), bytes_str("192.0.2.1")},
        {bytes_str("a"), bytes_str("192.0.2.2")},  {bytes_str("TOKEN"), bytes_str("missing")}};
    const struct bytes name = bytes_str(NAME), hook = bytes_str("/bin/hook");
    const struct {
        struct dns_name_settings settings;
        const char *error;
    } cases[] = {
        {{.name = bytes_str("*." NAME)}, "domain name"},
        {{.name = bytes_str("shop")}, "domain name"},
        {{.name = bytes_str("192.0.2.1")}, "domain name"},
        {{.ttl_s = 60}, "domain name"},
        {{name, .provider = bytes_str("rfc2136"), .hook = hook}, "not both"},
        {{name, .provider = bytes_str("os.path")}, "lower case"},
        {{name, .hook = bytes_str("hook")}, "absolute"},
        {{name, .secrets = &bad[5], .secrets_n = 1}, "name their provider"},
        {{name, .hook = hook, .secrets = &bad[5], .secrets_n = 1}, "does not exist"},
        {{name, .hook = hook}, "no host has a public address"},
        {{name, .addresses = &bad[0], .addresses_n = 1}, "IP addresses"},
        {{name, .addresses = &bad[1], .addresses_n = 1}, "IP addresses"},
        {{name, .addresses = &bad[2], .addresses_n = 1}, "no host"},
        {{name, .addresses = &bad[3], .addresses_n = 2}, "together"},
        {{name, .addresses = &bad[3], .addresses_n = 1}, "no DNS provider"},
    };

    (void)state;
    for (size_t k = 0; k < sizeof(cases) / sizeof(*cases); k++) {
        assert_false(put_settings(w, cases[k].settings, /* force= */ false));
        assert_true(world_refused(w, cases[k].error));
    }
    provider.blocked_hosts = THREE;
    assert_false(put_settings(w, make_settings(w), /* force= */ false));
    assert_true(world_refused(w, "the provider is down"));
    assert_int_equal(show(w, 0)->name.len, 0);
    world_free(w);
}

static void a_host_set_to_none_leaves_although_it_serves(void **state)
{
    struct world *w = start_following(3);
    struct pair entry = {bytes_str("c"), bytes_str(DNS_NO_ADDRESS)};
    struct dns_name_settings s = {bytes_str(NAME), .addresses = &entry, .addresses_n = 1};

    (void)state;
    provider.serving = THREE;
    for (unsigned k = 0; k < 2; k++)
        assert_true(put_settings(w, s, /* force= */ true));
    world_until(w, provider.records == (HOST(0) | HOST(1)), FAILOVER);
    entry.value = bytes_str(addresses[2]);
    assert_true(put_settings(w, s, /* force= */ true));
    world_until(w, provider.records == THREE, FAILOVER);
    world_free(w);
}

static void settings_are_merged_and_removed(void **state)
{
    struct world *w = start_following(3);
    const struct pair entries[] = {{bytes_str("a"), bytes_str(addresses[5])},
                                   {bytes_str("b"), bytes_str("auto")}};
    struct dns_name_settings s = {bytes_str("Shop.Example."), .ttl_s = 30, .addresses = entries,
                                  .addresses_n = 2};

    (void)state;
    assert_true(put_settings(w, s, /* force= */ false));
    world_until(w, provider.records == (HOST(2) | HOST(5)), FAILOVER);
    world_until(w, provider.ttls_s[2] == 30 && provider.ttls_s[5] == 30, FAILOVER);
    const struct ingress_dns *info = show(w, 1);

    assert_true(bytes_equal_str(info->name, NAME) && bytes_equal_str(info->provider, "/bin/hook"));
    assert_true(
        bytes_starts(info->records[info->records_n - 1].note, bytes_str("it has no public")));
    assert_true(put_settings(w, (struct dns_name_settings){0}, /* force= */ false));
    world_pass(w, KITH_SEC);
    unsigned tasks = provider.tasks;

    world_power_off(w, 2);
    world_pass(w, 2 * DNS_WRITER_PERIOD);
    assert_int_equal(provider.tasks, tasks);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_without_a_name_has_no_tasks),
        cmocka_unit_test(a_host_without_the_client_is_named_before_it_has_to_write),
        cmocka_unit_test(hosts_without_the_client_pass_their_turn_on),
        cmocka_unit_test(an_idle_writer_reads_once_in_each_period),
        cmocka_unit_test(each_host_may_lose_power),
        cmocka_unit_test(a_slow_pass_renews_its_lease_and_an_isolated_one_ends),
        cmocka_unit_test(a_minority_changes_nothing),
        cmocka_unit_test(a_host_that_still_serves_keeps_its_record),
        cmocka_unit_test(a_record_that_was_not_read_yet_is_probed_too),
        cmocka_unit_test(a_forgotten_host_loses_its_record),
        cmocka_unit_test(only_a_closed_port_ends_serving),
        cmocka_unit_test(a_firewall_that_closes_the_ingress_ends_serving),
        cmocka_unit_test(a_host_that_cannot_reach_the_provider_passes_the_turn),
        cmocka_unit_test(failures_are_retried_less_and_less_often),
        cmocka_unit_test(a_long_retry_after_holds_although_clocks_differ),
        cmocka_unit_test(a_provider_that_ignores_changes_is_an_error),
        cmocka_unit_test(a_restored_cluster_waits_for_its_operator),
        cmocka_unit_test(the_records_converge_after_random_faults),
        cmocka_unit_test(bad_settings_are_refused),
        cmocka_unit_test(a_host_set_to_none_leaves_although_it_serves),
        cmocka_unit_test(settings_are_merged_and_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
