#include "workload/runtime/lineage.h"

#include "../../daemon/rig.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/file.h"
#include "test.h"
#include "workload/runtime/storage_layout.h"

/* The slot's data directory, which a previous instance may have created. */
struct place {
    char *root;
    char dir[300];
};

static struct ulid id(uint8_t n)
{
    return (struct ulid){.b = {1, [15] = n}};
}

static void begin(struct place *p)
{
    p->root = rig_temp_dir();
    snprintf(p->dir, sizeof(p->dir), "%s/data/db/0", p->root);
}

static void end(struct place *p)
{
    rig_remove(p->root);
    free(p->root);
}

static void write_here(const struct place *p, const char *text)
{
    char path[400];

    mkdir(p->dir, 0700);
    snprintf(path, sizeof(path), "%s/%s", p->dir, text);
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    fclose(f);
}

static bool has(const char *dir, const char *name)
{
    char path[500];

    snprintf(path, sizeof(path), "%s/%s", dir, name);
    return access(path, F_OK) == 0;
}

static struct lineage_found start(const struct place *p, struct lineage_want want)
{
    struct lineage_found found;
    struct buf why = {0};

    assert_int_equal(lineage_prepare(p->dir, &want, &found, &why), 0);
    assert_int_equal(why.len, 0);
    return found;
}

static void refuse(const struct place *p, struct lineage_want want, const char *part)
{
    struct lineage_found found;
    struct buf why = {0};

    assert_int_equal(lineage_prepare(p->dir, &want, &found, &why), 1);
    assert_non_null(strstr(buf_cstr(&why), part));
    buf_deinit(&why);
}

static void assert_is(struct ulid a, struct ulid b)
{
    assert_true(ulid_equal(&a, &b));
}

static void test_directory_keeps_its_lineage(void **state)
{
    (void)state;
    struct place p;

    begin(&p);
    assert_is(start(&p, (struct lineage_want){.instance = id(1)}).data, id(1));
    write_here(&p, "a");
    assert_is(start(&p, (struct lineage_want){.instance = id(2)}).data, id(1));
    assert_is(start(&p, (struct lineage_want){id(3), id(1), .stateful = true}).data, id(1));
    assert_true(has(p.dir, "a"));
    end(&p);
}

/* The data has moved away, and the name now belongs to a different service. */
static void test_new_data_at_a_vacated_path_gets_a_new_lineage(void **state)
{
    (void)state;
    struct place p;
    struct buf path = {0};
    struct ulid data = id(1);

    begin(&p);
    (void)start(&p, (struct lineage_want){.instance = id(1)});
    write_here(&p, "a");
    lineage_retire(&path, p.dir, &data, /* needs_proof= */ false);
    assert_true(has(buf_cstr(&path), "a"));
    rig_remove(buf_cstr(&path));
    refuse(&p, (struct lineage_want){id(2), id(1), .stateful = true}, "is missing");
    assert_is(start(&p, (struct lineage_want){.instance = id(2)}).data, id(2));
    rig_remove(p.dir); /* as earlier versions left it */
    assert_is(start(&p, (struct lineage_want){.instance = id(3)}).data, id(3));
    buf_deinit(&path);
    end(&p);
}

static void test_new_lineage_starts_with_an_empty_directory(void **state)
{
    (void)state;
    struct place p;
    struct buf aside = {0};
    struct ulid former = id(1);

    begin(&p);
    (void)start(&p, (struct lineage_want){.instance = id(1)});
    write_here(&p, "a");
    struct lineage_found found = start(&p, (struct lineage_want){id(2), id(2), .stateful = true});

    assert_is(found.data, id(2));
    assert_is(found.retained, id(1));
    assert_false(has(p.dir, "a"));
    lineage_retire(&aside, p.dir, &former, /* needs_proof= */ false);
    assert_true(has(buf_cstr(&aside), "a"));
    buf_deinit(&aside);
    /* Once more after a crash: what it has written since is its own. */
    write_here(&p, "b");
    assert_is(start(&p, (struct lineage_want){id(2), id(2), .stateful = true}).retained,
              (struct ulid){0});
    assert_true(has(p.dir, "b"));
    end(&p);
}

static void test_stateful_instance_rejects_a_different_lineage(void **state)
{
    (void)state;
    struct place p;

    begin(&p);
    refuse(&p, (struct lineage_want){id(3), id(2), .stateful = true}, "is missing");
    assert_is(start(&p, (struct lineage_want){id(3), id(2), .stateful = false}).data, id(3));
    write_here(&p, "a");
    refuse(&p, (struct lineage_want){id(4), id(2), .stateful = true}, "has other data");
    assert_true(has(p.dir, "a"));
    assert_is(start(&p, (struct lineage_want){id(4), id(2), .stateful = false}).retained, id(3));
    /* Data that began with this very instance do not begin once more. */
    refuse(&p, (struct lineage_want){id(2), id(2), .stateful = true, .already_created = true},
           "has other data");
    end(&p);
}

static void test_directory_without_a_lineage_is_adopted(void **state)
{
    (void)state;
    struct place p;

    begin(&p);
    (void)start(&p, (struct lineage_want){.instance = id(1)});
    write_here(&p, "a");
    char mark[400];

    snprintf(mark, sizeof(mark), "%s/data/db/.0.lineage", p.root);
    assert_int_equal(unlink(mark), 0);
    refuse(&p, (struct lineage_want){id(3), id(1), .stateful = true}, "has lost its stamp");
    assert_is(start(&p, (struct lineage_want){.instance = id(2), .stateful = true}).data, id(2));
    assert_true(has(p.dir, "a"));
    assert_int_equal(unlink(mark), 0);
    struct lineage_found found = start(&p, (struct lineage_want){id(4), id(4), .stateful = true});

    assert_true(ulid_ms(&found.retained) > 1600000000000);
    end(&p);
}

static void test_transferred_data_replaces_the_directory(void **state)
{
    (void)state;
    struct place p;
    struct lineage_found found;
    struct buf why = {0};
    char from[400];

    begin(&p);
    (void)start(&p, (struct lineage_want){.instance = id(1)});
    write_here(&p, "older");
    snprintf(from, sizeof(from), "%s/data/db/.0.incoming", p.root);
    mkdir(from, 0700);
    struct ulid data = id(2), former = id(1);

    assert_int_equal(lineage_install(from, p.dir, &data, &found, &why), 0);
    assert_is(found.retained, id(1));
    assert_false(has(p.dir, "older"));
    assert_is(start(&p, (struct lineage_want){id(3), id(2), .stateful = true}).data, id(2));
    lineage_reuse(p.dir, from, &former, /* needs_proof= */ false); /* of another lineage */
    assert_false(has(from, "."));
    write_here(&p, "newer");
    lineage_reuse(p.dir, from, &data, /* needs_proof= */ false);
    assert_true(has(from, "newer"));
    assert_int_equal(lineage_prepare(p.dir, &(struct lineage_want){id(4), id(2), .stateful = true},
                                     &found, &why),
                     LINEAGE_ABSENT);
    buf_deinit(&why);
    end(&p);
}

static void test_stamps_of_all_releases_are_read(void **state)
{
    (void)state;
    static const struct {
        const char *rest;
        enum data_fault fault;
    } cases[] = {
        {"\n", DATA_FAULT_NONE},                          /* release 0.3.0 */
        {"\ndirectory 1f 2e\ncopied\n", DATA_FAULT_NONE}, /* from another disk */
        {"\ndirectory 1f", DATA_FAULT_DAMAGED},
        {"\nnoise\n", DATA_FAULT_DAMAGED},
        {"X\n", DATA_FAULT_DAMAGED},
    };
    struct place p;
    struct ulid data = id(1);
    char path[400], text[100];

    begin(&p);
    (void)start(&p, (struct lineage_want){.instance = data});
    snprintf(path, sizeof(path), "%s/data/db/.0.lineage", p.root);
    for (size_t k = 0; k < sizeof(cases) / sizeof(*cases); k++) {
        snprintf(text, sizeof(text), "%s%s", ulid_text(&data).s, cases[k].rest);
        assert_int_equal(file_write(path, bytes_str(text), 0600), 0);
        assert_int_equal(lineage_check(p.dir, &data), cases[k].fault);
    }
    end(&p);
}

static void test_only_a_proven_ancestor_is_reused_or_deleted(void **state)
{
    (void)state;
    for (int ran_since = 0; ran_since < 2; ran_since++) {
        struct place p;
        struct ulid data = id(1);
        struct buf doomed = {0};
        char path[400];
        glob_t kept = {0};

        begin(&p);
        (void)start(&p, (struct lineage_want){.instance = data});
        write_here(&p, "a");
        snprintf(path, sizeof(path), "%s/data/db/.0.incoming", p.root);
        lineage_reuse(p.dir, path, &data, /* needs_proof= */ true);
        assert_true(has(p.dir, "a"));
        lineage_mark_copied(p.dir, &data);
        if (ran_since)
            (void)start(&p, (struct lineage_want){id(2), data, .stateful = true});
        lineage_retire(&doomed, p.dir, &data, /* needs_proof= */ true);
        assert_int_equal(has(buf_cstr(&doomed), "a"), !ran_since);
        snprintf(path, sizeof(path), "%s.old-*/a", p.dir);
        assert_int_equal(glob(path, 0, NULL, &kept) == 0, ran_since);
        globfree(&kept);
        buf_deinit(&doomed);
        end(&p);
    }
}

static void test_upgraded_data_are_missed_before_their_first_start(void **state)
{
    (void)state;
    struct place p;
    struct ulid data = id(1);

    begin(&p);
    (void)start(&p, (struct lineage_want){.instance = data});
    write_here(&p, "a");
    lineage_unbind(p.dir, &data);
    lineage_bind_all(p.root);
    rig_remove(p.dir);
    refuse(&p, (struct lineage_want){id(2), data, .stateful = true}, "is missing");
    end(&p);
}

static void test_no_state_is_created_below_an_unmounted_disk(void **state)
{
    (void)state;
    struct lineage_want want = {id(1), id(1), .stateful = true};
    struct lineage_found found;
    struct buf why = {0};
    struct place p;
    char marker[400];

    begin(&p);
    snprintf(marker, sizeof(marker), "%s/data.mounted", p.root);
    assert_int_equal(file_write(marker, bytes_str(""), 0600), 0);
    assert_int_equal(lineage_prepare(p.dir, &want, &found, &why), LINEAGE_IO_ERROR);
    assert_non_null(strstr(buf_cstr(&why), marker));
    assert_false(has(p.root, "data"));
    assert_int_equal(unlink(marker), 0);
    assert_is(start(&p, want).data, id(1));
    write_here(&p, "outdated"); /* as after the data were copied to a new disk */
    assert_int_equal(file_write(marker, bytes_str(""), 0600), 0);
    assert_int_equal(lineage_prepare(p.dir, &want, &found, &why), LINEAGE_IO_ERROR);
    buf_deinit(&why);
    end(&p);
}

/* The stamp of a link has no fingerprints, like one that release 0.3.0 wrote for an unused directory. */
static void test_a_removed_link_into_the_pool_is_missed(void **state)
{
    (void)state;
    struct ulid data = id(1);
    struct arena mem = {0};
    struct buf why = {0};
    struct place p;

    begin(&p);
    lineage_make_parents(p.dir);
    assert_int_equal(
        symlink(arena_printf(&mem, POOL_LINK_PREFIX "set/live/%s", ulid_text(&data).s), p.dir), 0);
    assert_int_equal(lineage_adopt(p.dir, &data, &why), 0);
    assert_int_equal(unlink(p.dir), 0);
    refuse(&p, (struct lineage_want){id(2), data, .stateful = true}, "is missing");
    arena_deinit(&mem);
    end(&p);
}

static void test_a_host_without_data_may_get_a_disk(void **state)
{
    (void)state;
    struct ulid data = id(1);
    struct buf doomed = {0};
    struct place p;

    begin(&p);
    (void)start(&p, (struct lineage_want){.instance = data});
    assert_true(has(p.root, "data.local"));
    lineage_retire(&doomed, p.dir, &data, /* needs_proof= */ false);
    assert_false(has(p.root, "data.local"));
    buf_deinit(&doomed);
    end(&p);
}

static void test_only_the_recorded_link_leads_into_the_pool(void **state)
{
    (void)state;
    struct ulid data = id(1);
    struct lineage_want want = {id(2), data, .stateful = true};
    struct arena mem = {0};
    struct buf why = {0};
    const char *targets[2];
    struct place p;

    begin(&p);
    for (int k = 0; k < 2; k++) {
        targets[k] =
            arena_printf(&mem, "%s/data/_pool/set/live-%d/%s", p.root, k, ulid_text(&data).s);
        assert_int_equal(file_make_directory(targets[k], 0700), 0);
        targets[k] = arena_printf(&mem, "..%s", strstr(targets[k], "/_pool"));
    }
    lineage_make_parents(p.dir);
    assert_int_equal(symlink(targets[0], p.dir), 0);
    assert_int_equal(lineage_adopt(p.dir, &data, &why), 0);
    assert_is(start(&p, want).data, data);
    assert_int_equal(unlink(p.dir), 0);
    assert_int_equal(symlink(targets[1], p.dir), 0);
    refuse(&p, want, "is not linked");
    assert_int_equal(unlink(p.dir), 0);
    refuse(&p, want, "is not linked");
    write_here(&p, "rows");
    refuse(&p, want, "is not linked");
    want.stateful = false;
    refuse(&p, want, "is not linked");
    assert_true(has(p.dir, "rows"));
    arena_deinit(&mem);
    end(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_directory_keeps_its_lineage),
        cmocka_unit_test(test_new_data_at_a_vacated_path_gets_a_new_lineage),
        cmocka_unit_test(test_new_lineage_starts_with_an_empty_directory),
        cmocka_unit_test(test_stateful_instance_rejects_a_different_lineage),
        cmocka_unit_test(test_directory_without_a_lineage_is_adopted),
        cmocka_unit_test(test_transferred_data_replaces_the_directory),
        cmocka_unit_test(test_stamps_of_all_releases_are_read),
        cmocka_unit_test(test_only_a_proven_ancestor_is_reused_or_deleted),
        cmocka_unit_test(test_upgraded_data_are_missed_before_their_first_start),
        cmocka_unit_test(test_no_state_is_created_below_an_unmounted_disk),
        cmocka_unit_test(test_a_removed_link_into_the_pool_is_missed),
        cmocka_unit_test(test_a_host_without_data_may_get_a_disk),
        cmocka_unit_test(test_only_the_recorded_link_leads_into_the_pool),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
