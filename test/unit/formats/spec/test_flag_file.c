/* Files of feature flags. */
#include "formats/spec/flag_file.h"

#include "test.h"

#include <string.h>

static struct arena mem;
static struct put_flags read_now;

static int end(void **state)
{
    (void)state;
    arena_deinit(&mem);
    return 0;
}

/* The first error; NULL: none. */
static const char *read_text(const char *text)
{
    struct spec_errors errors;

    spec_errors_init(&errors, "flags.yaml", bytes_str(text), &mem);
    return flag_file_read(&read_now, bytes_str(text), &mem, &errors) ? errors.list[0].message
                                                                     : NULL;
}

static const char *read_flag(const char *keys)
{
    return read_text(arena_printf(&mem, "flags: [{name: x, %s}]", keys));
}

static void test_value_type_is_inferred(void **state)
{
    (void)state;
    static const struct {
        const char *keys, *text;
        enum flag_kind kind;
    } cases[] = {{"value: On", "true", FLAG_KIND_BOOL},
                 {"value: -5", "-5", FLAG_KIND_INT},
                 {"value: 1.50", "1.5", FLAG_KIND_FLOAT},
                 {"value: 2, type: float", "2.0", FLAG_KIND_FLOAT},
                 {"value: 1.10, type: string", "1.10", FLAG_KIND_STRING},
                 {"value: 'true'", "true", FLAG_KIND_STRING},
                 {"value: 007", "007", FLAG_KIND_STRING},
                 {"value: nan", "nan", FLAG_KIND_STRING},
                 {"value: 99999999999999999999", "99999999999999999999", FLAG_KIND_STRING},
                 {"value: {a: [1, b]}", "{\"a\": [1, \"b\"]}", FLAG_KIND_OBJECT}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_null(read_flag(cases[i].keys));
        assert_int_equal(read_now.flags[0].kind, cases[i].kind);
        assert_string_equal(arena_str(&mem, read_now.flags[0].value.text), cases[i].text);
    }
}

static void test_mistakes_are_named(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"type: bool", "value is missing"},
        {"value: 1, rules: [{users: [a], value: 0.5}]", "of type int"},
        {"value: {a: [\"\\u0000\"]}", "NUL character"},
        {"value: 1, rules: [{value: 2}]", "needs a condition"},
        {"value: 1, rules: [{value: 2, users: [], services: [web]}]", "users is empty"},
        {"value: 1, rules: [{value: 2, share: 0%}]", "above 0%"},
        {"value: 1, rules: [{value: 2, from: 2026-02-30}]", "a valid date"},
        {"value: 1, rules: [{value: 2, from: 2026-02-03, until: 2026-02-01}]", "must be later"},
        {"value: 1, rollout: {value: 1}", "is already the flag's value"},
        {"value: 1, rollout: {value: 2, steps: [50%, 5%]}", "grow from step to step"},
        {"value: 1, rollout: {value: 2, steps: []}", "at least one step"},
        {"value: 1, experiment: {values: [1]}", "two to four"},
        {"value: 1, rollout: {value: 2}, experiment: {values: [1, 2]}", "not both"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *error = read_flag(cases[i][0]);

        if (!error || !strstr(error, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], error ? error : "no error");
    }
}

static void test_flags_round_trip(void **state)
{
    (void)state;
    struct buf text = {0}, before = {0}, after = {0};
    struct flag_info infos[3] = {0};

    assert_null(read_text(
        "flags:\n"
        "- {name: a.b_C, about: 'x: y', value: '', experiment: {values: ['no', \"a\\\"\\n\"], share: 0.1%}}\n"
        "- {name: '7', value: 0.1, rollout: {value: 1e300, steps: 5%, for: 1500ms, reports: 0}, rules: [\n"
        "   {value: 3, users: [1, 'a, b'], services: [web], hosts: [h1], share: 12.5%,\n"
        "    from: 2026-12-24T18:00+01:00, until: '2027-01-01 00:00:00.25Z'}]}\n"
        "- {name: c, value: {a: null, b: [true]}}\n"));
    assert_int_equal(read_now.flags[1].rules[0].from_ms, INT64_C(1798131600000));
    put_flags_encode(&before, &read_now);
    for (unsigned i = 0; i < 3; i++)
        infos[i].spec = read_now.flags[i];
    flag_file_write(&text, &(struct flag_list){.flags = infos, .flags_n = 3});
    assert_null(read_text(buf_cstr(&text)));
    put_flags_encode(&after, &read_now);
    assert_true(bytes_equal(buf_bytes(&before), buf_bytes(&after)));
    buf_deinit(&text);
    buf_deinit(&before);
    buf_deinit(&after);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_value_type_is_inferred),
        cmocka_unit_test(test_mistakes_are_named),
        cmocka_unit_test(test_flags_round_trip),
    };

    return cmocka_run_group_tests(tests, NULL, end);
}
