/* Files of rules about messages. */
#include "addons/bus/rule_file/rule_file.h"

#include "test.h"

#include <string.h>

static struct arena mem;

static int read_text(const struct rule_spec **ret, size_t *n, const char *text, struct buf *says)
{
    struct spec_errors errors;

    buf_reset(says);
    spec_errors_init(&errors, "r.yaml", bytes_str(text), &mem);
    int r = rule_file_read(ret, n, bytes_str(text), &mem, &errors);

    spec_errors_print(&errors, says);
    return r;
}

static void a_document_is_a_rule(void **state)
{
    const struct rule_spec *rules;
    struct buf says = {0};
    size_t n;

    (void)state;
    int r =
        read_text(&rules, &n,
                  "rule: unpaid\n"
                  "from: shop.order.>\n"
                  "key: order.id\n"
                  "pattern: {first: kind == \"placed\", without: kind == \"paid\", within: 15m}\n"
                  "late: {allow: 30s, to: shop.late}\n"
                  "idle: 10s\n"
                  "to: shop.unpaid\n"
                  "---\n"
                  "rule: busy\n"
                  "from: [shop.order.*, till.order]\n"
                  "where: country in [\"de\", 'at']\n"
                  "key: country\n"
                  "window: {size: 1m, every: 10s}\n"
                  "make: {country: key, wanted: 1 + floor(count() / 100)}\n"
                  "do: [scale, shop, \"{wanted}\"]\n"
                  "to: shop.{country}.busy\n"
                  "route: {shop.calm: wanted == 1}\n",
                  &says);

    assert_string_equal(buf_cstr(&says), "");
    assert_int_equal(r, 0);
    assert_int_equal(n, 2);
    assert_true(bytes_equal_str(rules[0].name, "unpaid"));
    assert_int_equal(rules[0].text.within_ms, 900000);
    assert_int_equal(rules[0].text.late_ms, 30000);
    assert_int_equal(rules[1].from_n, 2);
    assert_int_equal(rules[1].text.every_ms, 10000);
    assert_true(rules[1].text.make);
    assert_int_equal(rules[1].text.sets_n, 2);
    assert_int_equal(rules[1].text.words_n, 3);
    assert_true(bytes_starts(rules[0].source, bytes_str("rule: unpaid\n")));
    assert_int_equal(rules[0].source.data[rules[0].source.len - 2], 'd'); /* shop.unpaid */
    assert_true(bytes_starts(rules[1].source, bytes_str("rule: busy\n")));
    buf_deinit(&says);
    arena_deinit(&mem);
}

static void errors_are_reported_with_their_position(void **state)
{
    static const struct {
        const char *text, *says;
    } wrong[] = {
        {"", "the file has no rule"},
        {"rule: a\nto: b\n", "from is missing; write from: shop.order.>"},
        {"rule: a\nfrom: b\n", "r.yaml:1:1: to is missing"},
        {"rule: a\nfrom: b\nto: c\nwhere: total = 3\n",
         "r.yaml:4:14: where: write == to test for equality"},
        {"rule: a\nfrom: b\nto: c\nset: {x: \"total > \"}\n",
         "r.yaml:4:19: set.x: a value is missing"},
        {"rule: a\nfrom: b\nto: c\nset: {x: 1}\nmake: {x: 1}\n", "set and make exclude each other"},
        {"rule: a\nfrom: b\nroute: {x.y: total >}\n", "r.yaml:3:21: route.x.y: a value is missing"},
        {"rule: a\nfrom: b\nto: c.*\n", "to: is not a valid subject"},
        {"rule: a\nfrom: $JS.x\nto: c\n", "from: is not a valid subject"},
        {"rule: a\nfrom: b\nto: c\nwindow: 90\n", "window: "},
        {"rule: a\nfrom: b\nto: c\npattern: {first: x}\n", "pattern: needs either `then`"},
        {"rule: a\nfrom: b\nkey: k\nbucket: x\n", "bucket: requires state and key"},
        {"rule: a\nfrom: b\nkey: k\nstate: {n: state.n +}\nbucket: x\n",
         "r.yaml:4:21: state.n: a value is missing"},
        {"rule: a\nfrom: b\nto: c\nset: {n: round(x, 2)}\n",
         "an expression with a comma needs \"quotes\""},
        {"rule: a\nfrom: [x, 'shop.*.new']\nto: shop.{country}.new\n",
         "would loop back to it through from: shop.*.new"},
        {"rule: a\nfrom: shop.>\nto: x\nlate: {to: shop.late}\n",
         "shop.late would loop back to it"},
        {"rule: a\nfrom: b\ndo: [rm, shop]\n", "do: must start with scale"},
        {"rule: a\nfrom: b\nto: c\n---\nrule: a\nfrom: b\nto: c\n", "rule: a is defined twice"},
        {"rule: a\nfrom: b\nto: c\nwhere:\n  - x\n", "where"},
    };
    const struct rule_spec *rules;
    struct buf says = {0};
    size_t n;

    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
        assert_int_equal(read_text(&rules, &n, wrong[i].text, &says), SPEC_BAD);
        if (!strstr(buf_cstr(&says), wrong[i].says))
            fail_msg("%s\nsays %s\nnot %s", wrong[i].text, buf_cstr(&says), wrong[i].says);
    }
    buf_deinit(&says);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_document_is_a_rule),
        cmocka_unit_test(errors_are_reported_with_their_position),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
