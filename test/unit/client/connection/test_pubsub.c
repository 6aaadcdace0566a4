#include "client/connection/pubsub.h"
#include "staged.h"
#include "test.h"

#include <stdio.h>

static void lines_are_batched_and_the_last_needs_no_newline(void **state)
{
    struct staged *s = *state;
    struct pubsub_totals totals;
    struct publish first;

    assert_non_null(freopen(staged_write(s, "input", "a\n\nb"), "r", stdin));
    stage_say(&s->stage, WIRE_PUBLISH, WIRE_PUBLISHED, &(struct published){.accepted = 2});
    stage_say(&s->stage, WIRE_PUBLISH, WIRE_PUBLISHED, &(struct published){.dropped = 1});
    stage_start(&s->stage);
    assert_int_equal(
        pubsub_publish(&s->conn, &(struct pubsub_source){.topic = "news", .lines = true}, &totals),
        KITH_DONE);
    assert_int_equal(totals.accepted, 2);
    assert_int_equal(totals.dropped, 1);
    assert_int_equal(staged_count(s, WIRE_PUBLISH), 2);
    stage_asked(&s->stage, WIRE_PUBLISH, &first, &s->mem);
    assert_int_equal(first.payloads_n, 2);
    assert_int_equal(first.payloads[1].len, 0);
}

static void a_timeout_fails_only_if_a_count_was_missed(void **state)
{
    struct staged *s = *state;
    struct pubsub_subscriber subscriber = {
        .patterns = (const char *[]){"news"}, .patterns_n = 1, .timeout_ms = 1};

    stage_say(&s->stage, WIRE_SUBSCRIBE, WIRE_SUBSCRIBED, &(struct subscribed){.subscription = 1});
    stage_start(&s->stage);
    assert_int_equal(pubsub_subscribe(&s->conn, &subscriber), KITH_DONE);
    subscriber.count = 1;
    assert_int_equal(pubsub_subscribe(&s->conn, &subscriber), KITH_FAILED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(lines_are_batched_and_the_last_needs_no_newline),
        STAGED_TEST(a_timeout_fails_only_if_a_count_was_missed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
