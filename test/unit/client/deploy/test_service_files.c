#include "../connection/staged.h"
#include "client/deploy/service_files.h"
#include "test.h"

static void a_directory_is_read_in_order_of_name(void **state)
{
    struct staged *s = *state;
    const char *directory = s->stage.dir;
    struct service_file file;

    staged_write(s, "b.yml", "service: second\nrun: {exec: [/bin/true]}\n");
    staged_write(s, "a.yaml", "service: first\nrun: {exec: [/bin/true]}\n");
    staged_write(s, ".hidden.yaml", "[");
    staged_write(s, "notes.txt", "[");
    assert_int_equal(service_files_read(&file, &directory, 1, &s->mem, ""), KITH_DONE);
    assert_int_equal(file.count, 2);
    assert_true(bytes_equal_str(file.specs[0].name, "first"));
    assert_true(bytes_equal_str(file.specs[1].name, "second"));
}

static void a_service_may_be_in_only_one_file(void **state)
{
    struct staged *s = *state;
    const char *paths[] = {staged_write(s, "a.yaml", "service: web\nrun: {exec: [/bin/true]}\n"),
                           staged_write(s, "b.yaml", "service: web\nrun: {exec: [/bin/false]}\n")};
    struct service_file file;

    assert_int_equal(service_files_read(&file, paths, 1, &s->mem, ""), KITH_DONE);
    assert_int_equal(service_files_read(&file, paths, 2, &s->mem, ""), KITH_FAILED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(a_directory_is_read_in_order_of_name),
        STAGED_TEST(a_service_may_be_in_only_one_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
