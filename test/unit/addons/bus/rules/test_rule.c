#include "addons/bus/rules/rule.h"

#include "test.h"

#include <stdio.h>

#define T(text) bytes_str(text)

static void refused(struct rule_text text, const char *wanted)
{
    struct arena mem = {0};
    struct rule_error error;
    struct rule rule;
    char got[200] = "nothing is wrong";

    if (rule_compile(&rule, &text, &mem, &error))
        snprintf(got, sizeof(got), "%s:%zu: %s", error.key, error.at, error.why);
    assert_string_equal(got, wanted);
    arena_deinit(&mem);
}

static void test_invalid_rules_are_rejected(void **state)
{
    (void)state;
    struct rule_pair n = {T("n"), T("count()")};

    refused((struct rule_text){.where = T("total >")}, "where:7: a value is missing");
    refused((struct rule_text){.where = T("count() > 3")},
            "where:0: aggregates such as count and sum are allowed only in what a window sets");
    refused((struct rule_text){.size_ms = 10},
            "set:0: is missing: a window needs aggregates, as in set: {orders: count()}");
    refused((struct rule_text){.size_ms = 10, .sets = {{T("p"), T("price")}}, .sets_n = 1},
            "set.p:0: there is no price here: in a window, choose a message, as in last(price)");
    refused((struct rule_text){.size_ms = 10, .every_ms = 20, .sets = {n}, .sets_n = 1},
            "window:0: has `every` longer than its size: messages between windows would be lost");
    refused((struct rule_text){.size_ms = 86400000, .every_ms = 1, .sets = {n}, .sets_n = 1},
            "window:0: has `every` so short that each message is in more than 1000 windows");
    refused((struct rule_text){.top = T("price")}, "top:0: needs a window, as in window: 10s");
    refused((struct rule_text){.first = T("a == 1"), .within_ms = 5},
            "pattern:0: needs either `then` or `without`");
    refused((struct rule_text){.first = T("a == 1"), .without = T("b")},
            "pattern:0: needs a time limit, as in within: 15m");
    refused((struct rule_text){.to = T("shop.{country.x")}, "to:6: this { is not closed");
    refused((struct rule_text){.to = T("shop.{a b}")},
            "to:8: a value must be followed by an operator, `and`, `or`, or the end");
    refused((struct rule_text){.routes = {{T("big"), T("total > x y")}}, .routes_n = 1},
            "route.big:10: a value must be followed by an operator, `and`, `or`, or the end");
    refused((struct rule_text){.to = T("shop.{country}"), .where = T("a == 1")},
            "nothing is wrong");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_invalid_rules_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
