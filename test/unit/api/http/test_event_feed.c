#include "api/model/event_feed.h"

#include "api/http/http_stream.h"
#include "stand.h"
#include "test.h"

#include <stdio.h>
#include <string.h>

#define QUESTION 7u /* the request's number */

static struct stand s;
static struct http_stream *stream;
static struct http_stream_message m;

static int begin(void **state)
{
    (void)state;
    stand_init(&s);
    return 0;
}

static int end(void **state)
{
    (void)state;
    http_stream_free(stream);
    stream = NULL;
    buf_deinit(&m.json);
    m = (struct http_stream_message){0};
    stand_deinit(&s);
    return 0;
}

/* The peer answers with events of these positions. */
static void tell(uint64_t first, uint64_t last)
{
    static struct event_info list[2 * EVENT_FEED_MAX];
    struct events answer = {.events = list};
    struct buf payload = {0};

    for (uint64_t at = first; at <= last; at++)
        list[answer.events_n++] = (struct event_info){
            .position = at, .type = bytes_str("placed"), .subject = bytes_str("web")};
    events_encode(&payload, &answer);
    s.happenings.pending = QUESTION;
    assert_true(event_feed_receive(&s.happenings, QUESTION, WIRE_EVENTS, buf_bytes(&payload)));
    buf_deinit(&payload);
}

static void follow(const char *after)
{
    char target[100];

    snprintf(target, sizeof(target), "/api/v1/changes?events&after=%s", after);
    assert_int_equal(stand_get(&s, target), 0);
    assert_int_equal(s.x.state, EXCHANGE_STREAMING);
    http_stream_free(stream);
    stream = s.x.stream;
    s.x.stream = NULL;
}

static uint64_t next(const char *name)
{
    buf_deinit(&m.json);
    m = (struct http_stream_message){0};
    assert_true(http_stream_next(stream, &m));
    assert_string_equal(m.name, name);
    return m.position;
}

static bool has_more(void)
{
    buf_deinit(&m.json);
    m = (struct http_stream_message){0};
    return http_stream_next(stream, &m);
}

static void new_subscriber_receives_only_later_events(void **state)
{
    (void)state;
    follow("");
    assert_false(has_more());
    tell(40, 40); /* where it stands */
    uint64_t at = next("begin");

    assert_false(has_more());
    tell(41, 42);
    assert_int_equal(next("happened"), at + 1);
    assert_non_null(strstr(buf_cstr(&m.json), "\"subject\":\"web\""));
    assert_int_equal(next("happened"), at + 2);
    assert_false(has_more());
}

static void resumed_subscriber_misses_nothing(void **state)
{
    (void)state;
    char after[24];

    follow("now");
    tell(1, 1);
    snprintf(after, sizeof(after), "%llu", (unsigned long long)next("begin"));
    tell(2, 4);
    follow(after);
    next("happened");
    next("happened");
    next("happened");
    assert_false(has_more());
}

static void subscriber_is_notified_of_missed_events(void **state)
{
    (void)state;
    follow("");
    tell(1, 1);
    next("begin");
    tell(2, EVENT_FEED_MAX + 9);
    next("begin");
    assert_false(has_more());
    tell(EVENT_FEED_MAX + 50, EVENT_FEED_MAX + 50); /* the peer has dropped some */
    next("begin");
    follow("12"); /* of an earlier start */
    next("begin");
}

static void services_that_change_in_lookups_are_named(void **state)
{
    (void)state;
    struct lookup_endpoint e = stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_PASSING);

    follow("");
    tell(1, 1);
    next("begin");
    stand_tell(&s, "db", &e, 1);
    stand_tell(&s, "db", &e, 0);
    assert_int_equal(next("changed"), 0); /* no position */
    assert_non_null(strstr(buf_cstr(&m.json), "\"service\":\"db\""));
    assert_false(has_more());
}

static void peer_is_not_polled_without_subscribers(void **state)
{
    (void)state;
    assert_int_equal(event_feed_deadline(&s.happenings), KITH_NEVER);
    follow("");
    assert_int_equal(event_feed_deadline(&s.happenings), s.hub.now_us);
    http_stream_free(stream);
    stream = NULL;
    assert_int_equal(event_feed_deadline(&s.happenings), KITH_NEVER);
}

static void unrelated_responses_are_ignored(void **state)
{
    (void)state;
    assert_false(event_feed_receive(&s.happenings, 0, WIRE_EVENTS, (struct bytes){0}));
    s.happenings.pending = QUESTION;
    assert_false(event_feed_receive(&s.happenings, QUESTION + 1, WIRE_EVENTS, (struct bytes){0}));
}

static void events_cannot_be_combined_with_other_subscriptions(void **state)
{
    (void)state;
    assert_int_equal(stand_get(&s, "/api/v1/changes?events&service=web"), 400);
    assert_int_equal(stand_get(&s, "/api/v1/changes?events&members"), 400);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(new_subscriber_receives_only_later_events, begin, end),
        cmocka_unit_test_setup_teardown(resumed_subscriber_misses_nothing, begin, end),
        cmocka_unit_test_setup_teardown(subscriber_is_notified_of_missed_events, begin, end),
        cmocka_unit_test_setup_teardown(services_that_change_in_lookups_are_named, begin, end),
        cmocka_unit_test_setup_teardown(peer_is_not_polled_without_subscribers, begin, end),
        cmocka_unit_test_setup_teardown(unrelated_responses_are_ignored, begin, end),
        cmocka_unit_test_setup_teardown(events_cannot_be_combined_with_other_subscriptions, begin,
                                        end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
