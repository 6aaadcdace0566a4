#include "daemon/store/identity.h"

#include "temp_dir.h"
#include "test.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NOW_MS INT64_C(1790000000000)

static void identity_persists_across_restarts(void **state)
{
    (void)state;
    struct temp_dir f;
    struct identity first, again;
    struct buf why = {0};
    struct stat st;

    temp_dir_create(&f);
    assert_int_equal(identity_open(&first, temp_dir_path(&f, "data"), NOW_MS, &why), 0);
    assert_true(ulid_ms(&first.id) == NOW_MS);
    assert_false(key32_is_zero(&first.seed));
    assert_int_equal(identity_open(&again, temp_dir_path(&f, "data"), NOW_MS + 5, &why), 0);
    assert_true(ulid_equal(&first.id, &again.id));
    assert_int_equal(key32_compare(&first.seed, &again.seed), 0);
    assert_int_equal(stat(temp_dir_path(&f, "data/identity"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(why.len, 0);
    temp_dir_remove(&f);
}

static void two_nodes_get_different_identities(void **state)
{
    (void)state;
    struct temp_dir f;
    struct identity a, b;
    struct buf why = {0};

    temp_dir_create(&f);
    assert_int_equal(identity_open(&a, temp_dir_path(&f, "a"), NOW_MS, &why), 0);
    assert_int_equal(identity_open(&b, temp_dir_path(&f, "b"), NOW_MS, &why), 0);
    assert_false(ulid_equal(&a.id, &b.id));
    assert_int_not_equal(key32_compare(&a.seed, &b.seed), 0);
    temp_dir_remove(&f);
}

static void a_damaged_identity_is_never_replaced(void **state)
{
    (void)state;
    struct temp_dir f;
    struct identity id;
    struct buf why = {0};

    temp_dir_create(&f);
    temp_dir_write(&f, "identity",
                   "-----BEGIN KITH IDENTITY-----\nAAAA\n-----END KITH IDENTITY-----\n");
    assert_int_equal(identity_open(&id, f.path, NOW_MS, &why), IDENTITY_FOREIGN);
    assert_non_null(strstr(buf_cstr(&why), "identity"));
    temp_dir_write(&f, "identity", "");
    assert_int_equal(identity_open(&id, f.path, NOW_MS, &why), IDENTITY_FOREIGN);
    buf_deinit(&why);
    temp_dir_remove(&f);
}

static void io_errors_are_reported(void **state)
{
    (void)state;
    struct temp_dir f;
    struct identity id;
    struct buf why = {0};

    temp_dir_create(&f);
    temp_dir_write(&f, "plain", "");
    assert_int_equal(identity_open(&id, temp_dir_path(&f, "plain/data"), NOW_MS, &why),
                     IDENTITY_UNREADABLE);
    assert_int_equal(identity_open(&id, "/proc/kith", NOW_MS, &why), IDENTITY_UNWRITABLE);
    assert_non_null(strstr(buf_cstr(&why), "--data"));
    buf_deinit(&why);
    temp_dir_remove(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(identity_persists_across_restarts),
        cmocka_unit_test(two_nodes_get_different_identities),
        cmocka_unit_test(a_damaged_identity_is_never_replaced),
        cmocka_unit_test(io_errors_are_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
