/* The expected values follow the specification of TOML 1.0. long_traefik_projects.py compares files with Traefik. */
#include "formats/compose/toml.h"

#include "loading.h"

static void print_node(struct buf *out, const struct tree *node)
{
    const struct tree *item;

    buf_str(out, node->kind == TREE_MAP ? "{" : node->kind == TREE_LIST ? "[" : node->text);
    TREE_EACH (item, node) {
        buf_printf(out, "%s%s%s", item_i ? " " : "", node->kind == TREE_MAP ? item->key : "",
                   node->kind == TREE_MAP ? "=" : "");
        print_node(out, item);
    }
    buf_str(out, node->kind == TREE_MAP ? "}" : node->kind == TREE_LIST ? "]" : "");
}

/* `expected` is the printed tree, or a part of the error. */
static void check_text(struct bytes text, const char *expected)
{
    struct arena mem = {0};
    struct compose_context c = {.mem = &mem};
    struct compose_source source = {"t.toml", text};
    const struct tree *root = toml_parse(&c, &source);
    struct buf printed = {0};

    if (root) {
        print_node(&printed, root);
        assert_string_equal(buf_cstr(&printed), expected);
    } else {
        assert_contains(buf_cstr(&c.errors), expected);
    }
    buf_deinit(&printed);
    compose_context_deinit(&c);
    arena_deinit(&mem);
}

static void documents_become_trees(void **state)
{
    static const char *const cases[][2] = {
        {"# nothing\r\n\r\n", "{}"},
        {"a . 'b.c' . \"\" = 1 # one\na.d=true", "{a={b.c={=1} d=true}}"},
        {"a = [0x1F, 0o17, 0b11, +1_000, -0, 1.5e3, -inf]", "{a=[31 15 3 1000 0 1.5e3 -inf]}"},
        {"a = 1979-05-27 07:32:00Z\nb = 1979-05-27 # a day",
         "{a=1979-05-27 07:32:00Z b=1979-05-27}"},
        {"a = \"\\t\\\"\\\\ \\u00e9\\U0001F600 # '\"\nb = 'C:\\n\"'",
         "{a=\t\"\\ \xc3\xa9\xf0\x9f\x98\x80 # ' b=C:\\n\"}"},
        {"a = \"\"\"\r\none \\  \r\n\r\n  two\r\n\"\"\"\"\"\nb = '''\n\\''''\nc = ''",
         "{a=one two\n\"\" b=\\' c=}"},
        {"a = [\n  [1, 2], # first\n  {b.c = 'd', e = {}},\n]", "{a=[[1 2] {b={c=d} e={}}]}"},
        {"[a.b]\nc = 1\n[ a ]\nd = 2\n[e]", "{a={b={c=1} d=2} e={}}"},
        {"[[a]]\nb = 1\n[a.c]\nd = 2\n[[a]]\n[[a.e]]\nf = 3", "{a=[{b=1 c={d=2}} {e=[{f=3}]}]}"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        check_text(bytes_str(cases[i][0]), cases[i][1]);
}

static void errors_have_a_position_and_a_cause(void **state)
{
    static const char *const cases[][2] = {
        {"a = 1\n'\xc3\xa9' = web",
         "t.toml:2:7: invalid TOML: expected a value; text needs quotes"},
        {"a = 1\na = 2", "set twice"},
        {"a = 1\n[a.b]", "no table"},
        {"a = [1]\n[a.b]", "no table"},
        {"[a]\n[[a]]", "another kind"},
        {"a = \"b\nc\"", "no closing quote"},
        {"a = \"\\d+\"", "single quotes"},
        {"a = \"\\ud800\"", "no Unicode character"},
        {"a = [1 2]", "expected a comma"},
        {"a = [1,", "expected a value"},
        {"a = 1 b = 2", "end of the line"},
        {"a: 1", "expected ="},
        {"[a", "closing bracket"},
        {"= 1", "expected a key"},
    };
    struct buf deep = {0};

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        check_text(bytes_str(cases[i][0]), cases[i][1]);
    check_text(bytes_of("a = 1\n\0b = 2", 12), "NUL");
    for (unsigned i = 0; i < 100000; i++)
        buf_str(&deep, "a=[{");
    check_text(buf_bytes(&deep), "too deeply");
    buf_reset(&deep);
    for (unsigned i = 0; i < 100000; i++)
        buf_str(&deep, "a.");
    check_text(buf_bytes(&deep), "too deeply");
    buf_deinit(&deep);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(documents_become_trees),
        cmocka_unit_test(errors_have_a_position_and_a_cause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
