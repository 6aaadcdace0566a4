/* Generated WAL, whose records cross pages and segments. long_postgres_restore.py reads that of real servers. */
#include "workload/storage/wal_marks.h"

#include "../../daemon/store/temp_dir.h"
#include "lib/base/mem.h"
#include "lib/base/rng.h"
#include "test.h"
#include "workload/runtime/wal_records.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define SEGMENT_BYTES (UINT32_C(1) << 20)
#define FIRST_LSN     (UINT64_C(7) << 32)
#define WAL_BYTES     (4 * SEGMENT_BYTES)
#define EPOCH_MS      INT64_C(946684800000)
#define COMMITS_MAX   4096
#define SEEDS         12

enum { XLOG = 0, XACT = 1, HEAP = 10, ONLINE_CHECKPOINT = 0x10, SWITCH = 0x40 };
enum { CONTINUES = 0x1, OVERWRITES = 0x8 };

/* Commit k is at k + 1 ms after PostgreSQL's epoch. */
struct server {
    uint8_t wal[WAL_BYTES];
    size_t at;
    uint64_t previous, commits[COMMITS_MAX];
    uint32_t commits_n;
    uint16_t next_page_flags;
    struct postgres_control control;
    struct rng rng;
    struct temp_dir temp;
    int dir;
};

static void begin_page(struct server *s, uint16_t flags, uint32_t remaining)
{
    uint16_t start[] = {0xd110, flags};
    uint32_t sizes[] = {SEGMENT_BYTES, WAL_PAGE_BYTES};
    uint64_t lsn = FIRST_LSN + s->at;

    memcpy(s->wal + s->at, start, sizeof(start));
    memcpy(s->wal + s->at + 8, &lsn, sizeof(lsn));
    memcpy(s->wal + s->at + 16, &remaining, sizeof(remaining));
    if (s->at % SEGMENT_BYTES == 0)
        memcpy(s->wal + s->at + 32, sizes, sizeof(sizes));
    s->at += s->at % SEGMENT_BYTES ? 24 : 40;
}

static uint64_t append(struct server *s, uint8_t manager, uint8_t info, const void *data,
                       size_t size)
{
    static uint8_t record[24 + 3 * WAL_PAGE_BYTES];
    uint32_t length = 24 + (uint32_t)size;

    memcpy(record, &length, sizeof(length));
    memcpy(record + 8, &s->previous, sizeof(s->previous));
    record[16] = info;
    record[17] = manager;
    memcpy(record + 24, data, size);
    uint32_t crc = ~wal_records_update_checksum(wal_records_update_checksum(UINT32_MAX, data, size),
                                                record, 20);

    memcpy(record + 20, &crc, sizeof(crc));
    if (s->at % WAL_PAGE_BYTES == 0)
        begin_page(s, s->next_page_flags, 0);
    s->next_page_flags = 0;
    s->previous = FIRST_LSN + s->at;
    for (uint32_t done = 0; done < length; s->wal[s->at++] = record[done++]) {
        if (s->at % WAL_PAGE_BYTES == 0)
            begin_page(s, CONTINUES, length - done);
    }
    s->at += (8 - s->at % 8) % 8;
    return s->previous;
}

static void change_rows(struct server *s, size_t size)
{
    static uint8_t data[3 * WAL_PAGE_BYTES];

    rng_bytes(&s->rng, data, size);
    (void)append(s, HEAP, 0, data, size);
}

/* Some have a replication origin, and a long header. */
static void commit(struct server *s)
{
    uint8_t data[24] = {255, 8};
    int64_t us = (s->commits_n + 1) * INT64_C(1000) - (int64_t)rng_below(&s->rng, 1000);
    bool is_long = rng_below(&s->rng, 4) == 0;

    if (is_long)
        memcpy(data, (uint8_t[]){253, 1, 0, 254, 16, 0, 0, 0}, 8);
    memcpy(data + (is_long ? 8 : 2), &us, sizeof(us));
    s->commits[s->commits_n++] = append(s, XACT, is_long ? 0xb0 : 0, data, is_long ? 24 : 10);
}

static void checkpoint(struct server *s)
{
    s->control.checkpoint = append(s, XLOG, ONLINE_CHECKPOINT, "checkpoint", 10);
}

static void work(struct server *s, size_t bytes)
{
    for (size_t end = s->at + bytes; s->at < end;) {
        change_rows(s, rng_below(&s->rng, rng_below(&s->rng, 4) ? 100 : 3 * WAL_PAGE_BYTES));
        if (rng_below(&s->rng, 2))
            commit(s);
    }
}

/* Only the first page of a record reaches the disk. */
static void crash(struct server *s)
{
    uint64_t previous = s->previous;

    change_rows(s, 2 * WAL_PAGE_BYTES);
    size_t page = (s->previous - FIRST_LSN) / WAL_PAGE_BYTES * WAL_PAGE_BYTES + WAL_PAGE_BYTES;

    memset(s->wal + page, 0, s->at - page);
    s->at = page;
    s->previous = previous;
    s->next_page_flags = OVERWRITES;
}

static void switch_segment(struct server *s)
{
    (void)append(s, XLOG, SWITCH, "", 0);
    s->at += (SEGMENT_BYTES - s->at % SEGMENT_BYTES) % SEGMENT_BYTES;
}

static struct wal_name name_segment(size_t index)
{
    return wal_format_name(1, FIRST_LSN + index * SEGMENT_BYTES, SEGMENT_BYTES, "");
}

static void flush(const struct server *s)
{
    for (size_t i = 0; i < WAL_BYTES / SEGMENT_BYTES; i++) {
        int fd = openat(s->dir, name_segment(i).s, O_WRONLY | O_CREAT, 0600);

        assert_int_equal(write(fd, s->wal + i * SEGMENT_BYTES, SEGMENT_BYTES), SEGMENT_BYTES);
        close(fd);
    }
}

static struct server *start_server(uint64_t seed)
{
    struct server *s = mem_alloc(sizeof(*s));

    rng_seed(&s->rng, seed);
    temp_dir_create(&s->temp);
    s->dir = open(s->temp.path, O_RDONLY | O_DIRECTORY);
    s->control.timeline = 1;
    checkpoint(s);
    return s;
}

static void stop_server(struct server *s)
{
    close(s->dir);
    temp_dir_remove(&s->temp);
    mem_free(s);
}

static struct wal_mark take_mark(struct server *s)
{
    struct wal_mark mark;

    flush(s);
    assert_true(wal_marks_find(&mark, s->dir, &s->control));
    assert_int_equal(mark.end, FIRST_LSN + s->at);
    return mark;
}

static void test_a_replay_stops_at_the_last_commit_up_to_its_time(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct server *s = start_server(seed);
        struct wal_mark next;
        struct wal_stop stop;

        work(s, rng_below(&s->rng, SEGMENT_BYTES));
        struct wal_mark base = take_mark(s);
        uint32_t first = s->commits_n;

        work(s, 100000);
        crash(s);
        work(s, 100000);
        switch_segment(s);
        checkpoint(s);
        work(s, 100000);
        flush(s);
        assert_true(wal_marks_find_after(&next, s->dir, &s->control, &base));
        assert_true(next.end == FIRST_LSN + s->at && next.time_ms == EPOCH_MS + s->commits_n);
        assert_true(wal_marks_verify(s->dir, &next));
        for (uint32_t ms = first; ms < s->commits_n + 20;
             ms += 1 + (uint32_t)rng_below(&s->rng, 10)) {
            uint32_t count = ms < s->commits_n ? ms : s->commits_n;

            assert_true(wal_marks_find_stop(&stop, s->dir, &base, next.end, EPOCH_MS + ms));
            assert_int_equal(stop.lsn, count > first ? s->commits[count - 1] : 0);
        }
        stop_server(s);
    }
}

static void test_another_history_in_the_same_segments_continues_no_mark(void **state)
{
    (void)state;
    struct server *a = start_server(1), *b = start_server(1);
    struct wal_mark next;
    struct wal_stop stop;

    work(a, 50000);
    work(b, 50000);
    struct wal_mark common = take_mark(a);

    (void)append(a, XACT, 0, (uint8_t[10]){255, 8, 1}, 10);
    (void)append(b, XACT, 0, (uint8_t[10]){255, 8, 2}, 10);
    change_rows(a, 50); /* the last records are identical */
    change_rows(b, 50);
    struct wal_mark abandoned = take_mark(a);

    work(b, 50000);
    flush(b);
    assert_true(wal_marks_find_after(&next, b->dir, &b->control, &common));
    assert_false(wal_marks_find_after(&next, b->dir, &b->control, &abandoned));
    assert_false(wal_marks_find_stop(&stop, b->dir, &abandoned, next.end, INT64_MAX));
    b->control.timeline = 2;
    assert_false(wal_marks_find_after(&next, b->dir, &b->control, &common));
    stop_server(a);
    stop_server(b);
}

static void test_a_gap_or_damage_is_not_taken_for_the_end(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct server *s = start_server(seed);
        struct wal_mark base = take_mark(s), next;
        struct wal_stop stop;

        work(s, 2 * SEGMENT_BYTES + 1000);
        checkpoint(s);
        uint64_t end = take_mark(s).end;

        if (seed % 2) {
            s->wal[s->commits[s->commits_n / 2] - FIRST_LSN] ^= (uint8_t)(1 << seed % 8);
            flush(s);
        } else {
            assert_int_equal(unlinkat(s->dir, name_segment(1).s, 0), 0);
        }
        assert_false(wal_marks_find_after(&next, s->dir, &s->control, &base));
        assert_false(wal_marks_find_stop(&stop, s->dir, &base, end, INT64_MAX));
        assert_true(wal_marks_find_stop(&stop, s->dir, &base, end, EPOCH_MS + 1));
        assert_int_equal(stop.lsn, s->commits[0]);
        stop_server(s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_replay_stops_at_the_last_commit_up_to_its_time),
        cmocka_unit_test(test_another_history_in_the_same_segments_continues_no_mark),
        cmocka_unit_test(test_a_gap_or_damage_is_not_taken_for_the_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
