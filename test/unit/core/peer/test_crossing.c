/* Topics and keys across bridges, in virtual time, 100 ms from each other. */
#include "clusters.h"

#include "core/wire/gen/bridge.h"
#include "core/wire/gen/key.h"
#include "core/wire/wire.h"

#include "test.h"

#include <string.h>

#define A 0u
#define B 1u
#define C 2u

static struct clusters *begin(unsigned n, uint64_t seed)
{
    struct clusters *w = clusters_new(n, seed);

    for (unsigned i = 0; i < n; i++) {
        for (unsigned k = i + 1; k < n; k++)
            clusters_join(w, i, k, NULL, NULL);
    }
    clusters_run(w, 3 * KITH_SEC);
    return w;
}

static const char *heard(struct clusters *w, unsigned at)
{
    clusters_run(w, KITH_SEC);
    return buf_cstr(&w->all[at].heard);
}

static unsigned count(struct clusters *w, unsigned at, const char *topic)
{
    unsigned n = 0;

    for (const char *s = strstr(heard(w, at), topic); s; s = strstr(s + 1, topic))
        n++;
    return n;
}

static void topics_cross_when_exported_and_subscribed(void **state)
{
    struct clusters *w = begin(2, 1);

    (void)state;
    clusters_subscribe(w, B, 1, "orders.*@a");
    clusters_subscribe(w, B, 2, "#"); /* this cluster's own */
    clusters_run(w, 12 * KITH_SEC);
    clusters_publish(w, A, "orders.new", "0", 1);
    assert_string_equal(heard(w, B), "");
    clusters_export(w, A, "b", NULL, "orders.#");
    clusters_run(w, 2 * KITH_SEC);
    clusters_publish(w, A, "orders.new", "1", 1);
    clusters_publish(w, A, "orders.new.later", "2", 1);
    clusters_publish(w, A, "others", "3", 1);
    clusters_publish(w, B, "orders.new", "4", 1);
    assert_string_equal(heard(w, B), "orders.new=4 orders.new@a=1 ");
    clusters_free(w);
}

/* In a ring of three each message comes once, and by no third cluster. */
static void remote_messages_are_not_forwarded_again(void **state)
{
    struct clusters *w = begin(3, 2);

    (void)state;
    clusters_export(w, A, "b", NULL, "#");
    clusters_export(w, B, "c", NULL, "#");
    clusters_export(w, C, "a", NULL, "#");
    for (unsigned i = A; i <= C; i++)
        clusters_subscribe(w, i, 1, "#@*");
    clusters_run(w, 12 * KITH_SEC);
    clusters_publish(w, A, "x", "1", 1);
    clusters_run(w, 2 * KITH_SEC);
    assert_string_equal(heard(w, B), "x@a=1 ");
    assert_string_equal(heard(w, A), "");
    assert_string_equal(heard(w, C), "");
    clusters_free(w);
}

/* One topic has 5,000 messages a second; another one has 10, which all arrive. */
static void flooded_topic_does_not_starve_others(void **state)
{
    struct clusters *w = begin(2, 3);

    (void)state;
    clusters_export(w, A, "b", NULL, "#");
    clusters_subscribe(w, B, 1, "flood@a");
    clusters_subscribe(w, B, 2, "quiet@a");
    clusters_run(w, 12 * KITH_SEC);
    uint64_t bytes = w->all[A].bytes;

    for (unsigned i = 0; i < 400; i++) {
        clusters_publish(w, A, "flood", "0123456789", 50);
        if (i % 10 == 0)
            clusters_publish(w, A, "quiet", "1", 1);
        clusters_run(w, 9 * KITH_MS);
    }
    assert_int_equal(count(w, B, "quiet@a"), 40);
    assert_true(count(w, B, "flood@a") > 1000);
    assert_in_range(w->all[A].bytes - bytes, 0, 1000000); /* of 20,000 messages */
    clusters_free(w);
}

static void residency_rule_blocks_topics(void **state)
{
    struct clusters *w = begin(2, 4);
    struct bytes topic = bytes_str("customer.#"), key = bytes_str("customer/"),
                 place = bytes_str("EU");
    struct residency_rule rule = {.name = bytes_str("r"),
                                  .topics = &topic,
                                  .topics_n = 1,
                                  .keys = &key,
                                  .keys_n = 1,
                                  .locations = &place,
                                  .locations_n = 1};
    struct buf out = {0};

    (void)state;
    put_residency_encode(&out, &(struct put_residency){.rules = &rule, .rules_n = 1});
    clusters_ask(w, A, WIRE_PUT_RESIDENCY, &out);
    buf_deinit(&out);
    clusters_export(w, A, "b", "customer/", "#");
    clusters_subscribe(w, B, 1, "#@a");
    clusters_run(w, 12 * KITH_SEC);
    clusters_publish(w, A, "customer.new", "1", 1);
    clusters_publish(w, A, "order.new", "2", 1);
    assert_string_equal(heard(w, B), "order.new@a=2 ");
    clusters_place(w, B, "EU/DE", /* forged= */ false);
    clusters_run(w, 15 * KITH_SEC);
    clusters_publish(w, A, "customer.new", "3", 1);
    assert_string_equal(heard(w, B), "order.new@a=2 customer.new@a=3 ");
    clusters_free(w);
}

/* ---- keys ---- */

static void set_key(struct clusters *w, unsigned at, const char *key, const char *value)
{
    struct key_op op = {.kind = KEY_OP_KIND_SET, .key = bytes_str(key), .value = bytes_str(value)};
    struct buf out = {0};

    change_keys_encode(&out, &(struct change_keys){.ops = &op, .ops_n = 1});
    clusters_ask(w, at, WIRE_CHANGE_KEYS, &out);
    assert_int_equal(w->all[at].reply_kind, WIRE_KEYS_CHANGED);
    buf_deinit(&out);
}

/* "KEY=VALUE " of each; NULL: it was refused. */
static const char *read_keys(struct clusters *w, unsigned at, const char *of, const char *key,
                             bool tree)
{
    struct keys_changed says;
    struct wire_error err;
    struct buf out = {0};

    read_remote_keys_encode(
        &out,
        &(struct read_remote_keys){.name = bytes_str(of), .key = bytes_str(key), .recurse = tree});
    w->all[at].reply_kind = 0;
    clusters_ask(w, at, WIRE_READ_REMOTE_KEYS, &out);
    buf_deinit(&out);
    if (w->all[at].reply_kind != WIRE_KEYS_CHANGED)
        return NULL;
    assert_int_equal(keys_changed_decode(&says, buf_bytes(&w->all[at].reply), &w->mem, &err), 0);
    const char *all = "";

    for (uint32_t i = 0; i < says.results_n; i++)
        all = arena_printf(&w->mem, "%s" BYTES_FMT "=" BYTES_FMT " ", all,
                           BYTES_ARG(says.results[i].key), BYTES_ARG(says.results[i].value));
    return all;
}

static void exported_keys_are_readable(void **state)
{
    struct clusters *w = begin(2, 5);

    (void)state;
    set_key(w, A, "app/x", "1");
    set_key(w, A, "app/y", "2");
    set_key(w, A, "secret", "3");
    assert_null(read_keys(w, B, "a", "app/x", false));
    clusters_export(w, A, "b", "app/", NULL);
    assert_string_equal(read_keys(w, B, "a", "app/x", false), "app/x=1 ");
    assert_string_equal(read_keys(w, B, "a", "app/z", false), "");
    assert_string_equal(read_keys(w, B, "a", "", true), "app/x=1 app/y=2 ");
    assert_null(read_keys(w, B, "a", "secret", false));
    assert_null(read_keys(w, B, "a", "none", false)); /* the same, so nobody learns what there is */
    assert_null(read_keys(w, B, "x", "app/x", false));
    clusters_stay(w, A, "x", "EU"); /* a rule about something else */
    assert_string_equal(read_keys(w, B, "a", "app/x", false), "app/x=1 ");
    clusters_free(w);
}

/* ---- roles ---- */

static void role_restricts_remote_key_reads(void **state)
{
    struct clusters *w = begin(3, 6);

    (void)state;
    set_key(w, A, "app/x", "1");
    set_key(w, A, "app/y", "2");
    set_key(w, A, "secret", "3");
    clusters_export(w, A, "b", "app/", NULL);
    clusters_export(w, A, "c", "app/", NULL);
    clusters_role(w, A, "b", "grant * deny key:app/y");
    assert_string_equal(read_keys(w, B, "a", "", true), "app/x=1 ");
    assert_null(read_keys(w, B, "a", "app/y", false));
    assert_null(read_keys(w, B, "a", "secret", false)); /* it gives nothing that is not exported */
    assert_string_equal(read_keys(w, C, "a", "app/y", false), "app/y=2 ");
    clusters_role(w, A, "b", NULL);
    assert_string_equal(read_keys(w, B, "a", "app/y", false), "app/y=2 ");
    clusters_free(w);
}

static void a_role_decides_about_topics_both_ways(void **state)
{
    struct clusters *w = begin(2, 7);

    (void)state;
    clusters_export(w, A, "b", NULL, "#");
    clusters_export(w, B, "a", NULL, "#");
    clusters_role(w, A, "b", "read topic:orders.* deny topic:orders.cards write topic:stock.low@b");
    clusters_subscribe(w, A, 1, "#@b");
    clusters_subscribe(w, B, 1, "#@a");
    clusters_run(w, 12 * KITH_SEC);
    for (unsigned at = A; at <= B; at++) {
        clusters_publish(w, at, "orders.new", "1", 1);
        clusters_publish(w, at, "orders.cards", "2", 1);
        clusters_publish(w, at, "stock.low", "3", 1);
    }
    assert_string_equal(heard(w, B), "orders.new@a=1 ");
    assert_string_equal(heard(w, A), "stock.low@b=3 ");
    clusters_free(w);
}

static void role_controls_discovery_and_calls(void **state)
{
    struct clusters *w = begin(2, 8);

    (void)state;
    clusters_register(w, A, "api", 80);
    clusters_register(w, A, "crm", 81);
    clusters_export(w, A, "b", NULL, NULL);
    clusters_apply(w, B, "api", "a");
    clusters_run(w, 3 * KITH_SEC);
    assert_true(clusters_find(w, B, "crm@a") == 81 && w->all[A].served == 2);
    clusters_role(w, A, "b", "write service:api see service:crm");
    assert_true(clusters_find(w, B, "crm@a") == 81 && w->all[A].served == 1);
    clusters_role(w, A, "b", "see service:api");
    assert_true(clusters_find(w, B, "crm@a") == 0 && clusters_find(w, B, "api@a") == 80);
    assert_int_equal(w->all[A].served, 0);
    clusters_free(w);
}

static void can_explains_the_decision_for_a_remote_cluster(void **state)
{
    static const char *const cases[][2] = {
        {"read key:app/x",
         "yes: bridge:b has read on key:app/x: the role bridge:b says write on *"},
        {"read key:app/y",
         "no: bridge:b lacks read on key:app/y: the role bridge:b says deny on key:app/y"},
        {"read key:other",
         "no: bridge:b lacks read on key:other: it is not exported to that cluster"},
        {"write key:app/x",
         "no: bridge:b lacks write on key:app/x: that cannot be exported over a bridge"},
        {"see service:crm",
         "no: bridge:b lacks see on service:crm: a residency rule keeps it here"},
        {"write service:api", "yes"},
        {"run service:api", "no"},
        {"read topic:orders.new", "yes"},
        {"read topic:audit", "no"},
        {"write topic:orders.new", "no"},
        {"write topic:stock@b", "yes"},
        {"write stream:mail", "no"},
        {"see cluster", "no"},
        {"read key:app/*", "for another cluster, give a single name"},
    };
    struct clusters *w = begin(2, 9);

    (void)state;
    clusters_export(w, A, "b", "app/", "orders.#");
    clusters_stay(w, A, "crm", "EU");
    assert_non_null(strstr(clusters_can(w, A, "b", "read key:app/y"),
                           "yes: bridge:b has read on key:app/y: it is exported"));
    clusters_role(w, A, "b", "write * deny key:app/y");
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const char *says = clusters_can(w, A, "b", cases[i][0]);

        if (!bytes_starts(bytes_str(says), bytes_str(cases[i][1])))
            fail_msg("%s: %s", cases[i][0], says);
    }
    assert_non_null(strstr(clusters_can(w, A, "x", "read key:a"), "there is no bridge x"));
    clusters_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(topics_cross_when_exported_and_subscribed),
        cmocka_unit_test(remote_messages_are_not_forwarded_again),
        cmocka_unit_test(flooded_topic_does_not_starve_others),
        cmocka_unit_test(residency_rule_blocks_topics),
        cmocka_unit_test(exported_keys_are_readable),
        cmocka_unit_test(role_restricts_remote_key_reads),
        cmocka_unit_test(a_role_decides_about_topics_both_ways),
        cmocka_unit_test(role_controls_discovery_and_calls),
        cmocka_unit_test(can_explains_the_decision_for_a_remote_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
