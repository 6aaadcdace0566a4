/* `functions` of a service file, and a program for each call. */
#include "formats/spec/keys/function_keys.h"

#include "formats/spec/service_file.h"
#include "formats/spec/service_write.h"
#include "reading.h"

#define PRICES                                                                                     \
    "service: prices\n"                                                                            \
    "run: {function: [price, \"${addr}\"]}\n"                                                      \
    "functions:\n"                                                                                 \
    "  shop.price: {version: 1.2, about: \"a: b\", input: {type: object, properties: {n: "         \
    "{minimum: 1.50, const: \"2\"}}}, pure: true}\n"                                               \
    "  shop.sell:\n"

static void refuse(const char *text, const char *error)
{
    struct reading r;
    struct service_file file;

    reading_begin(&r, text);
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), SPEC_BAD);
    assert_only_error(&r, error);
    reading_end(&r);
}

static void expect_text(struct bytes is, const char *wanted)
{
    if (!bytes_equal_str(is, wanted))
        fail_msg("\"" BYTES_FMT "\" is not \"%s\"", BYTES_ARG(is), wanted);
}

static void per_call_program_gets_a_runner(void **state)
{
    (void)state;
    struct reading r;
    struct service_file file;

    reading_begin(&r, PRICES);
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), 0);
    const struct service_spec *s = &file.specs[0];

    assert_int_equal(s->functions_n, 2);
    expect_text(s->functions[0].version, "1.2.0");
    expect_text(
        s->functions[0].input,
        "{\"type\": \"object\", \"properties\": {\"n\": {\"minimum\": 1.50, \"const\": \"2\"}}}");
    assert_true(s->functions[0].pure);
    expect_text(s->functions[1].version, "1.0.0");
    assert_true(s->bus.enabled);
    assert_int_equal(functions_program_index(s), 4);
    expect_text(s->argv[0], "kith-bus");
    expect_text(s->argv[4], "price");
    expect_text(s->needs[0], "kith-nats");
    expect_text(s->files[0].path, "functions.json");
    reading_end(&r);
}

/* `kith service --file` relies on this round trip. */
static void functions_round_trip(void **state)
{
    (void)state;
    struct reading r, again;
    struct service_file file, read;
    struct buf text = {0}, a = {0}, b = {0};

    reading_begin(&r, PRICES);
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), 0);
    service_write(&text, &file.specs[0]);
    reading_begin(&again, buf_cstr(&text));
    assert_int_equal(service_file_read(&read, again.text, &again.mem, &again.errors), 0);
    service_spec_encode(&a, &file.specs[0]);
    service_spec_encode(&b, &read.specs[0]);
    assert_true(bytes_equal(buf_bytes(&a), buf_bytes(&b)));
    reading_end(&r);
    reading_end(&again);
    buf_deinit(&text);
    buf_deinit(&a);
    buf_deinit(&b);
}

static void errors_are_reported_with_their_position(void **state)
{
    (void)state;
    refuse("service: a\nrun: {exec: [p]}\nfunctions: {price: {}}\n",
           "3:13: functions: price is not a valid function name");
    refuse("service: a\nrun: {exec: [p]}\nfunctions: {s.p: {version: v1}}\n",
           "3:28: functions.version: must be MAJOR.MINOR.PATCH");
    refuse(
        "service: a\nrun: {exec: [p]}\nfunctions: {s.p: {input: {type: strin}}}\n",
        "3:26: functions.input: is not a valid JSON Schema: /type: none of the schemas of anyOf");
    refuse("service: a\nrun: {function: [p]}\n", "2:17: run.function needs functions to serve");
    refuse("service: a\nrun: {function: [p], exec: [q]}\nfunctions: {s.p: {}}\n",
           "2:17: run.function runs a program for each call");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(per_call_program_gets_a_runner),
        cmocka_unit_test(functions_round_trip),
        cmocka_unit_test(errors_are_reported_with_their_position),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
