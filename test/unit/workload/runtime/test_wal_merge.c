#include "workload/runtime/wal_merge.h"

#include "test.h"
#include "wal_writer.h"
#include "workload/runtime/wal_records.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define SEEDS 12

struct fixture {
    struct wal_writer writer;
    const char *top, *wal, *received;
    struct wal_merge merge;
    struct buf why;
    struct arena mem;
};

static void set_up(struct fixture *f, uint64_t seed)
{
    *f = (struct fixture){0};
    rng_seed(&f->writer.rng, seed);
    wal_writer_add(&f->writer, WRITER_SEGMENT + WRITER_SEGMENT / 3);
    if (seed % 2)
        wal_writer_switch(&f->writer);
    wal_writer_add(&f->writer, 2 * WRITER_SEGMENT);
    f->top = wal_writer_make_directory(&f->mem);
    f->wal = arena_printf(&f->mem, "%s/wal", f->top);
    f->received = arena_printf(&f->mem, "%s/received", f->top);
    wal_writer_run("mkdir %s %s", f->wal, f->received);
    f->merge =
        (struct wal_merge){open(f->wal, O_RDONLY), open(f->received, O_RDONLY), &f->mem, &f->why};
}

static void tear_down(struct fixture *f)
{
    wal_writer_run("rm -r %s", f->top);
    close(f->merge.wal);
    close(f->merge.received);
    buf_deinit(&f->writer.stream);
    buf_deinit(&f->why);
    arena_deinit(&f->mem);
}

/* At least a page, so that the position is not in the padding after a switch or at the start of a segment. */
static size_t draw_position(struct fixture *f, size_t from)
{
    size_t at;

    do
        at = from + rng_below(&f->writer.rng, f->writer.stream.len - from);
    while (at % WRITER_SEGMENT < WAL_PAGE_BYTES || at % WAL_PAGE_BYTES < 64 ||
           !f->writer.stream.data[at - at % WAL_PAGE_BYTES]);
    return at;
}

static void test_the_longer_of_snapshot_and_receiver_wins(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fixture f;

        set_up(&f, seed);
        size_t taken = draw_position(&f, 0);
        size_t received = draw_position(&f, seed % 3 ? taken - taken % WRITER_SEGMENT : 0);

        wal_writer_save(&f.writer, f.wal, 0, taken, "");
        wal_writer_save(&f.writer, f.received, taken < received ? taken : received, received,
                        WAL_RECEIVING);
        if (wal_merge_check(&f.merge) != WAL_MERGE_OK || wal_merge_apply(&f.merge) != WAL_MERGE_OK)
            fail_msg("seed %d: %s", (int)seed, buf_cstr(&f.why));
        assert_true(wal_writer_matches(&f.writer, f.wal, 0, taken > received ? taken : received));
        tear_down(&f);
    }
}

static void expect_refusal(struct fixture *f, const char *reason)
{
    assert_int_equal(wal_merge_check(&f->merge), WAL_MERGE_INCOMPLETE);
    if (!strstr(buf_cstr(&f->why), reason))
        fail_msg("%s", buf_cstr(&f->why));
    tear_down(f);
}

static void test_incomplete_wal_is_refused(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 2);
    wal_writer_save(&f.writer, f.wal, 0, 100000, "");
    expect_refusal(&f, "is missing");

    set_up(&f, 2);
    wal_writer_save(&f.writer, f.wal, 0, 100000, "");
    wal_writer_save(&f.writer, f.received, WRITER_SEGMENT, f.writer.stream.len, WAL_RECEIVING);
    expect_refusal(&f, "has a gap at 0/FFE00000");

    set_up(&f, 2);
    wal_writer_save(&f.writer, f.wal, 0, 100000, "");
    f.writer.stream.data[24] ^= 1;
    wal_writer_save(&f.writer, f.received, 0, 200000, WAL_RECEIVING);
    expect_refusal(&f, "of another database");

    set_up(&f, 2);
    wal_writer_save(&f.writer, f.wal, 0, 100000, "");
    memset(f.writer.stream.data + WRITER_SEGMENT / 2, 0, WRITER_SEGMENT / 2);
    wal_writer_save(&f.writer, f.received, 0, f.writer.stream.len, WAL_RECEIVING);
    expect_refusal(&f, "is damaged");
}

static uint64_t find_damage(const struct buf *stream, size_t length)
{
    struct wal_records reader = {.lsn = WRITER_START, .segment_bytes = WRITER_SEGMENT};

    for (size_t at = 0; at < length + 4 * WAL_PAGE_BYTES; at += WAL_PAGE_BYTES) {
        uint8_t page[WAL_PAGE_BYTES] = {0};

        if (at < length)
            memcpy(page, stream->data + at,
                   length - at < sizeof(page) ? length - at : sizeof(page));
        wal_records_add_page(&reader, page);
    }
    return reader.damaged_lsn;
}

static void test_truncation_is_no_damage_and_a_changed_byte_is(void **state)
{
    (void)state;
    struct wal_writer w = {0};
    unsigned changed = 0;

    rng_seed(&w.rng, 1);
    wal_writer_add(&w, 12 * WAL_PAGE_BYTES);
    size_t end = w.stream.len;

    wal_writer_add(&w, 1);
    for (unsigned k = 0; k < 300; k++) {
        size_t at = rng_below(&w.rng, end);

        if (at % WAL_PAGE_BYTES < 40)
            continue;
        assert_int_equal(find_damage(&w.stream, at), 0);
        /* The body of a record repeats one byte. */
        if (!w.stream.data[at] || w.stream.data[at] != w.stream.data[at - 1] ||
            w.stream.data[at] != w.stream.data[at - 2])
            continue;
        w.stream.data[at] ^= 0x10;
        assert_in_range(find_damage(&w.stream, w.stream.len), WRITER_START + 1, WRITER_START + at);
        w.stream.data[at] ^= 0x10;
        changed++;
    }
    assert_true(changed > 200);
    buf_deinit(&w.stream);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_longer_of_snapshot_and_receiver_wins),
        cmocka_unit_test(test_incomplete_wal_is_refused),
        cmocka_unit_test(test_truncation_is_no_damage_and_a_changed_byte_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
