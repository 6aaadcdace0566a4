/* Orders for certificates, against a CA that counts them, while hosts crash and the network is partitioned. */
#include "core/control/https/certificate_store.h"
#include "core/control/https/order_policy.h"
#include "core/control/secrets/sealing.h"
#include "world.h"

#include <string.h>

#include "test.h"

#define NAMES    12
#define LIFETIME (30 * KITH_MIN)
#define SEEDS    12

static struct {
    enum acme_outcome check, order;
    kith_time
        lifetime_us;  /* of what it issues, whatever the outcome; 0: a failure has issued nothing */
    int64_t retry_ms; /* after the order */
    struct {
        struct ulid id;
        unsigned count, host;
        kith_time at_us;
        bool disturbed; /* its host failed while it was under way */
    } last[NAMES];
} ca;

static void take_order(struct node *n, const struct effect_acme *task, struct acme_result *result)
{
    unsigned k = task->name.data[0] == '*' ? NAMES - 1 : task->name.data[0] - 'a';
    kith_time now_us = n->world->now_us;

    if (!ulid_equal(&ca.last[k].id, &task->id)) { /* else lego's run is found again */
        if (ca.last[k].count && ca.order == ACME_OUTCOME_DONE && !ca.last[k].disturbed)
            assert_true(now_us - ca.last[k].at_us >= LIFETIME * 2 / 3 - KITH_SEC);
        ca.last[k].id = task->id;
        ca.last[k].count++;
        ca.last[k].host = n->index;
        ca.last[k].at_us = now_us;
        ca.last[k].disturbed = false;
    }
    result->outcome = ca.order;
    result->retry_ms = ulid_ms(&task->id) + ca.retry_ms;
    if (ca.order != ACME_OUTCOME_DONE && !ca.lifetime_us)
        return;
    result->not_before_ms = ulid_ms(&task->id);
    result->not_after_ms =
        result->not_before_ms + (ca.lifetime_us ? ca.lifetime_us : LIFETIME) / KITH_MS;
}

static void on_acme(struct node *n, const struct effect_acme *task)
{
    struct pending answer = {.kind = PENDING_EVENT, .event.kind = EVENT_ACME};
    struct acme_result *result = &answer.event.acme;

    if (task->task == ACME_TASK_RELEASE)
        return;
    *result = (struct acme_result){.id = task->id, .pem = bytes_str("pem")};
    if (task->task == ACME_TASK_ACCOUNT)
        result->thumbprint = bytes_str("thumbprint");
    else if (task->task == ACME_TASK_CHECK)
        result->outcome = ca.check;
    else if (task->task == ACME_TASK_IMPORT)
        result->outcome = ACME_OUTCOME_FAILED;
    else
        take_order(n, task, result);
    result->error = bytes_str(result->outcome == ACME_OUTCOME_DONE ? "" : "it has failed");
    world_later(n->world, n->index, task->task == ACME_TASK_ORDER ? 10 * KITH_SEC : LATENCY,
                answer);
}

static void apply_site(struct world *w, unsigned k, const char *name, const char *secret)
{
    struct service_spec spec = world_spec(arena_printf(&w->kept, "web%u", k), 0, NULL);

    spec.mesh = (struct mesh_spec){.kind = MESH_KIND_HTTP,
                                   .port = spec.ports[0].name,
                                   .host = bytes_str(name),
                                   .certificate = bytes_str(secret)};
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
}

/* The account key is sealed only to admitted hosts, and no other host could take an order over. */
static void admit_all(struct world *w)
{
    struct turn t = world_begin(&w->nodes[0]);

    for (const struct node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        const struct key32 *key = &n->control->context.host_key_pair.public_key;
        struct buf value = {0};

        admission_row_encode(&value,
                             &(struct admission_row){.id = n->id, .kind = PRINCIPAL_KIND_NODE});
        assert_int_equal(state_put(t.state, TABLE_ID_ADMISSION, bytes_of(key->b, sizeof(key->b)),
                                   buf_bytes(&value), 0, 0),
                         0);
        buf_deinit(&value);
    }
    world_finish(&w->nodes[0], &t);
}

static struct world *begin(unsigned hosts, unsigned names)
{
    struct world *w = world_new(hosts);

    memset(&ca, 0, sizeof(ca));
    w->on_acme = on_acme;
    admit_all(w);
    world_pass(w, 30 * KITH_SEC);
    for (unsigned k = 0; k < names; k++)
        apply_site(w, k, arena_printf(&w->kept, "%c.shop.example", 'a' + k), "");
    assert_non_null(
        world_question(w, 0, WIRE_ENABLE_HTTPS,
                       &(struct enable_https){true, bytes_str("ops@shop.example"),
                                              .directory = bytes_str("https://ca.example/dir")}));
    return w;
}

static void disturb(struct world *w, unsigned host)
{
    for (unsigned k = 0; k < NAMES; k++)
        ca.last[k].disturbed |=
            ca.last[k].host == host && w->now_us - ca.last[k].at_us < 15 * KITH_SEC;
}

static void inject_fault(struct world *w, struct rng *rng)
{
    unsigned host = (unsigned)(rng_u64(rng) % 3), kind = (unsigned)(rng_u64(rng) % 3);

    if (kind == 0) { /* a quick restart causes no second order */
        world_crash(w, host);
        world_pass(w, KITH_SEC);
        world_restart(w, host);
        return;
    }
    disturb(w, host);
    if (kind == 1)
        world_kill(w, host);
    else
        world_isolate(w, host);
    world_pass(w, (kith_time)(rng_u64(rng) % 120) * KITH_SEC);
    if (kind == 1)
        world_restart(w, host);
    for (unsigned other = 0; kind == 2 && other < 3; other++) {
        if (other != host)
            world_heal(w, host, other);
    }
    for (unsigned k = 0; k < 3; k++)
        world_revive(w, k);
}

static void a_name_is_ordered_once_in_each_period(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *w = begin(3, NAMES);
        struct rng rng;

        rng_seed(&rng, seed);
        for (unsigned fault = 0; fault < 4; fault++) {
            world_pass(w, (kith_time)(rng_u64(&rng) % 15000) * KITH_MS);
            inject_fault(w, &rng);
            world_pass(w, fault == 1 ? LIFETIME * 2 / 3 - KITH_MIN : 5 * KITH_SEC);
        }
        world_pass(w, LIFETIME);
        const struct certificate_list *list =
            world_question(w, 2, WIRE_GET_CERTIFICATES, &(struct get_certificates){0});

        assert_int_equal(list->certificates_n, NAMES);
        for (unsigned k = 0; k < NAMES; k++) {
            if (ca.last[k].count < 2 || w->now_us - ca.last[k].at_us > LIFETIME ||
                !list->certificates[k].expires_ms)
                fail_msg("seed %u: name %u was not renewed", (unsigned)seed, k);
        }
        world_free(w);
    }
}

/* After 0, 15, 45, 105 and 225 minutes. */
static void the_back_off_outlasts_restarts(void **state)
{
    struct world *w = begin(1, 1);

    (void)state;
    ca.order = ACME_OUTCOME_FAILED;
    for (unsigned k = 0; k < 24; k++) {
        world_pass(w, 10 * KITH_MIN);
        world_crash(w, 0);
        world_restart(w, 0);
    }
    assert_int_equal(ca.last[0].count, 5);
    world_free(w);
}

static void a_name_that_points_elsewhere_is_ordered_hourly_at_most(void **state)
{
    struct world *w = begin(2, 1);

    (void)state;
    ca.check = ACME_OUTCOME_UNREACHABLE;
    ca.order = ACME_OUTCOME_FAILED;
    world_pass(w, 59 * KITH_MIN);
    assert_int_equal(ca.last[0].count, 0);
    world_pass(w, 100 * KITH_MIN);
    assert_int_equal(ca.last[0].count, 2);
    world_free(w);
}

static void a_dead_host_in_dns_delays_only_a_second_order(void **state)
{
    struct world *w = begin(1, 1);

    (void)state;
    ca.check = ACME_OUTCOME_DEAD_HOST;
    ca.order = ACME_OUTCOME_FAILED;
    world_pass(w, KITH_MIN);
    assert_int_equal(ca.last[0].count, 1);
    world_pass(w, 58 * KITH_MIN);
    assert_int_equal(ca.last[0].count, 1);
    world_pass(w, 10 * KITH_MIN);
    assert_int_equal(ca.last[0].count, 2);
    world_free(w);
}

static void a_busy_ca_is_retried_within_minutes(void **state)
{
    struct world *w = begin(1, 1);

    (void)state;
    ca.order = ACME_OUTCOME_CA_BUSY;
    world_pass(w, 2 * KITH_MIN);
    assert_int_equal(ca.last[0].count, 2);
    world_pass(w, 62 * KITH_MIN);
    assert_int_equal(ca.last[0].count, 8);
    world_free(w);
}

static void await_order(struct world *w, unsigned count)
{
    for (unsigned s = 0; s < 3600 && ca.last[0].count < count; s++)
        world_pass(w, KITH_SEC);
    assert_int_equal(ca.last[0].count, count);
}

/* Each lost host costs one order. From the second loss on, the orders are 15 minutes apart. */
static void a_lost_host_costs_one_order(void **state)
{
    struct world *w = begin(5, 1);

    (void)state;
    for (unsigned lost = 0; lost < 2; lost++) {
        await_order(w, lost + 1);
        kith_time lost_us = w->now_us;
        unsigned host = ca.last[0].host;

        disturb(w, host);
        world_kill(w, host);
        await_order(w, lost + 2);
        assert_in_range(w->now_us - lost_us, lost * 15 * KITH_MIN + 20 * KITH_SEC,
                        lost * 15 * KITH_MIN + KITH_MIN);
    }
    world_pass(w, LIFETIME / 2);
    assert_int_equal(ca.last[0].count, 3);
    world_free(w);
}

/* As on a host whose clock is wrong. Let's Encrypt issues 5 certificates a week for a name. */
static void an_unusable_certificate_is_not_ordered_again_soon(void **state)
{
    struct world *w = begin(1, 1);

    (void)state;
    ca.order = ACME_OUTCOME_FAILED;
    ca.lifetime_us = 24 * KITH_HOUR;
    world_pass(w, 5 * KITH_HOUR);
    assert_int_equal(ca.last[0].count, 1);
    world_pass(w, 2 * KITH_HOUR);
    assert_int_equal(ca.last[0].count, 2);
    world_free(w);
}

/* The message may quote the site's own response. */
static void a_rate_limit_does_not_shorten_the_back_off(void **state)
{
    struct world *w = begin(1, 1);

    (void)state;
    ca.order = ACME_OUTCOME_RATE_LIMITED;
    ca.retry_ms = ORDER_MINUTE_MS;
    world_pass(w, 4 * KITH_HOUR);
    assert_int_equal(ca.last[0].count, 5);
    world_free(w);
}

static void set_secret(struct world *w, const char *name)
{
    struct turn t = world_begin(&w->nodes[0]);
    struct key32 key = {{1}};
    struct secret_row row = {
        .value = sealed_value_make(bytes_str(name), bytes_str("text"), &key, &w->kept)};

    assert_int_equal(sealing_put(&w->nodes[0].control->context, &t, bytes_str(name), row, &key), 0);
    world_finish(&w->nodes[0], &t);
}

static void an_order_counts_although_the_service_names_a_secret_meanwhile(void **state)
{
    struct world *w = begin(1, 1);

    (void)state;
    set_secret(w, "own");
    await_order(w, 1);
    for (unsigned k = 0; k < 3; k++) {
        apply_site(w, 0, "a.shop.example", "own");
        world_pass(w, 15 * KITH_SEC);
        apply_site(w, 0, "a.shop.example", "");
        world_pass(w, 2 * KITH_SEC);
    }
    assert_int_equal(ca.last[0].count, 1);
    world_free(w);
}

static void a_name_and_its_wildcard_take_turns(void **state)
{
    struct world *w = begin(1, 0);
    struct bytes zone = bytes_str("shop.example");

    (void)state;
    assert_non_null(
        world_question(w, 0, WIRE_PUT_HTTPS_DNS,
                       &(struct put_https_dns){
                           .dns = {.provider = bytes_str("exec"), .zones = &zone, .zones_n = 1}}));
    apply_site(w, 1, "b.shop.example", ""); /* the first order of an account runs alone anyway */
    world_pass(w, KITH_MIN);
    apply_site(w, 0, "a.shop.example", "");
    apply_site(w, 2, "*.a.shop.example", "");
    world_pass(w, KITH_MIN);
    assert_int_equal(ca.last[0].count, 1);
    assert_true(ca.last[NAMES - 1].at_us >= ca.last[0].at_us + 10 * KITH_SEC);
    world_free(w);
}

static bool may_order(struct world *w, unsigned number, const char *author, bool retry)
{
    struct turn t = world_begin(&w->nodes[0]);
    struct site_certificate cert = {.name =
                                        bytes_str(arena_printf(&w->kept, "n%u.example", number)),
                                    .author = bytes_str(author),
                                    .source = CERTIFICATE_HTTP};
    int64_t now_ms = t.wall_us / KITH_MS;

    cert.id = certificate_id(cert.name);
    cert.row.name = cert.name;
    if (retry)
        assert_null(order_policy_retry(&cert, /* force= */ false, now_ms, &w->kept));
    bool may = order_policy_begin(&cert, t.state, now_ms, &w->kept);

    assert_true(may || order_policy_due_ms(&cert, &(struct https_settings){0}) > now_ms);
    assert_int_equal(certificate_store_put(&t, &cert.id, cert.row), 0);
    world_finish(&w->nodes[0], &t);
    return may;
}

static void teams_have_a_budget_of_new_names(void **state)
{
    struct world *w = world_new(1);
    unsigned granted[4] = {0};

    (void)state;
    for (unsigned k = 0; k < 4 * 30; k++)
        granted[k / 30] +=
            may_order(w, k, (const char *[]){"a", "b", "c", ""}[k / 30], /* retry= */ false);
    assert_memory_equal(granted, ((unsigned[]){10, 10, 5, 30}), sizeof(granted));
    world_free(w);
}

static void a_retry_overrides_only_the_budgets_of_teams(void **state)
{
    struct world *w = world_new(1);
    unsigned granted = 0;

    (void)state;
    for (unsigned k = 0; k < ORDER_CLUSTER_MAX + 5; k++)
        granted += may_order(w, k, "a", /* retry= */ true);
    assert_int_equal(granted, ORDER_CLUSTER_MAX);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_is_ordered_once_in_each_period),
        cmocka_unit_test(the_back_off_outlasts_restarts),
        cmocka_unit_test(a_name_that_points_elsewhere_is_ordered_hourly_at_most),
        cmocka_unit_test(a_dead_host_in_dns_delays_only_a_second_order),
        cmocka_unit_test(a_busy_ca_is_retried_within_minutes),
        cmocka_unit_test(a_lost_host_costs_one_order),
        cmocka_unit_test(an_unusable_certificate_is_not_ordered_again_soon),
        cmocka_unit_test(a_rate_limit_does_not_shorten_the_back_off),
        cmocka_unit_test(an_order_counts_although_the_service_names_a_secret_meanwhile),
        cmocka_unit_test(a_name_and_its_wildcard_take_turns),
        cmocka_unit_test(teams_have_a_budget_of_new_names),
        cmocka_unit_test(a_retry_overrides_only_the_budgets_of_teams),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
