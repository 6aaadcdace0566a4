/* The execution order and the combined result of a graph of calls. */
#include "addons/bus/rpc/call_graph.h"

#include "test.h"

#include <string.h>

static json_t *parse(const char *text)
{
    struct buf own = {0};

    for (; *text; text++)
        buf_byte(&own, *text == '\'' ? '"' : (uint8_t)*text);
    json_t *ret = json_loads(buf_cstr(&own), JSON_DECODE_ANY, NULL);

    assert_non_null(ret);
    buf_deinit(&own);
    return ret;
}

static struct call_graph *graph_of(const char *text)
{
    json_t *request = parse(text);
    struct buf why = {0};
    struct call_graph *g = call_graph_new(request, &why);

    assert_string_equal(buf_cstr(&why), "");
    json_decref(request);
    buf_deinit(&why);
    return g;
}

static void expect_refused(const char *text, const char *says)
{
    json_t *request = parse(text);
    struct buf why = {0};

    assert_null(call_graph_new(request, &why));
    assert_string_equal(buf_cstr(&why), says);
    json_decref(request);
    buf_deinit(&why);
}

/* The next call is this function with these arguments. */
static size_t expect_next(struct call_graph *g, const char *function, const char *arguments)
{
    struct call_step step;
    json_t *wanted = parse(arguments);

    assert_true(call_graph_next(g, &step));
    assert_string_equal(step.function, function);
    assert_true(json_equal((json_t *)(uintptr_t)step.arguments, wanted));
    json_decref(wanted);
    return step.index;
}

static void expect_none(struct call_graph *g)
{
    struct call_step step;

    assert_false(call_graph_next(g, &step));
}

static void expect_answer(struct call_graph *g, const char *text)
{
    json_t *answer = call_graph_response(g), *wanted = parse(text);
    char *is = json_dumps(answer, 0);

    assert_true(call_graph_is_finished(g));
    if (!json_equal(answer, wanted))
        fail_msg("%s", is);
    free(is);
    json_decref(answer);
    json_decref(wanted);
    call_graph_free(g);
}

/* A reference anywhere in the arguments is a dependency. */
static void a_call_is_made_once_its_inputs_are_there(void **state)
{
    (void)state;
    struct call_graph *g = graph_of(
        "{'calls': [{'id': 'all', 'call': 's.sum', 'with': {'of': [{'$result': 'tea'}, {'x': {'$result': 'cup', 'at': '/net/1'}}]}},"
        "{'id': 'tea', 'call': 's.price', 'with': 1}, {'id': 'cup', 'call': 's.price', 'with': 2}]}");
    size_t tea = expect_next(g, "s.price", "1"), cup = expect_next(g, "s.price", "2");

    expect_none(g);
    call_graph_on_result(g, cup, parse("{'net': [3, 4]}"));
    expect_none(g);
    call_graph_on_result(g, tea, parse("5"));
    size_t all = expect_next(g, "s.sum", "{'of': [5, {'x': 4}]}");

    assert_false(call_graph_is_finished(g));
    call_graph_on_result(g, all, parse("9"));
    expect_answer(g, "{'results': {'all': 9}}");
}

static void unconsumed_results_are_returned(void **state)
{
    (void)state;
    struct call_graph *g =
        graph_of("{'calls': [{'id': 'a', 'call': 's.f'}, {'id': 'b', 'call': 's.f'}]}");

    call_graph_on_result(g, expect_next(g, "s.f", "{}"), parse("null"));
    call_graph_on_result(g, expect_next(g, "s.f", "{}"), parse("[]"));
    expect_answer(g, "{'results': {'a': null, 'b': []}}");
}

static void literals_are_not_treated_as_references(void **state)
{
    (void)state;
    struct call_graph *g =
        graph_of("{'calls': [{'id': 'tea', 'call': 's.f', 'with': {'sku': 'tea', 'cup': 'cup'}},"
                 "{'id': 'cup', 'call': 's.f', 'with': {'$literal': {'$result': 'tea'}}}]}");

    call_graph_on_result(g, expect_next(g, "s.f", "{'sku': 'tea', 'cup': 'cup'}"), parse("1"));
    call_graph_on_result(g, expect_next(g, "s.f", "{'$result': 'tea'}"), parse("2"));
    expect_answer(g, "{'results': {'tea': 1, 'cup': 2}}");
}

/* Dependent calls are skipped immediately, and all others continue. The inputs of the skipped calls are returned. */
static void failure_skips_dependent_calls(void **state)
{
    (void)state;
    struct call_graph *g = graph_of(
        "{'calls': [{'id': 'a', 'call': 's.a'}, {'id': 'b', 'call': 's.b'},"
        "{'id': 'c', 'call': 's.c', 'with': [{'$result': 'a'}, {'$result': 'b'}]},"
        "{'id': 'd', 'call': 's.d', 'with': {'$result': 'c'}}, {'id': 'e', 'call': 's.e', 'with': {'$result': 'b'}}]}");
    size_t a = expect_next(g, "s.a", "{}"), b = expect_next(g, "s.b", "{}");

    call_graph_on_failure(g, a, "no power");
    expect_none(g);
    call_graph_on_result(g, b, parse("1"));
    size_t e = expect_next(g, "s.e", "1");

    expect_none(g);
    call_graph_on_failure(g, e, "late");
    expect_answer(g, "{'results': {}, 'failed': {'a': 'no power', 'e': 'late'},"
                     "'skipped': {'c': 'a failed', 'd': 'c was skipped'}}");
}

static void reference_to_a_missing_field_fails_the_call(void **state)
{
    (void)state;
    struct call_graph *g =
        graph_of("{'calls': [{'id': 'a', 'call': 's.a'},"
                 "{'id': 'b', 'call': 's.b', 'with': {'$result': 'a', 'at': '/x'}}]}");

    call_graph_on_result(g, expect_next(g, "s.a", "{}"), parse("{'y': 1}"));
    expect_none(g);
    expect_answer(g, "{'results': {'a': {'y': 1}}, 'failed': {'b': 'the result of a has no /x'}}");
}

static void graph_that_cannot_complete_is_rejected(void **state)
{
    (void)state;
    expect_refused(
        "{'calls': [{'id': 'x', 'call': 's.f', 'with': {'$result': 'a'}}, {'id': 'a', 'call': 's.f', 'with': {'$result': 'b'}},"
        "{'id': 'b', 'call': 's.f', 'with': [{'$result': 'c'}]}, {'id': 'c', 'call': 's.f', 'with': {'y': {'$result': 'a'}}}]}",
        "these wait for each other: a -> b -> c -> a");
    expect_refused("{'calls': [{'id': 'a', 'call': 's.f', 'with': {'$result': 'a'}}]}",
                   "these wait for each other: a -> a");
    expect_refused("{'calls': [{'id': 'a', 'call': 's.f'}, {'id': 'a', 'call': 's.g'}]}",
                   "a: two calls have this id");
    expect_refused("{'calls': [{'id': 'a', 'call': 's.f', 'with': {'$result': 'b'}}]}",
                   "a: {\"$result\":\"b\"}: there is no call with that id");
    expect_refused("{'calls': [{'id': 'a', 'call': 's.f', 'args': 1}]}",
                   "a: unknown key \"args\": use id, call and with");
    expect_refused(
        "[]",
        "it must have 1 to 10000 calls: {\"calls\": [{\"id\": \"tea\", \"call\": \"shop.price\"}]}");
}

/* A chain of maximum length whose first call fails. */
static void a_long_chain_ends(void **state)
{
    (void)state;
    struct buf text = {0};

    buf_str(&text, "{'calls': [{'id': 'c0', 'call': 's.f'}");
    for (unsigned i = 1; i < CALL_GRAPH_MAX; i++)
        buf_printf(&text, ", {'id': 'c%u', 'call': 's.f', 'with': {'$result': 'c%u'}}", i, i - 1);
    buf_str(&text, "]}");
    struct call_graph *g = graph_of(buf_cstr(&text));

    call_graph_on_failure(g, expect_next(g, "s.f", "{}"), "no");
    assert_true(call_graph_is_finished(g));
    call_graph_free(g);
    buf_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_call_is_made_once_its_inputs_are_there),
        cmocka_unit_test(unconsumed_results_are_returned),
        cmocka_unit_test(literals_are_not_treated_as_references),
        cmocka_unit_test(failure_skips_dependent_calls),
        cmocka_unit_test(reference_to_a_missing_field_fails_the_call),
        cmocka_unit_test(graph_that_cannot_complete_is_rejected),
        cmocka_unit_test(a_long_chain_ends),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
