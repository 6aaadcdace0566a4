#include "test.h"

#include "workload/runtime/images.h"
#include "workload/runtime/rundir.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static void keep(const char *store, const char *digest, const char *user)
{
    char dir[PATH_MAX];
    struct image_config config = {.user = bytes_str(user)};
    struct buf text = {0};
    assert_true(rundir_path(dir, store, digest, NULL));
    mkdir(dir, 0755);
    image_config_encode(&text, &config);
    assert_int_equal(rundir_write(dir, "config", buf_bytes(&text), /* sync= */ false), 0);
    buf_deinit(&text);
}

static void an_image_is_found_by_its_reference(void **state)
{
    (void)state;
    char store[] = "/tmp/kith-test-XXXXXX", path[PATH_MAX];
    struct bytes name = bytes_str("nginx:1.25"), other = bytes_str("nginx:1.2");
    struct arena mem = {0};
    struct image found;
    assert_non_null(mkdtemp(store));
    assert_false(images_find(&found, store, name, &mem));
    keep(store, "sha256-1", "web");
    assert_int_equal(images_set_reference(store, name, "sha256-1"), 0);
    assert_true(images_find(&found, store, name, &mem));
    assert_true(bytes_equal_str(found.config.user, "web"));
    assert_false(images_find(&found, store, other, &mem));
    /* An image in use cannot be locked for removal. */
    assert_true(rundir_path(path, store, "sha256-1", "config"));
    FILE *file = fopen(path, "r");
    assert_int_equal(flock(fileno(file), LOCK_EX | LOCK_NB), -1);
    close(found.lock_fd);
    assert_int_equal(flock(fileno(file), LOCK_EX | LOCK_NB), 0);
    assert_false(images_find(&found, store, name, &mem));
    fclose(file);
    assert_true(rundir_path(path, store, "sha256-1", NULL));
    rundir_remove(path);
    rundir_remove(store);
    arena_deinit(&mem);
}

static void rebuilt_layout_is_a_different_image(void **state)
{
    (void)state;
    char store[] = "/tmp/kith-test-XXXXXX", text[128], path[PATH_MAX];
    struct arena mem = {0};
    struct image found;
    struct bytes index = bytes_str("{}");
    assert_non_null(mkdtemp(store));
    snprintf(text, sizeof text, "oci:%s:web", store);
    assert_int_equal(rundir_write(store, "index.json", index, /* sync= */ false), 0);
    keep(store, "sha256-2", "");
    assert_int_equal(images_set_reference(store, bytes_str(text), "sha256-2"), 0);
    assert_true(images_find(&found, store, bytes_str(text), &mem));
    close(found.lock_fd);
    assert_int_equal(rundir_write(store, "index.json", bytes_str("{ }"), /* sync= */ false), 0);
    assert_false(images_find(&found, store, bytes_str(text), &mem));
    assert_true(rundir_path(path, store, "sha256-2", NULL));
    rundir_remove(path);
    rundir_remove(store);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_image_is_found_by_its_reference),
        cmocka_unit_test(rebuilt_layout_is_a_different_image),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
