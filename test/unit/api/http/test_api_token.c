#include "api/http/api_token.h"

#include "lib/os/file.h"
#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void token_is_created_once_and_readable_only_by_its_owner(void **state)
{
    (void)state;
    char dir[] = "/tmp/kith-pass-XXXXXX", path[64];
    struct buf first = {0}, again = {0}, why = {0};
    struct stat st;

    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof(path), "%s/" API_TOKEN_FILE, dir);
    assert_int_equal(api_token_open(dir, &first, &why), 0);
    assert_int_equal(first.len, 2 * API_TOKEN_BYTES);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(api_token_open(dir, &again, &why), 0);
    assert_true(bytes_equal(buf_bytes(&first), buf_bytes(&again)));
    buf_reset(&again);
    assert_int_equal(file_write(path, bytes_str("short\n"), 0600), 0);
    assert_int_equal(api_token_open(dir, &again, &why), 1);
    assert_non_null(strstr(buf_cstr(&why), "16 to 1024"));
    buf_reset(&again);
    assert_int_equal(file_write(path, bytes_str("a token of my own\n"), 0600), 0);
    assert_int_equal(api_token_open(dir, &again, &why), 1); /* a token cannot contain a space */
    buf_reset(&again);
    assert_int_equal(file_write(path, bytes_str("a-token-of-my-own\n"), 0600), 0);
    assert_int_equal(api_token_open(dir, &again, &why), 0);
    assert_true(bytes_equal_str(buf_bytes(&again), "a-token-of-my-own"));
    unlink(path);
    rmdir(dir);
    buf_deinit(&first);
    buf_deinit(&again);
    buf_deinit(&why);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(token_is_created_once_and_readable_only_by_its_owner),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
