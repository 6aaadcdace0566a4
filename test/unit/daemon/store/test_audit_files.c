#include "core/audit/audit_check.h"
#include "daemon/store/audit_files.h"
#include "lib/os/file.h"
#include "temp_dir.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"

#define DAY_MS INT64_C(86400000)

static struct story {
    struct arena mem;
    struct temp_dir data;
    const char *dir;
    struct audit_chain chain;
    struct effect_audit effect; /* retention settings */
    struct buf lines;           /* that are not filed */
    int64_t now_ms;
    uint64_t astray; /* the next filing is to say so */
} s;

static int begin(void **state)
{
    (void)state;
    s = (struct story){.now_ms = 1000 * DAY_MS, .effect.head = bytes_str("a head\n")};
    temp_dir_create(&s.data);
    s.dir = arena_printf(&s.mem, "%s/audit", s.data.path);
    return 0;
}

static int end(void **state)
{
    buf_deinit(&s.lines);
    arena_deinit(&s.mem);
    temp_dir_remove(&s.data);
    (void)state;
    return 0;
}

static void write_lines(unsigned count, const char *who)
{
    while (count--)
        audit_line_write(&s.lines, &s.chain,
                         &(struct audit_entry){.wall_ms = s.now_ms,
                                               .verb = bytes_str("scale"),
                                               .who = bytes_str(who)});
}

/* Returns from which line on the log is to be kept. */
static uint64_t give(void)
{
    struct audit_files_added added;

    s.effect.lines = buf_bytes(&s.lines);
    assert_int_equal(audit_files_add(s.dir, &s.effect, s.now_ms, &added), 0);
    assert_int_equal(added.out_of_sequence, s.astray);
    s.astray = 0;
    return added.kept_from;
}

/* As the machine does: what is too old goes once a line says so. */
static void file(void)
{
    for (uint64_t kept_from; (kept_from = give()) > s.effect.retain_from;) {
        buf_reset(&s.lines);
        s.effect.retain_from = kept_from;
        audit_line_write(&s.lines, &s.chain,
                         &(struct audit_entry){.wall_ms = s.now_ms,
                                               .verb = bytes_str(AUDIT_VERB_ROTATE),
                                               .kept_from = kept_from});
    }
    buf_reset(&s.lines);
}

struct found {
    uint64_t count, first, last, bytes, bad;
};

static struct found find(struct get_audit question)
{
    struct audit_check check = {0};
    struct found ret = {0};
    struct audit_page page;
    struct audit_line line;
    struct buf lines = {0};
    uint32_t wanted = question.tail_lines;

    do {
        assert_int_equal(audit_files_read(&page, &lines, s.dir, &question), 0);
        for (struct bytes text; audit_line_next(&page.lines, &text); ret.count++) {
            assert_true(audit_line_read(&line, text));
            assert_true(!ret.count || (wanted ? line.number < ret.last : line.number > ret.last));
            ret.first = ret.count ? ret.first : line.number;
            ret.last = line.number;
            ret.bytes += text.len;
            audit_check_line(&check, text);
        }
        question.tail_lines = wanted ? wanted - (uint32_t)ret.count : 0;
        question.file = page.file;
        question.offset = page.offset;
    } while (page.file && (!wanted || question.tail_lines));
    audit_check_end(&check);
    ret.bad = check.bad_line;
    audit_check_deinit(&check);
    buf_deinit(&lines);
    return ret;
}

static struct found all(void)
{
    struct found ret = find((struct get_audit){.part = AUDIT_PART_ALL});

    assert_int_equal(ret.bad, 0);
    assert_int_equal(ret.last, s.chain.number);
    return ret;
}

static void lines_replayed_after_a_crash_are_stored_once(void **state)
{
    const char *path = arena_printf(&s.mem, "%s/0000000000000001.jsonl", s.dir);
    struct buf last = {0};

    (void)state;
    assert_int_equal(all().count, 0);
    write_lines(3, "ada");
    for (size_t cut = 0; cut <= s.lines.len; cut += s.lines.len / 12) {
        (void)give();
        assert_int_equal(truncate(path, (off_t)cut), 0);
        assert_int_equal(find((struct get_audit){.part = AUDIT_PART_ALL}).bad, 0);
        (void)give();
        assert_int_equal(all().count, 3);
    }
    size_t before = s.lines.len;

    write_lines(1, "ada");
    (void)give();
    assert_int_equal(all().count, 4);
    assert_int_equal(audit_files_read_last(&last, s.dir), 0);
    assert_true(
        bytes_equal(buf_bytes(&last), bytes_of(s.lines.data + before, s.lines.len - before)));
    buf_deinit(&last);
}

static void size_limit_is_enforced(void **state)
{
    (void)state;
    s.effect.size_bytes = 64 << 10;
    for (unsigned round = 0; round < 4; round++) {
        write_lines(300, "ada");
        file();
        assert_in_range(all().bytes, 48 << 10, 64 << 10);
    }
    assert_int_equal(all().first, s.effect.retain_from);
}

static void age_limit_is_enforced(void **state)
{
    (void)state;
    s.effect.age_ms = 8 * DAY_MS;
    for (unsigned day = 0; day < 12; day++, s.now_ms += DAY_MS + 1) {
        write_lines(2, "ada");
        file();
    }
    assert_int_equal(find((struct get_audit){.caller = bytes_str("ada")}).count, 2 * 8);
    s.now_ms += 8 * DAY_MS;
    file();
    assert_int_equal(all().count, 1); /* which says so */
}

static void paging_returns_each_line_once_in_both_directions(void **state)
{
    (void)state;
    s.effect.size_bytes = 10 * AUDIT_FILES_PAGE;
    write_lines(1, "bob");
    write_lines(4000, "ada");
    s.now_ms += 1000;
    write_lines(2000, "ada");
    file();
    assert_true(all().bytes > 2 * AUDIT_FILES_PAGE);
    assert_int_equal(find((struct get_audit){.tail_lines = 9000}).count, 6001);
    assert_int_equal(find((struct get_audit){.tail_lines = 3}).last, 5999);
    assert_int_equal(find((struct get_audit){.tail_lines = 3, .caller = bytes_str("bob")}).count,
                     1);
    assert_int_equal(find((struct get_audit){.since_ms = s.now_ms}).first, 4002);
    assert_int_equal(find((struct get_audit){.since_ms = s.now_ms, .tail_lines = 9000}).count,
                     2000);
}

static void errors_are_reported(void **state)
{
    struct audit_page page;
    struct buf lines = {0};
    struct audit_files_added added;

    (void)state;
    write_lines(1, "ada");
    s.effect.lines = buf_bytes(&s.lines);
    assert_int_equal(file_write(s.dir, bytes_str("a file"), 0600), 0);
    assert_int_equal(audit_files_add(s.dir, &s.effect, s.now_ms, &added), -ENOTDIR);
    assert_int_equal(unlink(s.dir), 0);
    file();
    assert_int_equal(audit_files_read(&page, &lines, s.dir, &(struct get_audit){.file = 7}),
                     AUDIT_FILES_ROTATED);
    buf_deinit(&lines);
}

static void sequence_mismatch_is_reported_once(void **state)
{
    (void)state;
    write_lines(3, "ada");
    file();
    write_lines(2, "lost");
    buf_reset(&s.lines);
    write_lines(2, "ada");
    s.astray = 6;
    (void)give();
    file();
    assert_int_equal(rename(s.dir, arena_printf(&s.mem, "%s.away", s.dir)), 0);
    write_lines(1, "ada");
    s.astray = 8;
    file();
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(lines_replayed_after_a_crash_are_stored_once),
        STORY(size_limit_is_enforced),
        STORY(age_limit_is_enforced),
        STORY(paging_returns_each_line_once_in_both_directions),
        STORY(errors_are_reported),
        STORY(sequence_mismatch_is_reported_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
