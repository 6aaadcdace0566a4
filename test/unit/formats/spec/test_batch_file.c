/* Batch files. */
#include "formats/spec/batch_file.h"

#include "test.h"

#include <string.h>

#define ID "01ARZ3NDEKTSV4RRFFQ69G5FAV"

static struct arena mem;

static int read_text(struct batch_file *ret, const char *text, struct spec_errors *errors)
{
    spec_errors_init(errors, "b.yaml", bytes_str(text), &mem);
    return batch_file_read(ret, bytes_str(text), &mem, errors);
}

static void commands_are_ordered_after_their_dependencies(void **state)
{
    (void)state;
    struct spec_errors errors;
    struct batch_file f;

    assert_int_equal(
        read_text(&f,
                  "batch: release 7\non_failure: continue\ndeadline: 10m\ncause: " ID "\n"
                  "commands:\n"
                  "  - {scale: api, count: 0, after: [db, " ID "], expect: " ID "}\n"
                  "  - {name: db, apply: db.yaml, expect: none, deadline: 5s}\n"
                  "  - apply: [{service: a, run: {exec: [x]}}, {service: b, run: {exec: [y]}}]\n"
                  "  - {apply: {service: c, run: {exec: [z]}}, name: c}\n"
                  "  - {rename: old, to: new}\n",
                  &errors),
        0);
    const struct batch_step *s = f.batch.steps;

    assert_true(f.batch.steps_n == 5 && f.batch.on_failure == ON_FAILURE_CONTINUE &&
                f.batch.deadline_ms == 600000);
    assert_true(bytes_equal_str(f.paths[0], "db.yaml") && s[0].check_version &&
                ulid_is_zero(&s[0].version));
    assert_int_equal(s[0].deadline_ms, 5000);
    assert_true(s[1].change->kind == COMMAND_KIND_SCALE && s[1].after_n == 1 &&
                s[1].depends_n == 1);
    assert_true(ulid_equal(&s[1].version, &f.batch.cause) &&
                ulid_equal(s[1].depends, &f.batch.cause));
    assert_true(s[2].specs_n == 2 && s[3].specs_n == 1 && !s[3].change);
    assert_true(bytes_equal_str(s[4].change->name, "new"));
    arena_deinit(&mem);
}

static void errors_are_reported(void **state)
{
    (void)state;
    static const struct {
        const char *text, *says;
    } wrong[] = {
        {"", "begin with commands:"},
        {"service: web\n", "this is a service file"},
        {"commands: []\n", "1 to 256 commands"},
        {"commands:\n", "commands"},
        {"commands: [stop web]\n", "a map of keys"},
        {"commands: [{scael: web, count: 1}]\n", "scale"},
        {"commands: [{stop: a, start: b}]\n", "exactly one of"},
        {"commands: [{scale: web}]\n", "scale also needs `count:`"},
        {"commands: [{stop: web, purge: true}]\n", "purge cannot be used with stop"},
        {"commands: [{stop: web, expect: 7}]\n", "or none"},
        {"commands: [{undo: last}]\n", "26 characters"},
        {"commands: [{apply: []}]\n", "the path of a service file"},
        {"commands: [{apply: {service: a}}]\n", "run"},
        {"commands: [{stop: a, deadline: 8d}]\n", "deadline"},
        {"on_failure: ignore\ncommands: [{stop: a}]\n", "on_failure"},
        {"commands: [{stop: a, name: x}, {stop: b, name: x}]\n", "x is used twice"},
        {"commands: [{stop: a, name: first}, {stop: b, after: [frist]}]\n", "did you mean first?"},
        {"commands: [{stop: a, name: me, after: [me]}]\n", "me after me"},
        {"commands: [{stop: c, after: [y]}, {stop: a, name: x, after: [y]}, {stop: b, name: y, after: [x]}]\n",
         "wait for each other: y after x after y"},
    };

    for (size_t k = 0; k < sizeof(wrong) / sizeof(wrong[0]); k++) {
        struct spec_errors errors;
        struct batch_file f;

        assert_int_equal(read_text(&f, wrong[k].text, &errors), SPEC_BAD);
        if (!strstr(errors.list[0].message, wrong[k].says))
            fail_msg("%s: %s", wrong[k].text, errors.list[0].message);
    }
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_are_ordered_after_their_dependencies),
        cmocka_unit_test(errors_are_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
