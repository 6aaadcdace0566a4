#include "test.h"

#include "daemon/supervise/log_times.h"
#include "rig.h"
#include "runtime/outlog.h"

#include <stdlib.h>
#include <string.h>

static void write_at(struct outlog *log, const char *text, int64_t wall_ms)
{
    outlog_write(log, text, strlen(text), wall_ms);
}

/* Returns the offset at which to read on. */
static uint64_t read_stamped(const char *dir, uint64_t offset, struct buf *out)
{
    struct outlog_from from = {.offset = offset, .exact = true};
    struct buf plain = {0};
    uint64_t next;

    assert_int_equal(outlog_read(dir, &from, &plain, &offset, &next), 0);
    next = offset + log_times_add(out, dir, offset, buf_bytes(&plain));
    buf_deinit(&plain);
    return next;
}

static void a_line_has_the_time_of_its_first_byte(void **state)
{
    char *dir = rig_folder();
    struct outlog *log = outlog_open(dir, 1000, 4);
    struct buf out = {0};

    (void)state;
    write_at(log, "a\nb", 1001);
    uint64_t next = read_stamped(dir, 0, &out);

    write_at(log, "c", 1002);
    write_at(log, "d\n\n", 1003);
    write_at(log, "e\n", 86400004);
    (void)read_stamped(dir, next, &out);
    assert_string_equal(buf_cstr(&out), "1970-01-01T00:00:01.001Z a\n"
                                        "1970-01-01T00:00:01.001Z bcd\n"
                                        "1970-01-01T00:00:01.003Z \n"
                                        "1970-01-02T00:00:00.004Z e\n");
    outlog_close(log);
    buf_deinit(&out);
    rig_remove(dir);
    free(dir);
}

/* A line a millisecond, in several files: the index stays bounded, and no line is lost between two answers. */
static void a_flood_of_short_lines_is_bounded(void **state)
{
    enum {
        LINES = 30000,
        FILE_BYTES = 16000,
        STAMPED = sizeof("1970-01-01T00:00:00.000Z x\n") - 1
    };
    char *dir = rig_folder();
    struct outlog *log = outlog_open(dir, FILE_BYTES, 4);
    struct buf out = {0}, moments = {0};
    size_t total = 0;

    (void)state;
    for (int i = 1; i <= LINES; i++)
        write_at(log, "x\n", i);
    outlog_moments(dir, 0, 1, &moments);
    assert_in_range(moments.len, FILE_BYTES, FILE_BYTES + FILE_BYTES / 10);
    for (uint64_t next = 0; next < (uint64_t)2 * LINES; buf_reset(&out)) {
        next = read_stamped(dir, next, &out);
        assert_in_range(out.len, 1, OUTLOG_READ_MAX);
        total += out.len;
    }
    assert_int_equal(total, (size_t)LINES * STAMPED);
    outlog_close(log);
    buf_deinit(&out);
    buf_deinit(&moments);
    rig_remove(dir);
    free(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_has_the_time_of_its_first_byte),
        cmocka_unit_test(a_flood_of_short_lines_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
