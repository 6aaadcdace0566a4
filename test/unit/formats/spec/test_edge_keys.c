#include "formats/spec/keys/edge_keys.h"

#include "formats/spec/service_file.h"
#include "formats/spec/service_write.h"
#include "reading.h"

#define LEAST "service: a\nrun: {exec: [x]}\nports: {p: auto}\n"

static void refuse(const char *text, const char *error)
{
    struct service_file file = {0};
    struct reading r;

    reading_begin(&r, text);
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), SPEC_BAD);
    assert_only_error(&r, error);
    reading_end(&r);
}

/* It is written back with these lines, and that can be read. */
static void expect_written(const char *text, const char *lines)
{
    struct service_file file = {0};
    struct buf out = {0};
    struct reading r;

    reading_begin(&r, text);
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), 0);
    service_write(&out, &file.specs[0]);
    if (!strstr(buf_cstr(&out), lines))
        fail_msg("written as:\n%s", buf_cstr(&out));
    assert_int_equal(service_file_read(&file, buf_bytes(&out), &r.mem, &r.errors), 0);
    buf_deinit(&out);
    reading_end(&r);
}

static void test_a_policy_may_be_written_in_a_map_or_in_the_list(void **state)
{
    (void)state;
    expect_written(LEAST "needs: {db: restart, q: stop, c: }\n",
                   "needs: {db: restart, q: stop, c: ignore}\n");
    expect_written(LEAST "needs: [db, q: wait]\n", "needs: {db: ignore, q: wait}\n");
    expect_written(LEAST "needs:\n  - db: stop\n  - q\n", "needs: {db: stop, q: ignore}\n");
    expect_written(LEAST "needs: {db: ignore}\n", "needs: [db]\n");
}

static void test_wrong_edges_are_named(void **state)
{
    (void)state;
    refuse(LEAST "needs: {db: halt}\n",
           "4:13: needs: \"halt\" is not a valid value; write needs: {db: restart}, with");
    refuse(LEAST "needs: {DB: stop}\n", "4:9: needs: \"DB\" is not a valid name");
    refuse(LEAST "needs: [db, {db: stop}]\n", "4:14: needs: db is listed twice");
    refuse(LEAST "needs: [{db: stop, q: stop}]\n", "4:9: needs: must be text, not a map");
    refuse(LEAST "needs: db\n", "4:8: needs: must be a list");
    refuse(LEAST "wants: {db: stop}\n",
           "4:13: wants: the loss of a wanted service is always ignored");
    refuse(LEAST "needs: {a: stop}\n", "4:9: needs: this creates a cycle, a -> a");
    refuse(LEAST "needs: {b: stop}\n---\nservice: b\nrun: {exec: [x]}\nneeds: [a: wait]\n",
           "8:9: needs: this creates a cycle, b -> a -> b");
}

static void test_a_file_of_ten_thousand_services_is_refused_by_its_limit(void **state)
{
    struct buf text = {0};

    (void)state;
    for (unsigned k = 0; k < 10000; k++)
        buf_printf(&text, "---\nservice: s%u\nrun: {exec: [x]}\nneeds: [s%u]\n", k, k + 1);
    refuse(buf_cstr(&text), "0:0: more than 512 services: split the file");
    buf_deinit(&text);
}

static void test_startup_and_liveness_are_written_as_checks_are(void **state)
{
    (void)state;
    expect_written(LEAST "liveness: {exec: [z], fail: 5}\nstartup: {tcp: p, fail: 60}\n",
                   "startup: {tcp: p}\nliveness: {exec: [z], fail: 5}\n");
    refuse(LEAST "startup: {every: 1s}\n", "4:10: startup: has nothing to check");
    refuse(LEAST "liveness: {tcp: q}\n", "4:11: liveness: there is no port q");
    refuse(LEAST "liveness: {tcp: p, every: 1}\n", "4:27: liveness.every:");
    refuse(LEAST "liveness: {tcp: p, pass: 2}\n", "4:26: liveness.pass:");
    refuse(LEAST "liveness: {exec: [\"${nope}\"]}\n", "4:20: unknown variable");
    refuse(LEAST "readiness: {tcp: p}\n", "4:1: readiness: the readiness check is called check");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_policy_may_be_written_in_a_map_or_in_the_list),
        cmocka_unit_test(test_wrong_edges_are_named),
        cmocka_unit_test(test_a_file_of_ten_thousand_services_is_refused_by_its_limit),
        cmocka_unit_test(test_startup_and_liveness_are_written_as_checks_are),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
