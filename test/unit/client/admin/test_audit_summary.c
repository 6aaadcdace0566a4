#include "client/admin/audit_summary.h"
#include "core/pki/keys.h"

#include "test.h"

/* So many lines about a transfer of 100 bytes, one every 10 ms from `first_ms` on. */
static void write_log(struct buf *out, uint8_t host, int64_t first_ms, unsigned lines,
                      const char *cluster)
{
    struct audit_chain chain = {0};

    keys_init();
    for (int64_t i = 0; i < lines; i++)
        audit_line_write(out, &chain,
                         &(struct audit_entry){.wall_ms = first_ms + 10 * i,
                                               .node = {{host}},
                                               .verb = bytes_str(AUDIT_VERB_CROSS),
                                               .who = bytes_str(cluster),
                                               .count = 1,
                                               .bytes = 100});
}

static void the_newest_lines_of_all_hosts_are_kept(void **state)
{
    (void)state;
    struct audit_newest newest = {.wanted = 3};
    struct buf lines = {0};

    write_log(&lines, 1, 1000, 20, "us");
    write_log(&lines, 2, 1175, 2, "us");
    audit_newest_add(&newest, buf_bytes(&lines));
    buf_deinit(&lines);
    audit_newest_finish(&newest);
    assert_true(newest.more);
    assert_int_equal(newest.count, 3);
    assert_int_equal(newest.lines[0].number, 20);
    assert_int_equal(newest.lines[1].number, 2);
    assert_int_equal(newest.lines[2].number, 19);
    audit_newest_deinit(&newest);
}

static void numbers_may_restart_only_with_another_host(void **state)
{
    (void)state;
    struct audit_gaps gaps = {0};
    struct buf lines = {0};

    write_log(&lines, 1, 1000, 3, "us");
    write_log(&lines, 2, 1000, 3, "us");
    write_log(&lines, 2, 2000, 3, "us");
    audit_gaps_add(&gaps, buf_bytes(&lines));
    assert_int_equal(gaps.count, 1);
    buf_deinit(&lines);
}

static void transfers_add_up_by_cluster(void **state)
{
    (void)state;
    struct audit_transfers *transfers = audit_transfers_new();
    struct buf lines = {0};

    write_log(&lines, 1, 5000, 2, "us");
    write_log(&lines, 2, 1000, 1, "us");
    write_log(&lines, 3, 1000, 1, "eu");
    audit_transfers_add(transfers, buf_bytes(&lines));
    struct residency_report report = audit_transfers_report(transfers);

    assert_int_equal(report.items_n, 2);
    assert_true(bytes_equal_str(report.items[1].cluster, "us"));
    assert_int_equal(report.items[1].bytes, 300);
    assert_true(bytes_equal_str(report.items[1].first, audit_time_of(1000).s));
    assert_true(bytes_equal_str(report.items[1].last, audit_time_of(5010).s));
    audit_transfers_free(transfers);
    buf_deinit(&lines);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_newest_lines_of_all_hosts_are_kept),
        cmocka_unit_test(numbers_may_restart_only_with_another_host),
        cmocka_unit_test(transfers_add_up_by_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
