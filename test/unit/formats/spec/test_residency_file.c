/* Files of residency rules. */
#include "formats/spec/residency_file.h"

#include "test.h"

#include <string.h>

static struct arena mem;

static int read_text(struct put_residency *ret, const char *text, struct spec_errors *errors)
{
    spec_errors_init(errors, "r.yaml", bytes_str(text), &mem);
    return residency_file_read(ret, bytes_str(text), &mem, errors);
}

static void a_document_is_a_rule(void **state)
{
    struct put_residency r;
    struct spec_errors errors;

    (void)state;
    assert_int_equal(
        read_text(
            &r,
            "residency: customers\nmatch: {services: [crm, billing-*]}\nstay: [EU]\n---\n"
            "residency: people\nmatch: {services: [hr], keys: [people/]}\nstay: [EU/DE, EU/AT]\n",
            &errors),
        0);
    assert_int_equal(r.rules_n, 2);
    assert_int_equal(r.rules[0].services_n, 2);
    assert_true(bytes_equal_str(r.rules[0].services[1], "billing-*"));
    assert_true(bytes_equal_str(r.rules[1].name, "people"));
    assert_int_equal(r.rules[1].locations_n, 2);
    assert_true(bytes_equal_str(r.rules[1].keys[0], "people/"));
    assert_int_equal(read_text(&r, "", &errors), 0);
    assert_int_equal(r.rules_n, 0);
}

static void errors_are_reported(void **state)
{
    static const struct {
        const char *text, *says;
    } wrong[] = {
        {"residency: a\nmatch: {services: [x]}\n", "stay"},
        {"residency: a\nstay: [EU]\n", "match"},
        {"residency: A b\nmatch: {services: [x]}\nstay: [EU]\n", "not a valid name"},
        {"residency: a\nmatch: {logs: [x], services: [x]}\nstay: [EU]\n", "logs"},
        {"residency: a\nmatch: {}\nstay: [EU]\n", "match is empty"},
        {"residency: a\nmatch: {services: [x]}\nstay: [EU]\n---\nresidency: a\nmatch: {services: [y]}\nstay: [EU]\n",
         "twice"},
        {"[1]", "map"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct put_residency r;
        struct spec_errors errors;
        struct buf report = {0};

        assert_int_equal(read_text(&r, wrong[i].text, &errors), SPEC_BAD);
        spec_errors_print(&errors, &report);
        if (!strstr(buf_cstr(&report), wrong[i].says))
            fail_msg("%s: %s", wrong[i].says, buf_cstr(&report));
        buf_deinit(&report);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_document_is_a_rule),
        cmocka_unit_test(errors_are_reported),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    arena_deinit(&mem);
    return failed;
}
