#include "core/auth/authority.h"

#include "core/auth/access_text.h"
#include "lib/base/rng.h"

#include <string.h>

#include "test.h"

/* Every kind, every verb: one table, so that a change of the rules is seen here. */
static void permission_matrix_is_as_expected(void **state)
{
    (void)state;
    static const struct {
        enum authority_verb verb;
        bool nobody, node, operator_, client, local;
    } table[] = {
        {AUTHORITY_NOTHING, false, false, false, false, false},
        {AUTHORITY_HELLO, true, true, true, true, true},
        {AUTHORITY_GOSSIP, false, true, false, false, false},
        {AUTHORITY_FORWARD, false, true, false, false, false},
        {AUTHORITY_ANSWER, false, true, false, false, false},
        {AUTHORITY_READ, false, false, true, true, true},
        {AUTHORITY_LOGS, false, false, true, false, true},
        {AUTHORITY_APPLY, false, false, true, false, true},
        {AUTHORITY_CHANGE, false, false, true, false, true},
        {AUTHORITY_REGISTER, false, false, true, false, true},
        {AUTHORITY_BACKUP, false, false, false, false, true},
        {AUTHORITY_HALT, false, false, true, false, true},
        {AUTHORITY_MEMBER, false, false, true, false, true},
        {AUTHORITY_FORGET, false, false, true, false, true},
        {AUTHORITY_PUBLISH, false, false, true, true, true},
        {AUTHORITY_SUBSCRIBE, false, false, true, true, true},
    };

    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        assert_true(authority_may_send(PRINCIPAL_KIND_UNAUTHENTICATED, table[i].verb) ==
                    table[i].nobody);
        assert_true(authority_may_send(PRINCIPAL_KIND_NODE, table[i].verb) == table[i].node);
        assert_true(authority_may_send(PRINCIPAL_KIND_OPERATOR, table[i].verb) ==
                    table[i].operator_);
        assert_true(authority_may_send(PRINCIPAL_KIND_CLIENT, table[i].verb) == table[i].client);
        assert_true(authority_may_send(PRINCIPAL_KIND_LOCAL, table[i].verb) == table[i].local);
        assert_false(authority_may_send((enum principal_kind)99, table[i].verb));
    }
}

static void every_frame_kind_maps_to_a_verb(void **state)
{
    (void)state;
    assert_int_equal(authority_verb_of(WIRE_HELLO), AUTHORITY_HELLO);
    assert_int_equal(authority_verb_of(WIRE_HELLO_OK), AUTHORITY_ANSWER);
    assert_int_equal(authority_verb_of(WIRE_PROBE), AUTHORITY_GOSSIP);
    assert_int_equal(authority_verb_of(WIRE_ROWS), AUTHORITY_GOSSIP);
    assert_int_equal(authority_verb_of(WIRE_FORWARD), AUTHORITY_FORWARD);
    assert_int_equal(authority_verb_of(WIRE_FORWARDED), AUTHORITY_ANSWER);
    assert_int_equal(authority_verb_of(WIRE_GET_MEMBERS), AUTHORITY_READ);
    assert_int_equal(authority_verb_of(WIRE_MEMBER_LIST), AUTHORITY_ANSWER);
    assert_int_equal(authority_verb_of(WIRE_GET_LOGS), AUTHORITY_LOGS);
    assert_int_equal(authority_verb_of(WIRE_APPLY), AUTHORITY_APPLY);
    assert_int_equal(authority_verb_of(WIRE_CHANGE), AUTHORITY_CHANGE);
    assert_int_equal(authority_verb_of(WIRE_CHECK_NOW), AUTHORITY_CHANGE);
    assert_int_equal(authority_verb_of(WIRE_CHECK_RESULTS), AUTHORITY_ANSWER);
    assert_int_equal(authority_verb_of(WIRE_LEAVE), AUTHORITY_MEMBER);
    assert_int_equal(authority_verb_of(WIRE_FORGET), AUTHORITY_FORGET);
    assert_int_equal(authority_verb_of(WIRE_PUBLISH), AUTHORITY_PUBLISH);
    assert_int_equal(authority_verb_of(WIRE_SUBSCRIBE), AUTHORITY_SUBSCRIBE);
    assert_int_equal(authority_verb_of(WIRE_DELIVERY_ACK), AUTHORITY_SUBSCRIBE);
    assert_int_equal(authority_verb_of(WIRE_TOPIC_BATCH), AUTHORITY_GOSSIP);
    assert_int_equal(authority_verb_of(9999), AUTHORITY_NOTHING);
    for (uint32_t i = 0; i < wire_kinds_n; i++)
        assert_int_not_equal(authority_verb_of(wire_kinds[i].kind), AUTHORITY_NOTHING);
}

/* ---- rules ---- */

static struct arena mem;
static struct authority_subject who;

static struct access_object object(const char *text)
{
    struct access_object ret;

    assert_null(access_read_object(&ret, arena_bytes(&mem, bytes_str(text))));
    return ret;
}

/* One more role, of rules such as "write key:a/x deny key:a/y". */
static void give(const char *name, bool policy, const char *text)
{
    struct role_row *row = arena_alloc(&mem, sizeof(*row));
    struct access_rule *rules = arena_array(&mem, 16, sizeof(*rules));
    char *rest = arena_str(&mem, bytes_str(text));

    *row = (struct role_row){.rules = rules, .policy = policy};
    for (char *right; (right = strsep(&rest, " ")) != NULL && *right;) {
        struct access_rule *rule = &rules[row->rules_n++];

        assert_true(!strcmp(right, "deny") ||
                    access_read_permission(&rule->permission, bytes_str(right)));
        rule->object = object(strsep(&rest, " "));
    }
    who.roles[who.roles_n++] = (struct authority_role){.name = bytes_str(name), .row = row};
}

/* The highest right on it. */
static const char *most(const char *text)
{
    enum access_permission right = ACCESS_PERMISSION_GRANT;

    while (right > ACCESS_PERMISSION_DENY && !authority_allows(&who, right, object(text), NULL))
        right--;
    return right ? access_permission_name(right) : "none";
}

static int forget(void **state)
{
    (void)state;
    arena_deinit(&mem);
    who.roles_n = 0;
    return 0;
}

static void within_a_role_the_longest_rule_wins(void **state)
{
    (void)state;
    give("shop", false, "see * write key:shop/* deny key:shop/pay/* read key:shop/pay/rate");
    assert_string_equal(most("service:web"), "see");
    assert_string_equal(most("key:shop"), "see");
    assert_string_equal(most("key:shop/"), "write");
    assert_string_equal(most("key:shop/cart"), "write");
    assert_string_equal(most("key:shop/pay/card"), "none");
    assert_string_equal(most("key:shop/pay/rate"), "read");
    assert_string_equal(most("key:shop/pay/rates"), "none");
    assert_string_equal(most("service:shop/cart"), "see");
}

static void prefix_grants_no_queue_or_function_of_another_stack(void **state)
{
    (void)state;
    give("a", false, "write topic:a-* write stream:a-* write topic:shop:* write topic:news.*");
    assert_string_equal(most("topic:a-b:price"), "none");
    assert_string_equal(most("stream:a-b:mail"), "none");
    assert_string_equal(most("topic:a-b"), "write");
    assert_string_equal(most("topic:a-b.user:1"), "write");
    assert_string_equal(most("topic:shop:price"), "write");
    assert_string_equal(most("topic:news.user:1"), "write");
}

static void roles_add_up_and_deny_wins(void **state)
{
    struct authority_verdict why;
    struct buf text = {0};

    (void)state;
    assert_string_equal(most("cluster"), "none");
    give("wide", false, "write key:*");
    give("narrow", false, "read key:a/* run service:web deny key:secret/*");
    give("door", false, "write key:secret/mine");
    assert_string_equal(most("key:a/b"), "write");
    assert_string_equal(most("service:web"), "run");
    assert_string_equal(most("key:secret/mine"), "none");
    assert_false(authority_allows(&who, ACCESS_PERMISSION_SEE, object("key:secret/mine"), &why));
    who.name = bytes_str("ada");
    access_explain(&text, &who,
                   &(struct access_rule){ACCESS_PERMISSION_SEE, object("key:secret/mine")}, &why);
    assert_string_equal(
        buf_cstr(&text),
        "ada lacks see on key:secret/mine: the role narrow says deny on key:secret/*");
    buf_deinit(&text);
}

static void policies_are_one_role(void **state)
{
    (void)state;
    give("wide", true, "write key:* deny key:secret/* read key:same");
    give("narrow", true, "read key:a/* write key:secret/mine write key:same");
    assert_string_equal(most("key:a/b"), "read");
    assert_string_equal(most("key:secret/mine"), "write");
    assert_string_equal(most("key:same"), "write");
}

static void admin_means_that_nothing_is_denied(void **state)
{
    (void)state;
    give("all", false, "grant *");
    assert_true(authority_is_admin(&who));
    give("less", false, "see service:*");
    assert_true(authority_is_admin(&who));
    give("but", false, "deny key:x");
    assert_false(authority_is_admin(&who));
    assert_string_equal(most("service:*"), "grant");
}

static bool hears(const char *pattern)
{
    return authority_may_subscribe(&who, (struct bytes[]){bytes_str(pattern)}, 1);
}

static void subscription_needs_permission_for_all_matching_topics(void **state)
{
    (void)state;
    give("shop", false,
         "read topic:orders.* deny topic:orders.cards.* read topic:log.* deny topic:log");
    assert_true(hears("orders.new") && hears("orders/new") && hears("orders") &&
                hears("orders.eu.#"));
    assert_false(hears("orders.#") || hears("orders.*.new") || hears("#") || hears("ordersx"));
    assert_false(hears("orders/cards/new") || hears("orders.cards"));
    assert_true(hears("log.*"));
    assert_false(hears("log.#"));
}

/* Names of a and b; `c` stands in no rule. */
static void draw_name(struct buf *out, struct rng *rng)
{
    buf_str(out, "key:");
    for (uint64_t n = rng_below(rng, 4); n > 0; n--)
        buf_byte(out, (uint8_t)('a' + rng_below(rng, 2)));
}

static bool each_below(enum access_permission right, char *name, size_t len)
{
    bool all =
        authority_allows(&who, right, authority_object(OBJECT_KIND_KEY, bytes_of(name, len)), NULL);

    for (char c = 'a'; c <= 'c' && all && len < 4; c++) {
        name[len] = c;
        all = each_below(right, name, len + 1);
    }
    return all;
}

static void a_prefix_is_allowed_when_each_name_below_it_is(void **state)
{
    static const char *const rights[] = {"deny", "read", "write", "write", "write"};
    unsigned allowed = 0;

    for (uint64_t seed = 1; seed <= 2000; seed++) {
        struct buf text = {0};
        struct rng rng;
        char name[8];

        rng_seed(&rng, seed);
        for (uint64_t roles = 1 + rng_below(&rng, 3); roles > 0; roles--) {
            buf_reset(&text);
            for (uint64_t rules = 1 + rng_below(&rng, 4); rules > 0; rules--) {
                buf_printf(&text, "%s ", rights[rng_below(&rng, 5)]);
                draw_name(&text, &rng);
                buf_str(&text, text.data[text.len - 1] == ':' || rng_below(&rng, 3) ? "* " : " ");
            }
            give("drawn", rng_below(&rng, 2), buf_cstr(&text));
        }
        buf_reset(&text);
        draw_name(&text, &rng);
        memcpy(name, text.data + 4, text.len - 4);
        bool each = each_below(ACCESS_PERMISSION_WRITE, name, text.len - 4);

        buf_byte(&text, '*');
        if (authority_allows(&who, ACCESS_PERMISSION_WRITE, object(buf_cstr(&text)), NULL) != each)
            fail_msg("seed %llu", (unsigned long long)seed);
        allowed += each;
        buf_deinit(&text);
        forget(state);
    }
    assert_in_range(allowed, 200, 1800);
}

static void invalid_object_is_rejected_with_a_reason(void **state)
{
    static const char *const bad[] = {"",        "key",       "key:",      "keys:a", "any:a",
                                      "key:a*b", "cluster:x", "topic:a.#", ":a",     "**"};
    struct access_object none;

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_non_null(access_read_object(&none, bytes_str(bad[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(permission_matrix_is_as_expected),
        cmocka_unit_test_teardown(within_a_role_the_longest_rule_wins, forget),
        cmocka_unit_test_teardown(prefix_grants_no_queue_or_function_of_another_stack, forget),
        cmocka_unit_test_teardown(roles_add_up_and_deny_wins, forget),
        cmocka_unit_test_teardown(policies_are_one_role, forget),
        cmocka_unit_test_teardown(admin_means_that_nothing_is_denied, forget),
        cmocka_unit_test_teardown(subscription_needs_permission_for_all_matching_topics, forget),
        cmocka_unit_test_teardown(a_prefix_is_allowed_when_each_name_below_it_is, forget),
        cmocka_unit_test_teardown(invalid_object_is_rejected_with_a_reason, forget),
        cmocka_unit_test(every_frame_kind_maps_to_a_verb),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
