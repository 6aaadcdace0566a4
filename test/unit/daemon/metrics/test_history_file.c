#include "daemon/metrics/history_file.h"

#include "lib/base/buf.h"
#include "test.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char dir[64];

static int setup_dir(void **unused)
{
    (void)unused;
    strcpy(dir, "/tmp/kith-history-XXXXXX");
    return mkdtemp(dir) == NULL;
}

static const char *path_of(const char *name)
{
    static char path[128];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return path;
}

static int teardown_dir(void **unused)
{
    (void)unused;
    unlink(path_of("history"));
    unlink(path_of("history.damaged"));
    return rmdir(dir);
}

static uint32_t count(const struct history_file *f)
{
    struct history_series s;
    uint32_t at = 0;
    while (history_next(history_file_content(f), &at, &s))
        continue;
    return at;
}

static struct history_file *with_a_series(void)
{
    struct history_point p = {.series = bytes_str("host/cpu"), .value = 1};
    struct history_file *f = history_file_open(dir);
    assert_non_null(f);
    assert_int_equal(history_add(history_file_content(f), 1000, &p, 1), 0);
    return f;
}

static void history_file_persists_and_is_preallocated(void **unused)
{
    (void)unused;
    struct stat st;
    history_file_close(with_a_series());
    assert_int_equal(stat(path_of("history"), &st), 0);
    assert_int_equal(st.st_size, layout_bytes(&history_shape));
    assert_true(st.st_blocks * 512 >= st.st_size);
    struct history_file *f = history_file_open(dir);
    assert_int_equal(count(f), 1);
    history_file_release_pages(f);
    assert_int_equal(count(f), 1);
    history_file_close(f);
}

static void corrupt_file_is_set_aside(void **unused)
{
    (void)unused;
    history_file_close(with_a_series());
    assert_int_equal(truncate(path_of("history"), 5000), 0);
    struct history_file *f = history_file_open(dir);
    assert_int_equal(count(f), 0);
    history_file_close(f);
    assert_int_equal(access(path_of("history.damaged"), F_OK), 0);
}

static void missing_directory_gives_no_history(void **unused)
{
    (void)unused;
    assert_null(history_file_open("/proc/none"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(history_file_persists_and_is_preallocated, setup_dir,
                                        teardown_dir),
        cmocka_unit_test_setup_teardown(corrupt_file_is_set_aside, setup_dir, teardown_dir),
        cmocka_unit_test(missing_directory_gives_no_history),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
