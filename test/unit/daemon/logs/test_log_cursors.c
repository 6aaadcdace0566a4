#include "test.h"

#include "daemon/logs/log_cursors.h"
#include "lib/base/rng.h"
#include "stored_output.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INSTANCES 3
#define ALL       (1 << 20)

static struct outlog *start(const char *run, unsigned n, struct logs_spec logs)
{
    return stored_open(run, n, &(struct run_source){.service = bytes_str("web"), .logs = logs});
}

static void print(struct outlog *o, const char *text, int64_t after_ms)
{
    outlog_write(o, LOG_STREAM_STDOUT, bytes_str(text), STORED_T0 + after_ms);
}

/* Reads and sends a batch. Gaps are written as [BYTES]. Returns how many count as lost. */
static uint64_t assert_batch(struct log_cursors *c, size_t bytes, const char *expected)
{
    struct log_batch batch = {0};
    struct buf found = {0};

    assert_null(log_cursors_read(c, &batch, bytes));
    for (const struct log_group *g = batch.groups; g < batch.groups + batch.count; g++) {
        for (const struct log_record *r = g->records; r < g->records + g->count; r++) {
            if (r->gap)
                buf_printf(&found, "[%d]", (int)r->gap_bytes);
            buf_append(&found, r->text.data, r->text.len);
        }
    }
    assert_string_equal(buf_cstr(&found), expected);
    log_cursors_mark_sent(c);
    buf_deinit(&found);
    arena_deinit(&batch.mem);
    return batch.gaps;
}

static bool is_woken(const struct log_cursors *c)
{
    assert_true(log_cursors_fd(c) >= 0);
    return poll(&(struct pollfd){.fd = log_cursors_fd(c), .events = POLLIN}, 1, 0) > 0;
}

static void a_sink_starts_at_its_time_and_sleeps_until_there_is_output(void **state)
{
    struct outlog *old = start(*state, 1, (struct logs_spec){0});
    struct log_cursors *c = log_cursors_new(*state, "test", STORED_T0 + 10);

    print(old, "before\n", 9);
    print(old, "after\n", 10);
    assert_batch(c, ALL, "after\n");
    assert_false(is_woken(c));
    print(old, "more\n", 11);
    assert_true(is_woken(c));
    assert_batch(c, ALL, "more\n");
    struct outlog *young = start(*state, 2, (struct logs_spec){0});

    assert_true(is_woken(c));
    print(young, "new\n", 12);
    assert_batch(c, ALL, "new\n");
    assert_false(is_woken(c));
    outlog_close(old);
    outlog_close(young);
    log_cursors_free(c);
}

static void instances_take_turns(void **state)
{
    struct outlog *chatty = start(*state, 1, (struct logs_spec){0}),
                  *quiet = start(*state, 2, (struct logs_spec){0});
    struct log_cursors *c = log_cursors_new(*state, "test", 0);

    print(chatty, "a1\na2\na3\na4\na5\n", 0);
    print(quiet, "b1\n", 0);
    assert_batch(c, 6, "a1\na2\n");
    assert_batch(c, 6, "b1\na3\n");
    outlog_close(chatty);
    outlog_close(quiet);
    log_cursors_free(c);
}

static void output_that_has_opted_out_is_never_read(void **state)
{
    struct outlog *o = start(*state, 1, (struct logs_spec){.local = true});
    struct log_cursors *c = log_cursors_new(*state, "test", 0);

    print(o, "private\n", 0);
    assert_batch(c, ALL, "");
    log_cursors_free(c);
    outlog_close(o);
    o = start(*state, 1, (struct logs_spec){0});
    print(o, "public\n", 1);
    c = log_cursors_new(*state, "test", 0);
    assert_batch(c, ALL, "public\n");
    outlog_close(o);
    log_cursors_free(c);
}

static void output_that_is_removed_unsent_is_a_gap(void **state)
{
    struct outlog *o = start(*state, 1, (struct logs_spec){0});
    struct log_cursors *c = log_cursors_new(*state, "test", 0);

    print(o, "sent\n", 0);
    assert_batch(c, ALL, "sent\n");
    log_cursors_save(c);
    print(o, "unsent\n", 1);
    assert_batch(c, ALL, "unsent\n");
    log_cursors_rewind(c);
    outlog_close(o);
    rundir_remove(stored_dir(*state, 1));
    assert_int_equal(assert_batch(c, ALL, "[7]"), 1);
    log_cursors_save(c);
    assert_batch(c, ALL, "");
    assert_false(is_woken(c));
    log_cursors_free(c);
}

/* ---- a receiver that loses what it got last, and a daemon that is killed ---- */

struct receiver {
    int stored[INSTANCES];   /* the lines that it has permanently */
    int buffered[INSTANCES]; /* with those that have not settled */
    int settling[INSTANCES];
};

static void receive_batch(struct receiver *r, const struct log_batch *batch)
{
    for (const struct log_group *g = batch->groups; g < batch->groups + batch->count; g++) {
        for (uint32_t i = 0; i < g->count; i++) {
            char *rest;
            long n = strtol((const char *)g->records[i].text.data, &rest, 10);

            assert_int_equal(strtol(rest, NULL, 10), r->buffered[n]++);
        }
    }
}

static void every_line_arrives_in_order_whatever_fails(void **state)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct log_cursors *c = log_cursors_new(*state, "test", 0);
        struct outlog *logs[INSTANCES];
        struct log_batch batch = {0};
        struct receiver r = {0};
        int printed[INSTANCES] = {0};
        struct rng rng;

        rng_seed(&rng, seed);
        for (unsigned n = 0; n < INSTANCES; n++)
            logs[n] = start(*state, n, (struct logs_spec){0});
        for (int step = 0; step < 600; step++) {
            uint64_t what = step < 500 ? rng_below(&rng, 20) : 10, n = rng_below(&rng, INSTANCES);
            char line[32];

            if (what < 10) {
                snprintf(line, sizeof(line), "%d %d\n", (int)n, printed[n]++);
                print(logs[n], line, step);
            } else if (what < 16) {
                assert_null(log_cursors_read(c, &batch, 1 + rng_below(&rng, 60)));
                if (what == 15) /* it was refused */
                    continue;
                receive_batch(&r, &batch);
                log_cursors_mark_sent(c);
            } else if (what < 18) {
                log_cursors_settle(c);
                memcpy(r.stored, r.settling, sizeof(r.stored));
                memcpy(r.settling, r.buffered, sizeof(r.stored));
            } else {
                log_cursors_rewind(c);
                if (what == 19) {
                    log_cursors_free(c);
                    c = log_cursors_new(*state, "test", 0);
                }
                memcpy(r.settling, r.stored, sizeof(r.stored));
                memcpy(r.buffered, r.stored, sizeof(r.stored));
            }
        }
        assert_memory_equal(r.buffered, printed, sizeof(printed));
        for (unsigned n = 0; n < INSTANCES; n++) {
            outlog_close(logs[n]);
            rundir_remove(stored_dir(*state, n));
        }
        arena_deinit(&batch.mem);
        log_cursors_free(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_RUN(a_sink_starts_at_its_time_and_sleeps_until_there_is_output),
        WITH_RUN(instances_take_turns),
        WITH_RUN(output_that_has_opted_out_is_never_read),
        WITH_RUN(output_that_is_removed_unsent_is_a_gap),
        WITH_RUN(every_line_arrives_in_order_whatever_fails),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
