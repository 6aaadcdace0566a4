/* When a job without a result counts as deleted. */
#include "addons/bus/jobs/job_search.h"

#include "test.h"

#define EMPTY ((struct queue_contents){.is_known = true, .first_seq = 8, .last_seq = 7})

static struct job_searches searches;
static struct missing_result job;

static void ask_first(bool is_delayed)
{
    static uint64_t random;
    struct job_origin origin = {result_id_hash_queue("shop:mail"), is_delayed};

    job = (struct missing_result){.id = result_id_make(bytes_str("shop"), 1, ++random, origin),
                                  .origin = origin,
                                  .read_us = KITH_HOUR};
    assert_false(job_search_is_gone(&searches, &job, NULL));
}

/* The report takes a second, and begins `began_us` after the last read. The next read follows 10 s after that one. */
static bool is_gone_with(const char *queue, struct queue_contents contents, kith_time began_us)
{
    json_t *report = queue_report_new();

    queue_report_add(report, &(struct reported_queue){.name = queue, .contents = contents});
    queue_report_set_exhaustive(report, job.read_us + began_us, job.read_us + began_us + KITH_SEC);
    job.read_us += 10 * KITH_SEC;
    bool ret = job_search_is_gone(&searches, &job, report);

    json_decref(report);
    return ret;
}

static bool is_gone(struct queue_contents contents)
{
    return is_gone_with("shop:mail", contents, KITH_SEC);
}

static struct queue_contents holding(uint64_t first, uint64_t last, uint64_t delayed)
{
    return (struct queue_contents){true, last + 1 - first, first, last, delayed};
}

static void only_a_report_between_the_first_and_the_last_read_counts(void **state)
{
    (void)state;
    json_t *partial = queue_report_new();

    ask_first(/* is_delayed= */ false);
    assert_false(is_gone_with("shop:mail", EMPTY, -KITH_SEC));
    assert_false(is_gone_with("shop:mail", EMPTY, 10 * KITH_SEC));
    assert_false(job_search_is_gone(&searches, &job, partial));
    assert_false(is_gone((struct queue_contents){0}));
    assert_true(is_gone(EMPTY));
    json_decref(partial);
}

static void a_job_is_gone_with_its_queue(void **state)
{
    (void)state;
    ask_first(/* is_delayed= */ false);
    assert_true(is_gone_with("shop:other", holding(1, 5, 5), KITH_SEC));
}

static void a_busy_queue_must_pass_the_job(void **state)
{
    (void)state;
    ask_first(/* is_delayed= */ false);
    assert_false(is_gone(holding(3, 7, 1)));
    assert_false(is_gone(holding(7, 20, 1)));
    assert_true(is_gone(holding(8, 30, 1)));
}

static void a_delayed_job_enters_its_queue_later(void **state)
{
    (void)state;
    ask_first(/* is_delayed= */ true);
    assert_false(is_gone(holding(8, 7, 1)));
    assert_false(is_gone(holding(8, 8, 0)));
    assert_true(is_gone(holding(9, 9, 1)));
}

static void a_retried_job_has_a_new_number(void **state)
{
    (void)state;
    ask_first(/* is_delayed= */ false);
    assert_false(is_gone(holding(3, 7, 0)));
    job.record_seq = 4;
    job.is_reopened = true;
    assert_false(is_gone(EMPTY));
    assert_false(is_gone(EMPTY));
    job.read_us += KITH_MIN;
    assert_false(is_gone(holding(8, 8, 0)));
    assert_true(is_gone(holding(9, 8, 0)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_report_between_the_first_and_the_last_read_counts),
        cmocka_unit_test(a_job_is_gone_with_its_queue),
        cmocka_unit_test(a_busy_queue_must_pass_the_job),
        cmocka_unit_test(a_delayed_job_enters_its_queue_later),
        cmocka_unit_test(a_retried_job_has_a_new_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
