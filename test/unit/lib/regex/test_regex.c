#include "lib/regex/regex.h"

#include "lib/base/rng.h"
#include "test.h"

#include <regex.h>
#include <string.h>

#define STEPS 100000u

/* An expression that means the same to POSIX, PCRE2 and JavaScript. */
static void draw_expression(struct buf *out, struct rng *rng)
{
    static const char *const atoms[] = {"a", "b", "c", ".", "[ab]", "[^a]", "(a|bc)", "(ab)"};
    static const char *const repeats[] = {"", "", "*", "+", "?", "{2}"};

    buf_str(out, rng_below(rng, 2) ? "^" : "");
    for (uint64_t n = 1 + rng_below(rng, 4); n > 0; n--) {
        buf_str(out, atoms[rng_below(rng, sizeof(atoms) / sizeof(*atoms))]);
        buf_str(out, repeats[rng_below(rng, sizeof(repeats) / sizeof(*repeats))]);
    }
    buf_str(out, rng_below(rng, 2) ? "$" : "");
}

static void finds_what_libc_finds(void **state)
{
    (void)state;
    struct rng rng;

    rng_seed(&rng, 1);
    for (unsigned round = 0; round < 1000; round++) {
        struct buf expression = {0}, why = {0};
        struct arena mem = {0};
        char text[8] = "";
        const char *problem;
        regex_t reference;

        draw_expression(&expression, &rng);
        for (uint64_t i = 0, n = rng_below(&rng, sizeof(text)); i < n; i++)
            text[i] = (char)('a' + rng_below(&rng, 3));
        assert_int_equal(regcomp(&reference, buf_cstr(&expression), REG_EXTENDED | REG_NOSUB), 0);
        struct regex *javascript = regex_javascript_new(buf_bytes(&expression), &why);
        const struct regex *all[] = {
            javascript, regex_compile(buf_bytes(&expression), &mem),
            regex_compile_for_lines(buf_bytes(&expression), &mem, &problem)};

        for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
            assert_int_equal(regex_find(all[i], bytes_str(text), STEPS),
                             regexec(&reference, text, 0, NULL, 0) == 0);
        regfree(&reference);
        regex_javascript_free(javascript);
        buf_deinit(&expression);
        arena_deinit(&mem);
    }
}

static void a_search_and_an_expression_are_bounded(void **state)
{
    (void)state;
    struct bytes costly = bytes_str("^(a+)+$"),
                 text = bytes_str("aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!");
    char letters[REGEX_JAVASCRIPT_MAX + 1];
    struct arena mem = {0};
    struct buf why = {0};
    const char *problem;
    struct regex *javascript = regex_javascript_new(costly, &why);

    assert_int_equal(regex_find(javascript, text, STEPS), -1);
    assert_int_equal(regex_find(regex_compile(costly, &mem), text, STEPS), -1);
    assert_int_equal(regex_find(regex_compile_for_lines(costly, &mem, &problem), text, STEPS), -1);
    memset(letters, 'a', sizeof(letters));
    assert_non_null(regex_compile(bytes_of(letters, REGEX_MAX), &mem));
    assert_null(regex_compile(bytes_of(letters, REGEX_MAX + 1), &mem));
    assert_null(regex_javascript_new(bytes_of(letters, sizeof(letters)), &why));
    assert_true(why.len > 0);
    regex_javascript_free(javascript);
    buf_deinit(&why);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(finds_what_libc_finds),
        cmocka_unit_test(a_search_and_an_expression_are_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
