#include "lib/os/file.h"

#include "../../daemon/store/temp_dir.h"
#include "test.h"

#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

static int count_files(const struct temp_dir *f)
{
    DIR *dir = opendir(f->path);
    int n = 0;

    while (readdir(dir))
        n++;
    closedir(dir);
    return n - 2;
}

static void content_round_trips(void **state)
{
    (void)state;
    struct temp_dir f;
    struct buf out = {0};
    struct stat st;

    temp_dir_create(&f);
    const char *path = temp_dir_path(&f, "key");

    assert_int_equal(file_read(&out, path, 100), FILE_ABSENT);
    assert_int_equal(file_write(path, bytes_str("one"), 0600), 0);
    assert_int_equal(file_write(path, bytes_str("two"), 0600), 0);
    assert_int_equal(file_read(&out, path, 3), 0);
    assert_string_equal(buf_cstr(&out), "two");
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(file_read(&out, path, 2), FILE_TOO_LONG);
    assert_int_equal(out.len, 3);
    assert_int_equal(count_files(&f), 1); /* nothing temporary stays */
    buf_deinit(&out);
    temp_dir_remove(&f);
}

static void create_never_replaces(void **state)
{
    (void)state;
    struct temp_dir f;
    struct buf out = {0};

    temp_dir_create(&f);
    const char *path = temp_dir_path(&f, "key");

    assert_int_equal(file_create(path, bytes_str("mine"), 0600), 0);
    assert_int_equal(file_create(path, bytes_str("yours"), 0600), FILE_EXISTS);
    assert_int_equal(file_read(&out, path, 100), 0);
    assert_string_equal(buf_cstr(&out), "mine");
    assert_int_equal(count_files(&f), 1);
    buf_deinit(&out);
    temp_dir_remove(&f);
}

static void system_errors_are_returned(void **state)
{
    (void)state;
    struct temp_dir f;
    struct buf out = {0};

    temp_dir_create(&f);
    assert_int_equal(file_write(temp_dir_path(&f, "no/such/key"), bytes_str("x"), 0600), -ENOENT);
    assert_int_equal(file_read(&out, f.path, 100), -EISDIR);
    assert_int_equal(out.len, 0);
    temp_dir_write(&f, "plain", "");
    assert_int_equal(file_make_directory(temp_dir_path(&f, "plain/below"), 0700), -ENOTDIR);
    buf_deinit(&out);
    temp_dir_remove(&f);
}

static void parent_directories_are_created(void **state)
{
    (void)state;
    struct temp_dir f;

    temp_dir_create(&f);
    assert_int_equal(file_make_directory(temp_dir_path(&f, "a/b/c"), 0700), 0);
    assert_int_equal(file_make_directory(temp_dir_path(&f, "a/b/c"), 0700), 0);
    assert_int_equal(file_write(temp_dir_path(&f, "a/b/c/d"), bytes_str(""), 0600), 0);
    temp_dir_remove(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(content_round_trips),
        cmocka_unit_test(create_never_replaces),
        cmocka_unit_test(system_errors_are_returned),
        cmocka_unit_test(parent_directories_are_created),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
