#include "daemon/store/lookup_file.h"

#include "lookups.h"
#include "temp_dir.h"
#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void written_rows_are_found(void **state)
{
    (void)state;
    struct temp_dir dir;

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);

    lookups_put(f, "api", 3, 7);
    lookups_put(f, "idle", 0, 1);
    assert_int_equal(lookup_file_publish(f), 0);
    struct lookup_map map = lookups_map(dir.path);
    struct lookups_seen api = lookups_see(&map, "api");

    assert_int_equal(api.problem, 0);
    assert_true(api.whole);
    assert_int_equal(api.endpoints, 3);
    assert_int_equal(api.round, 7);
    assert_int_equal(lookups_see(&map, "idle").endpoints, 0);
    assert_int_equal(lookups_see(&map, "nobody").problem, LOOKUP_NO_ROW);
    lookups_put(f, "api", 1, 8);
    assert_int_equal(lookups_see(&map, "api").round, 8);
    lookups_remove(f, "api");
    assert_true(lookups_see(&map, "api").gone);
    assert_int_equal(lookup_map_verify(&map), 0);
    lookup_map_close(&map);
    lookup_file_close(f);
    temp_dir_remove(&dir);
}

static void identical_write_changes_nothing(void **state)
{
    (void)state;
    struct temp_dir dir;

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);

    lookups_put(f, "api", 3, 7);
    lookups_put(f, "web", 3, 7);
    assert_int_equal(lookup_file_publish(f), 0);
    struct lookup_map map = lookups_map(dir.path);
    uint64_t api = lookups_see(&map, "api").index, web = lookups_see(&map, "web").index;

    lookups_put(f, "api", 3, 7);
    assert_true(lookups_see(&map, "api").index == api);
    lookups_put(f, "api", 3, 9);
    assert_true(lookups_see(&map, "api").index > web);
    assert_true(lookups_see(&map, "web").index == web);
    lookup_map_close(&map);
    lookup_file_close(f);
    temp_dir_remove(&dir);
}

static void rows_that_change_size_do_not_grow_the_file(void **state)
{
    (void)state;
    struct temp_dir dir;

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);
    uint64_t generation = 0;

    assert_int_equal(lookup_file_publish(f), 0);
    for (uint32_t round = 0; round < 20000; round++) {
        char name[16];

        snprintf(name, sizeof(name), "s%u", round % 50);
        lookups_put(f, name, round % 13, round);
        if (round == 10000)
            generation = lookup_file_table(f)->map.generation;
    }
    assert_true(lookup_file_table(f)->map.generation == generation);
    lookup_file_close(f);
    temp_dir_remove(&dir);
}

/* A reader of the previous file can keep reading, is notified, and finds everything in the new file. */
static void growth_is_a_new_generation(void **state)
{
    (void)state;
    struct temp_dir dir;
    char name[16];

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);

    lookups_put(f, "first", 2, 1);
    assert_int_equal(lookup_file_publish(f), 0);
    struct lookup_map before = lookups_map(dir.path);

    assert_false(lookup_map_is_retired(&before));
    for (uint32_t i = 0; i < 5000; i++) {
        snprintf(name, sizeof(name), "s%u", i);
        lookups_put(f, name, 4, i);
    }
    assert_true(lookup_map_is_retired(&before));
    assert_true(lookup_map_is_replaced(&before, temp_dir_path(&dir, LOOKUP_FILE_NAME)));
    assert_true(lookups_see(&before, "first").whole);
    struct lookup_map after = lookups_map(dir.path);

    assert_false(lookup_map_is_retired(&after));
    assert_true(after.generation > before.generation);
    assert_true(lookups_see(&after, "first").index == lookups_see(&before, "first").index);
    for (uint32_t i = 0; i < 5000; i++) {
        snprintf(name, sizeof(name), "s%u", i);
        assert_true(lookups_see(&after, name).whole);
        assert_int_equal(lookups_see(&after, name).round, i);
    }
    assert_int_equal(lookup_map_verify(&after), 0);
    lookup_map_close(&before);
    lookup_map_close(&after);
    lookup_file_close(f);
    temp_dir_remove(&dir);
}

/* Removed names leave nothing behind, so the file's size follows its current content. */
static void removed_names_are_dropped(void **state)
{
    (void)state;
    struct temp_dir dir;
    char name[16];

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);

    assert_int_equal(lookup_file_publish(f), 0);
    for (uint32_t i = 0; i < 20000; i++) {
        snprintf(name, sizeof(name), "s%u", i);
        lookups_put(f, name, 1, i);
        lookups_remove(f, name);
    }
    assert_true(lookup_file_table(f)->map.slots <= 2048);
    struct lookup_map map = lookups_map(dir.path);

    assert_int_equal(lookup_get(&map.words[LOOKUP_AT_SERVICES]), 0);
    lookup_map_close(&map);
    lookup_file_close(f);
    temp_dir_remove(&dir);
}

/* The previous run's file stays until the resync is complete. Unchanged rows keep their index. */
static void previous_file_is_served_until_the_new_one_is_complete(void **state)
{
    (void)state;
    struct temp_dir dir;

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);

    lookups_put(f, "same", 2, 1);
    lookups_put(f, "other", 2, 1);
    assert_int_equal(lookup_file_publish(f), 0);
    lookup_file_close(f);
    struct lookup_map before = lookups_map(dir.path);
    struct lookups_seen same = lookups_see(&before, "same"), other = lookups_see(&before, "other");

    f = lookups_file(dir.path);
    lookups_put(f, "same", 2, 1);
    assert_false(lookup_map_is_replaced(&before, temp_dir_path(&dir, LOOKUP_FILE_NAME)));
    lookups_put(f, "other", 2, 5);
    assert_int_equal(lookup_file_publish(f), 0);
    assert_true(lookup_map_is_retired(&before));
    struct lookup_map after = lookups_map(dir.path);

    assert_true(lookups_see(&after, "same").index == same.index);
    assert_true(lookups_see(&after, "other").index > other.index);
    assert_true(lookups_see(&before, "other").round == 1);
    lookup_map_close(&before);
    lookup_map_close(&after);
    lookup_file_close(f);
    temp_dir_remove(&dir);
}

static void directory_has_one_writer(void **state)
{
    (void)state;
    struct temp_dir dir;
    struct lookup_file *second;
    struct buf why = {0};

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);
    struct lookup_file_config config = {.dir = dir.path};

    assert_int_not_equal(lookup_file_open(&second, &config, &why), 0);
    assert_null(second);
    assert_non_null(strstr(buf_cstr(&why), "another kithd"));
    buf_deinit(&why);
    lookup_file_close(f);
    temp_dir_remove(&dir);
}

static void file_is_world_or_group_readable(void **state)
{
    (void)state;
    struct temp_dir dir;
    struct buf why = {0};
    struct stat st;

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);

    assert_int_equal(lookup_file_publish(f), 0);
    assert_int_equal(stat(temp_dir_path(&dir, LOOKUP_FILE_NAME), &st), 0);
    assert_int_equal(st.st_mode & 07777, LOOKUP_FILE_MODE);
    lookup_file_close(f);
    struct lookup_file_config config = {.dir = dir.path, .group = "no-such-group-here"};

    assert_int_not_equal(lookup_file_open(&f, &config, &why), 0);
    assert_non_null(strstr(buf_cstr(&why), "no group"));
    config.group = "root";
    if (geteuid() == 0) {
        assert_int_equal(lookup_file_open(&f, &config, &why), 0);
        assert_int_equal(lookup_file_begin(f), 0);
        assert_int_equal(lookup_file_publish(f), 0);
        assert_int_equal(stat(temp_dir_path(&dir, LOOKUP_FILE_NAME), &st), 0);
        assert_int_equal(st.st_mode & 07777, LOOKUP_GROUP_MODE);
        lookup_file_close(f);
    }
    buf_deinit(&why);
    temp_dir_remove(&dir);
}

static void age_counts_from_the_last_heartbeat(void **state)
{
    (void)state;
    struct temp_dir dir;

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);

    assert_int_equal(lookup_file_publish(f), 0);
    struct lookup_map map = lookups_map(dir.path);
    uint64_t *words = lookup_file_table(f)->words;

    assert_in_range(lookup_map_age_us(&map), 0, 1000000);
    words[LOOKUP_AT_BEAT_MONO_US] -= 1500000;
    assert_in_range(lookup_map_age_us(&map), 1400000, 1999999);
    words[LOOKUP_AT_BEAT_MONO_US] -= 1500000; /* and the host has slept since */
    words[LOOKUP_AT_BEAT_BOOT_US] -= 90000000;
    assert_in_range(lookup_map_age_us(&map), 90000000, 91000000);
    words[LOOKUP_AT_BEAT_WALL_US] -= 7000000;
    map.uses_wall_clock = true;
    assert_in_range(lookup_map_age_us(&map), 7000000, 8000000);
    lookup_file_heartbeat(f);
    assert_in_range(lookup_map_age_us(&map), 0, 1000000);
    lookup_map_close(&map);
    lookup_file_close(f);
    temp_dir_remove(&dir);
}

/* The unreadable file's content is ignored, and new indexes start above all of its indexes. */
static void a_file_of_another_version_is_replaced(void **state)
{
    (void)state;
    struct temp_dir dir;
    struct lookup_map map;

    temp_dir_create(&dir);
    struct lookup_file *f = lookups_file(dir.path);

    assert_int_equal(lookup_file_previous_problem(f), LOOKUP_ABSENT);
    lookups_put(f, "api", 2, 1);
    assert_int_equal(lookup_file_publish(f), 0);
    struct lookup_map before = lookups_map(dir.path);
    uint64_t index = lookups_see(&before, "api").index;

    lookup_file_table(f)->words[LOOKUP_AT_VERSION] = LOOKUP_VERSION + 1;
    lookup_file_close(f);
    assert_int_equal(lookup_map_open(&map, temp_dir_path(&dir, LOOKUP_FILE_NAME)),
                     LOOKUP_WRONG_VERSION);
    f = lookups_file(dir.path);
    assert_int_equal(lookup_file_previous_problem(f), LOOKUP_WRONG_VERSION);
    lookups_put(f, "api", 2, 1);
    assert_int_equal(lookup_map_open(&map, temp_dir_path(&dir, LOOKUP_FILE_NAME)),
                     LOOKUP_WRONG_VERSION);
    assert_int_equal(lookup_file_publish(f), 0);
    map = lookups_map(dir.path);
    assert_true(lookups_see(&map, "api").whole);
    assert_true(lookups_see(&map, "api").index > index);
    lookup_map_close(&map);
    lookup_map_close(&before);
    lookup_file_close(f);
    f = lookups_file(dir.path);
    assert_int_equal(lookup_file_previous_problem(f), 0);
    lookup_file_close(f);
    temp_dir_remove(&dir);
}

/* docs/reference/lookup-file.md specifies the hash for readers in other languages. */
static void the_hash_is_the_documented_one(void **state)
{
    (void)state;
    assert_true(lookup_hash("default", 7, "api", 3) == UINT64_C(0x8559fa4f3ab39794));
    assert_true(lookup_hash("", 0, "ab", 2) != lookup_hash("a", 1, "b", 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(written_rows_are_found),
        cmocka_unit_test(identical_write_changes_nothing),
        cmocka_unit_test(rows_that_change_size_do_not_grow_the_file),
        cmocka_unit_test(growth_is_a_new_generation),
        cmocka_unit_test(removed_names_are_dropped),
        cmocka_unit_test(previous_file_is_served_until_the_new_one_is_complete),
        cmocka_unit_test(directory_has_one_writer),
        cmocka_unit_test(file_is_world_or_group_readable),
        cmocka_unit_test(a_file_of_another_version_is_replaced),
        cmocka_unit_test(the_hash_is_the_documented_one),
        cmocka_unit_test(age_counts_from_the_last_heartbeat),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
