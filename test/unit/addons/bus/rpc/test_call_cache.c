/* The cache of RPC results. */
#include "addons/bus/rpc/call_cache.h"

#include "test.h"

#include <stdio.h>
#include <string.h>

static void expect(struct call_cache *c, const char *version, json_t *arguments, const char *result)
{
    struct bytes is = call_cache_get(c, "s.f", version, arguments);

    assert_int_equal(is.len, strlen(result));
    assert_memory_equal(is.len ? (const char *)is.data : "", result, is.len);
    json_decref(arguments);
}

static void results_are_keyed_by_version_and_arguments(void **state)
{
    (void)state;
    struct call_cache *c = call_cache_new(10000);
    json_t *arguments = json_pack("{s:i, s:i}", "a", 1, "b", 2);

    call_cache_put(c, "s.f", "1.0.0", arguments, bytes_str("3"));
    json_decref(arguments);
    expect(c, "1.0.0", json_pack("{s:i, s:i}", "b", 2, "a", 1), "3");
    expect(c, "1.0.1", json_pack("{s:i, s:i}", "a", 1, "b", 2), "");
    expect(c, "1.0.0", json_pack("{s:i, s:i}", "a", 1, "b", 3), "");
    call_cache_free(c);
}

static void least_recently_used_result_is_evicted(void **state)
{
    (void)state;
    struct call_cache *c = call_cache_new(2000);
    char large[3000];

    memset(large, '1', sizeof(large));
    for (int i = 0; i < 1000; i++) {
        json_t *n = json_integer(i);

        call_cache_put(c, "s.f", "1.0.0", n, bytes_str("true"));
        json_decref(n);
        expect(c, "1.0.0", json_integer(0), "true"); /* it is always the newest but one */
    }
    expect(c, "1.0.0", json_integer(999), "true");
    expect(c, "1.0.0", json_integer(1), "");
    json_t *n = json_integer(0);

    call_cache_put(c, "s.f", "1.0.0", n, bytes_of(large, sizeof(large)));
    json_decref(n);
    expect(c, "1.0.0", json_integer(0), ""); /* too large, and the old one is gone */
    expect(c, "1.0.0", json_integer(999), "true");
    call_cache_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(results_are_keyed_by_version_and_arguments),
        cmocka_unit_test(least_recently_used_result_is_evicted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
