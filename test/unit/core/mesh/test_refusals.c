/* Parsing of refused connections from HAProxy's log lines. */
#include "core/mesh/refusals.h"

#include "lib/base/rng.h"
#include "test.h"

#include <string.h>

static void expect(const char *line, const char *wanted)
{
    struct buf out = {0};

    assert_int_equal(refusal_print(&out, bytes_str(line)), wanted != NULL);
    assert_string_equal(buf_cstr(&out), wanted ? wanted : "");
    buf_deinit(&out);
}

static void known_and_unknown_callers_are_identified(void **state)
{
    (void)state;
    expect("! 10.0.0.7 PR 01h spy.01i.api.01j.mesh.kith -",
           "10.0.0.7 (node 01h) is refused: spy may not call api");
    expect("! 10.0.0.7 PR 01h _.01i.api.01j.mesh.kith",
           "10.0.0.7 (node 01h) is refused: an unknown caller may not call api");
    expect("! 10.0.0.7 -- - - error:0A0000C7:SSL routines::peer did not return a certificate",
           "10.0.0.7 is refused: peer did not return a certificate");
    expect("! 10.0.0.7 -- - a.b error:0A0000EA:SSL routines::callback failed",
           "10.0.0.7 is refused: no instance on this host has the requested name");
    expect("! 10.0.0.7 CD 01h web.01i.api.01j.mesh.kith", NULL); /* the client disconnected */
    expect("! 10.0.0.7 -- - - -", NULL);
    expect("api api 01h 200 -- 0 5 us 0", NULL);
    expect("", NULL);
}

/* Untrusted input must come out as one line of valid text. */
static void arbitrary_lines_are_handled_safely(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 18);
    for (int i = 0; i < 20000; i++) {
        uint8_t line[80] = "! ";
        size_t len = 2 + rng_below(&rng, sizeof(line) - 2);
        struct buf out = {0};

        rng_bytes(&rng, line + 2, len - 2);
        for (size_t at = 2; at < len; at++) {
            if (line[at] % 7 == 0)
                line[at] = (uint8_t) " .:"[line[at] % 3];
        }
        bool said = refusal_print(&out, bytes_of(line, len));

        assert_int_equal(said, out.len > 0);
        for (size_t at = 0; at < out.len; at++)
            assert_in_range(out.data[at], ' ', '~');
        buf_deinit(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(known_and_unknown_callers_are_identified),
        cmocka_unit_test(arbitrary_lines_are_handled_safely),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
