#include "test.h"

#include "../../daemon/rig.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/rng.h"
#include "workload/runtime/outlog.h"
#include "workload/runtime/outlog_reader.h"
#include "workload/runtime/rundir.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define SMALL (64 << 10)
#define T0    INT64_C(1700000000000)

static int make_directory(void **state)
{
    *state = rig_temp_dir();
    return 0;
}

static int remove_directory(void **state)
{
    rig_remove(*state);
    free(*state);
    return 0;
}

static struct outlog *open_log(const char *dir, uint64_t size, int64_t age_ms, int64_t wall_ms)
{
    struct outlog *o = outlog_open(dir, &(struct logs_spec){size, age_ms * 1000, false}, wall_ms);

    assert_non_null(o);
    return o;
}

static void print(struct outlog *o, enum log_stream stream, const char *text, int64_t wall_ms)
{
    outlog_write(o, stream, bytes_str(text), wall_ms);
}

/* Each record as STREAM@TIME:TEXT| or as [GAP BYTES]|, with times from T0. */
static void assert_records(const char *dir, int64_t hold_ms, const char *expected)
{
    struct outlog_reader r;
    struct log_record record;
    struct buf found = {0};

    assert_true(outlog_reader_open(&r, dir));
    r.now_ms = hold_ms;
    while (outlog_reader_next(&r, &record) > 0) {
        if (record.gap)
            buf_printf(&found, "[%s %d]|", log_gap_name(record.gap), (int)record.gap_bytes);
        else
            buf_printf(&found, "%s@%d:" BYTES_FMT "|", log_stream_name(record.stream),
                       (int)(record.time_ms - T0), BYTES_ARG(record.text));
    }
    assert_string_equal(buf_cstr(&found), expected);
    buf_deinit(&found);
    outlog_reader_close(&r);
}

static uint64_t disk_bytes(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY);
    struct outlog_segments s = outlog_segments_list(fd);
    uint64_t total = 0;

    for (size_t i = 0; i < s.count; i++)
        total += outlog_segment_disk_bytes(&s.items[i]);
    mem_free(s.items);
    close(fd);
    return total;
}

static void lines_keep_their_stream_and_time(void **state)
{
    struct outlog *o = open_log(*state, 0, 0, T0);

    print(o, LOG_STREAM_STDOUT, "a\nb", T0);
    print(o, LOG_STREAM_STDOUT, "c\nprogress", T0 + 1);
    print(o, LOG_STREAM_STDERR, "oops\n", T0 + 2);
    print(o, LOG_STREAM_STDOUT, "dies here", T0 + 3);
    outlog_close(o);
    o = open_log(*state, 0, 0, T0 + 4);
    print(o, LOG_STREAM_STDOUT, "again\n", T0 + 4);
    outlog_close(o);
    assert_records(
        *state, 0,
        "stdout@0:a\n|stdout@0:bc\n|stdout@1:progress|stderr@2:oops\n|stdout@3:dies here|"
        "stdout@4:again\n|");
}

static void restarts_use_up_no_retention(void **state)
{
    struct outlog_reader r;

    for (int start = 0; start < 500; start++) {
        struct outlog *o = open_log(*state, SMALL, 0, T0 + start);

        print(o, LOG_STREAM_STDERR, start ? "lock file exists\n" : "the cause\n", T0 + start);
        outlog_close(o);
    }
    assert_true(outlog_reader_open(&r, *state));
    assert_int_equal(r.first, 0);
    assert_int_equal(r.end, 10 + 499 * 17);
    outlog_reader_close(&r);
}

static void an_unfinished_line_is_withheld_for_a_while(void **state)
{
    struct outlog *o = open_log(*state, 0, 0, T0);

    print(o, LOG_STREAM_STDOUT, "done\nPassword: ", T0);
    assert_records(*state, T0 + OUTLOG_HOLD_MS - 1, "stdout@0:done\n|");
    assert_records(*state, T0 + OUTLOG_HOLD_MS, "stdout@0:done\n|stdout@0:Password: |");
    outlog_close(o);
}

static void output_expires_by_age_while_the_program_is_silent(void **state)
{
    struct outlog *o = open_log(*state, 0, 80000, T0);
    struct outlog_reader r;
    int64_t now_ms = T0;

    print(o, LOG_STREAM_STDOUT, "secret\n", T0);
    for (int wakeups = 0; outlog_due_ms(o) != INT64_MAX; wakeups++) {
        assert_true(wakeups < 3);
        assert_records(*state, 0, "stdout@0:secret\n|");
        outlog_expire(o, now_ms = outlog_due_ms(o));
    }
    assert_in_range(now_ms - T0, 80000, 90000);
    assert_records(*state, 0, "[expired 7]|");
    assert_true(outlog_reader_open(&r, *state));
    assert_int_equal(outlog_reader_since(&r, now_ms),
                     r.end); /* nothing of that period is missing */
    assert_int_equal(outlog_reader_since(&r, T0), 0);
    outlog_reader_close(&r);
    outlog_close(o);
}

static void output_that_cannot_be_written_is_one_gap(void **state)
{
    struct outlog *o = open_log(*state, 0, 0, T0);
    struct rlimit usual;

    print(o, LOG_STREAM_STDOUT, "before\n", T0);
    signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &usual);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){0, usual.rlim_max});
    for (int i = 0; i < 100; i++)
        print(o, LOG_STREAM_STDOUT, "lost\n", T0 + 1);
    setrlimit(RLIMIT_FSIZE, &usual);
    assert_records(*state, 0, "stdout@0:before\n|[unwritten 500]|");
    print(o, LOG_STREAM_STDOUT, "after\n", T0 + 2);
    assert_records(*state, 0, "stdout@0:before\n|[unwritten 500]|stdout@2:after\n|");
    outlog_close(o);
}

static void a_line_of_ten_megabytes_comes_in_bounded_parts(void **state)
{
    struct outlog *o = open_log(*state, 0, 0, T0);
    struct buf line = {0}, found = {0};
    struct outlog_reader r;
    struct log_record record;

    while (line.len < 10000000)
        buf_str(&line, "\xe2\x82\xac");
    outlog_write(o, LOG_STREAM_STDOUT, buf_bytes(&line), T0);
    assert_true(outlog_reader_open(&r, *state));
    while (outlog_reader_next(&r, &record) > 0) {
        assert_true(record.text.len <= LOG_RECORD_TEXT_MAX && wire_text_ok(record.text));
        assert_true(r.text.cap <= 2 * OUTLOG_READ_MAX);
        buf_append(&found, record.text.data, record.text.len);
    }
    assert_true(bytes_equal(buf_bytes(&found), buf_bytes(&line)));
    buf_reset(&found);
    assert_int_equal(outlog_reader_read(&r, 1, &found), 1);
    assert_int_equal(found.len, OUTLOG_READ_MAX);
    assert_int_equal(outlog_reader_tail(&r, 3), line.len - 3);
    outlog_reader_close(&r);
    outlog_close(o);
    buf_deinit(&line);
    buf_deinit(&found);
}

static void the_files_of_earlier_releases_are_read_and_continued(void **state)
{
    const uint64_t marks[] = {100, T0, 104, T0 + 10000};

    assert_int_equal(
        rundir_write(*state, "out-00000000000000000100", bytes_str("one\ntwo\n"), false), 0);
    assert_int_equal(
        rundir_write(*state, "at-00000000000000000100", bytes_of(marks, sizeof(marks)), false), 0);
    struct outlog *o = open_log(*state, 0, 0, T0 + 20000);

    print(o, LOG_STREAM_STDERR, "three\n", T0 + 20000);
    outlog_close(o);
    assert_records(*state, 0,
                   "[expired 100]|combined@0:one\n|combined@10000:two\n|stderr@20000:three\n|");
}

static void a_directory_without_output_is_reported(void **state)
{
    struct outlog_reader r;

    assert_false(outlog_reader_open(&r, *state));
    assert_false(outlog_reader_open(&r, "/no/such/directory"));
    assert_null(outlog_open("/no/such/directory", &(struct logs_spec){0}, T0));
}

/* ---- properties ---- */

struct printed_byte {
    uint8_t value, stream;
    int32_t at_ms;
};

static void print_random(struct outlog *o, struct rng *rng, int64_t wall_ms, struct buf *model)
{
    uint8_t chunk[20000];
    size_t len = 1 + rng_below(rng, rng_below(rng, 20) ? 300 : sizeof(chunk));
    enum log_stream stream = rng_below(rng, 4) ? LOG_STREAM_STDOUT : LOG_STREAM_STDERR;

    rng_bytes(rng, chunk, len);
    outlog_write(o, stream, bytes_of(chunk, len), wall_ms);
    for (size_t i = 0; i < len; i++)
        buf_append(model,
                   &(struct printed_byte){chunk[i], (uint8_t)stream, (int32_t)(wall_ms - T0)},
                   sizeof(struct printed_byte));
}

static void assert_as_printed(const char *dir, const struct buf *model, int32_t since_ms,
                              uint64_t least)
{
    const struct printed_byte *bytes = (const void *)model->data;
    uint64_t total = model->len / sizeof(*bytes), next = 0;
    struct outlog_reader r;
    struct log_record record;

    assert_true(outlog_reader_open(&r, dir));
    uint64_t since = outlog_reader_since(&r, T0 + since_ms),
             until = outlog_reader_until(&r, T0 + since_ms);

    for (; outlog_reader_next(&r, &record) > 0; next += record.gap_bytes + record.text.len) {
        assert_int_equal(record.offset, next);
        assert_true(!record.gap || (record.gap == LOG_GAP_EXPIRED && next == 0));
        assert_true(record.gap || record.time_ms == T0 + bytes[next].at_ms);
        for (size_t i = 0; i < record.text.len; i++) {
            const struct printed_byte *b = &bytes[next + i];

            if (b->value != record.text.data[i] || b->stream != record.stream ||
                (b->value == '\n' && i + 1 < record.text.len) ||
                (b->at_ms >= since_ms) != (next + i >= since) ||
                (b->at_ms <= since_ms) != (next + i < until))
                fail_msg("offset %llu differs", (unsigned long long)(next + i));
        }
    }
    assert_int_equal(next, total);
    assert_true(disk_bytes(dir) <= SMALL);
    assert_true(r.first == 0 || disk_bytes(dir) >= least);
    outlog_reader_close(&r);
}

static void any_output_is_read_as_printed_within_the_retention(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        char *dir = rig_temp_dir();
        struct buf model = {0};
        struct rng rng;
        int64_t wall_ms = T0;
        struct outlog *o = open_log(dir, SMALL, 0, wall_ms);

        rng_seed(&rng, seed);
        for (int step = 1; step <= 300; step++) {
            print_random(o, &rng, wall_ms += (int64_t)rng_below(&rng, 3), &model);
            if (rng_below(&rng, 30) == 0) {
                outlog_close(o);
                o = open_log(dir, SMALL, 0, wall_ms);
            }
            if (step % 50 == 0)
                assert_as_printed(dir, &model,
                                  (int32_t)(wall_ms - T0) - (int32_t)rng_below(&rng, 60),
                                  SMALL * 3 / 4);
        }
        outlog_close(o);
        buf_deinit(&model);
        rig_remove(dir);
        free(dir);
    }
}

static void a_smaller_retention_keeps_the_newest_output(void **state)
{
    struct outlog *o = open_log(*state, 0, 0, T0);
    struct buf model = {0};
    struct rng rng;
    int step = 0;

    rng_seed(&rng, 1);
    while (++step < 1000)
        print_random(o, &rng, T0 + step, &model);
    outlog_set_retention(o, &(struct logs_spec){.size_bytes = SMALL}, T0 + step);
    for (; step < 1200; step++) {
        assert_as_printed(*state, &model, step - 20, SMALL * 5 / 8);
        print_random(o, &rng, T0 + step, &model);
    }
    outlog_close(o);
    buf_deinit(&model);
}

/* A power loss can leave anything in a file that was not synced. */
static void damaged_marks_hide_no_output(void **state)
{
    char text[3000];
    uint64_t marks[41];
    struct rng rng;

    for (uint64_t seed = 1; seed <= 500; seed++) {
        struct outlog_reader r;
        struct log_record record;
        struct buf found = {0};

        rng_seed(&rng, seed);
        rng_bytes(&rng, text, sizeof(text));
        for (size_t i = 0; i < sizeof(marks) / sizeof(*marks); i++)
            marks[i] = rng_below(&rng, 8) ? rng_below(&rng, 2 * sizeof(text)) : rng_u64(&rng);
        rundir_write(*state, outlog_data_name(0).s, bytes_of(text, sizeof(text)), false);
        rundir_write(*state, outlog_marks_name(0).s,
                     bytes_of(marks, rng_below(&rng, sizeof(marks))), false);
        assert_true(outlog_reader_open(&r, *state));
        while (outlog_reader_next(&r, &record) > 0)
            buf_append(&found, record.text.data, record.text.len);
        assert_true(bytes_equal(buf_bytes(&found), bytes_of(text, sizeof(text))));
        assert_true(outlog_reader_since(&r, 10) <= r.end && outlog_reader_until(&r, 10) <= r.end);
        outlog_reader_close(&r);
        buf_deinit(&found);
    }
}

#define IN_DIRECTORY(test) cmocka_unit_test_setup_teardown(test, make_directory, remove_directory)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_DIRECTORY(lines_keep_their_stream_and_time),
        IN_DIRECTORY(restarts_use_up_no_retention),
        IN_DIRECTORY(an_unfinished_line_is_withheld_for_a_while),
        IN_DIRECTORY(output_expires_by_age_while_the_program_is_silent),
        IN_DIRECTORY(a_smaller_retention_keeps_the_newest_output),
        IN_DIRECTORY(output_that_cannot_be_written_is_one_gap),
        IN_DIRECTORY(a_line_of_ten_megabytes_comes_in_bounded_parts),
        IN_DIRECTORY(the_files_of_earlier_releases_are_read_and_continued),
        IN_DIRECTORY(a_directory_without_output_is_reported),
        cmocka_unit_test(any_output_is_read_as_printed_within_the_retention),
        IN_DIRECTORY(damaged_marks_hide_no_output),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
