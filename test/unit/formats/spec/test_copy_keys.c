#include "formats/spec/service_file.h"
#include "formats/spec/service_write.h"

#include "reading.h"

#define DB "service: db\nrun: {image: db}\nmounts: [{volume: rows, at: /data}]\n"

static struct copies_spec read_copies(const char *text)
{
    struct reading r;
    struct service_file file;

    reading_begin(&r, text);
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), 0);
    assert_int_equal(file.specs[0].data, DATA_KIND_CACHE); /* its slot is not tied to a host */

    struct copies_spec copies = *file.specs[0].copies;
    struct buf written = {0};
    struct reading again;

    service_write(&written, &file.specs[0]);
    reading_begin(&again, buf_cstr(&written));
    assert_int_equal(service_file_read(&file, again.text, &again.mem, &again.errors), 0);
    assert_int_equal(file.specs[0].copies->count, copies.count);
    assert_int_equal(file.specs[0].copies->interval_ms, copies.interval_ms);
    assert_int_equal(file.specs[0].copies->max_loss_ms, copies.max_loss_ms);
    assert_int_equal(file.specs[0].copies->manual, copies.manual);
    assert_int_equal(file.specs[0].copies->snapshots, copies.snapshots);
    reading_end(&again);
    reading_end(&r);
    buf_deinit(&written);
    return copies;
}

static void refuse(const char *text, const char *error)
{
    struct reading r;
    struct service_file file;

    reading_begin(&r, text);
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), SPEC_BAD);
    assert_only_error(&r, error);
    reading_end(&r);
}

static void test_defaults(void **state)
{
    (void)state;
    struct copies_spec copies = read_copies(DB "data: {copies: 1}\n");

    assert_int_equal(copies.count, 1);
    assert_int_equal(copies.interval_ms, 10000);
    assert_int_equal(copies.max_loss_ms, 60000);
    assert_false(copies.manual);
    assert_int_equal(copies.snapshots, 5);
    assert_int_equal(read_copies(DB "data: {copies: 1, every: 1s}\n").max_loss_ms, 51000);
    assert_int_equal(read_copies(DB "data: {copies: 1, every: 24h}\n").max_loss_ms, 518400000);
}

static void test_every_key(void **state)
{
    (void)state;
    struct copies_spec copies =
        read_copies(DB "data: {copies: 3, every: 1m, max_loss: 90s, failover: manual}\n");

    assert_int_equal(copies.count, 3);
    assert_int_equal(copies.interval_ms, 60000);
    assert_int_equal(copies.max_loss_ms, 90000);
    assert_true(copies.manual);
}

static void test_snapshots_need_no_copies(void **state)
{
    (void)state;
    struct copies_spec copies = read_copies(DB "data: {snapshots: 3}\n");

    assert_int_equal(copies.count, 0);
    assert_int_equal(copies.snapshots, 3);
}

static void test_a_data_directory_with_copies_is_state(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "service: db\nrun: {exec: [db]}\ndata: {copies: 1}\n",
        "service: db\nrun: {image: db}\nmounts: [{slot: s, at: /s}]\ndata: {snapshots: 1}\n"};

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        struct reading r;
        struct service_file file;

        reading_begin(&r, texts[i]);
        assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), 0);
        assert_int_equal(file.specs[0].data, DATA_KIND_PERSISTENT);
        reading_end(&r);
    }
}

static void test_mistakes(void **state)
{
    (void)state;
    refuse(DB "data: {copies: 1, snapshot: 3}\n", "4:19: ");
    refuse(DB "data: {snapshot: 3}\n", "4:8: ");
    refuse(DB "data: {copies: 0}\n", "4:16: data.copies");
    refuse(DB "data: {copies: 4}\n", "4:16: data.copies");
    refuse(DB "data: {every: 10s}\n", "4:15: data.every: needs `copies`");
    refuse(DB "data: {snapshots: 0}\n", "4:7: data.snapshots");
    refuse(DB "data: {copies: 1, every: 500ms}\n", "4:26: data.every");
    refuse(DB "data: {copies: 1, max_loss: 39s}\n", "4:29: data.max_loss: must be at least");
    refuse(DB "data: {copies: 1, failover: sometimes}\n", "4:29: data.failover");
    refuse(DB "data: {copies: 1, state: 1h}\n", "4:19: ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_defaults),
                                       cmocka_unit_test(test_every_key),
                                       cmocka_unit_test(test_snapshots_need_no_copies),
                                       cmocka_unit_test(test_a_data_directory_with_copies_is_state),
                                       cmocka_unit_test(test_mistakes)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
