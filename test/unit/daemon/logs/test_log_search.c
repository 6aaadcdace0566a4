#include "test.h"

#include "daemon/logs/log_search.h"
#include "lib/base/rng.h"
#include "stored_output.h"

#include <string.h>

#define LINES 12000

struct printed {
    uint64_t offset;
    int64_t at_ms;
    enum log_stream stream;
    bool marked; /* it contains "needle" */
};

static void print_lines(const char *run, struct rng *rng, uint64_t size, struct printed *lines)
{
    static const char *const marked[] = {"needle", "\033[1;31mnee\033[0mdle\033[K", "\033[needle"};
    static const char *const others[] = {"", "nee\033dle", "\033[31"};
    struct outlog *o = stored_open(run, 1, &(struct run_source){.logs.size_bytes = size});
    struct printed at = {.at_ms = STORED_T0};
    struct buf line = {0};

    for (size_t i = 0; i < LINES; i++, at.offset += line.len) {
        at.at_ms += rng_below(rng, 10) == 0;
        at.stream = rng_below(rng, 10) ? LOG_STREAM_STDOUT : LOG_STREAM_STDERR;
        at.marked = rng_below(rng, 7) == 0;
        buf_reset(&line);
        buf_printf(&line, "%*s\n", (int)rng_below(rng, rng_below(rng, 500) ? 100 : 30000),
                   (at.marked ? marked : others)[i % 3]);
        outlog_write(o, at.stream, buf_bytes(&line), at.at_ms);
        lines[i] = at;
    }
    buf_deinit(&line);
    outlog_close(o);
}

static bool is_expected(const struct printed *p, const struct effect_read_log *e, uint64_t first)
{
    return p->offset >= first && p->at_ms >= e->since_ms &&
           (!e->query.until_ms || p->at_ms <= e->query.until_ms) &&
           (!e->query.stream || p->stream == e->query.stream) && (!e->query.grep.len || p->marked);
}

/* Pages through all results in the request's direction. Returns the end of the gap, if one is reported. */
static uint64_t collect(const char *dir, struct effect_read_log e, struct buf *offsets)
{
    uint64_t first = 0;

    for (bool more = true; more;) {
        struct event_log_read read = {0};
        struct arena mem = {0};

        log_search(dir, &e, &read, &mem);
        assert_true(read.has_page && !read.why.len);
        assert_true(!e.query.tail_lines || read.page.records_n <= e.query.tail_lines + 1);
        for (uint32_t i = 0; i < read.page.records_n; i++) {
            const struct log_record *r =
                &read.page.records[e.query.tail_lines ? read.page.records_n - 1 - i : i];

            if (r->gap)
                first = r->offset + r->gap_bytes;
            else
                buf_append(offsets, &r->offset, sizeof(r->offset));
        }
        e.offset = e.query.tail_lines ? read.offset : read.next;
        more = read.page.more;
        arena_deinit(&mem);
    }
    return first;
}

static void assert_search(const char *dir, const struct effect_read_log *e,
                          const struct printed *lines)
{
    struct buf found = {0}, expected = {0};
    uint64_t first = collect(dir, *e, &found);

    for (size_t i = 0; i < LINES; i++) {
        const struct printed *p = &lines[e->query.tail_lines ? LINES - 1 - i : i];

        if (is_expected(p, e, first))
            buf_append(&expected, &p->offset, sizeof(p->offset));
    }
    assert_int_equal(found.len, expected.len);
    assert_true(bytes_equal(buf_bytes(&found), buf_bytes(&expected)));
    buf_deinit(&found);
    buf_deinit(&expected);
}

/* Each matching line is found once and in order, or lies in a gap that is reported. */
static void pages_add_up_to_the_matching_lines(void **state)
{
    static struct printed lines[LINES];
    struct rng rng;

    for (uint64_t seed = 1; seed <= 4; seed++) {
        rng_seed(&rng, seed);
        print_lines(*state, &rng, seed % 2 ? 0 : 600000, lines);
        for (int round = 0; round < 25; round++) {
            struct effect_read_log e = {.has_query = true};

            e.since_ms = rng_below(&rng, 2) ? lines[rng_below(&rng, LINES)].at_ms : 0;
            e.query = (struct log_query){
                .exact_offset = !e.since_ms,
                .tail_lines = rng_below(&rng, 2) ? 100 + (uint32_t)rng_below(&rng, 5000) : 0,
                .until_ms = rng_below(&rng, 2) ? lines[rng_below(&rng, LINES)].at_ms : 0,
                .grep = bytes_str(rng_below(&rng, 2) ? "ne+dle$" : ""),
                .stream = (enum log_stream)rng_below(&rng, 3),
                .page_bytes = (uint32_t)rng_below(&rng, 300000)};
            assert_search(stored_dir(*state, 1), &e, lines);
        }
        rundir_remove(stored_dir(*state, 1));
    }
}

static void assert_refused(const char *dir, const char *grep, const char *cause)
{
    struct effect_read_log e = {.has_query = true,
                                .query = {.exact_offset = true, .grep = bytes_str(grep)}};
    struct event_log_read read = {0};
    struct arena mem = {0};

    log_search(dir, &e, &read, &mem);
    assert_true(read.bad_query);
    assert_non_null(strstr(arena_str(&mem, read.why), cause));
    arena_deinit(&mem);
}

static void a_wrong_or_endless_expression_is_refused(void **state)
{
    struct outlog *o = stored_open(*state, 1, &(struct run_source){0});

    outlog_write(o, LOG_STREAM_STDOUT,
                 bytes_str("aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!b\n"), STORED_T0);
    outlog_close(o);
    assert_refused(stored_dir(*state, 1), "(", "not a regular expression");
    assert_refused(stored_dir(*state, 1), "(a+)+b", "too many steps");
}

/* What clients of earlier releases ask for. */
static void bytes_are_stamped_at_the_start_of_each_line(void **state)
{
    struct outlog *o = stored_open(*state, 1, &(struct run_source){0});
    struct event_log_read read = {0};
    struct arena mem = {0};

    outlog_write(o, LOG_STREAM_STDOUT, bytes_str("one\ntw"), STORED_T0);
    outlog_write(o, LOG_STREAM_STDOUT, bytes_str("o\nthree\n"), STORED_T0 + 5);
    outlog_close(o);
    log_search(stored_dir(*state, 1), &(struct effect_read_log){.offset = 1, .timestamps = true},
               &read, &mem);
    assert_string_equal(arena_str(&mem, read.data),
                        "ne\n2023-11-14T22:13:20.000Z two\n2023-11-14T22:13:20.005Z three\n");
    assert_int_equal(read.offset, 1);
    assert_int_equal(read.next, 14);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_RUN(pages_add_up_to_the_matching_lines),
        WITH_RUN(a_wrong_or_endless_expression_is_refused),
        WITH_RUN(bytes_are_stamped_at_the_start_of_each_line),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
