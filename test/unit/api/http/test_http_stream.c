#include "api/http/http_stream.h"

#include "stand.h"
#include "test.h"

#include <string.h>

static struct stand s;
static struct http_stream *stream;
static struct http_stream_message m;

static void tell(const char *name, unsigned number)
{
    struct lookup_endpoint e = stand_endpoint(number, &stand_a, ENDPOINT_HEALTH_PASSING);

    stand_tell(&s, name, &e, 1);
}

static int begin(void **state)
{
    (void)state;
    stand_init(&s);
    stream = NULL;
    tell("api", 1);
    tell("web", 2);
    return 0;
}

static int end(void **state)
{
    (void)state;
    http_stream_free(stream);
    buf_deinit(&m.json);
    stand_deinit(&s);
    return 0;
}

static void follow(const char *target)
{
    http_stream_free(stream);
    assert_int_equal(stand_get(&s, target), 0);
    assert_int_equal(s.x.state, EXCHANGE_STREAMING);
    stream = s.x.stream;
    s.x.stream = NULL;
}

/* The next message's name, and its service if it is about one: "service web". */
static const char *next(void)
{
    static char text[64];
    json_t *json;

    buf_deinit(&m.json);
    m = (struct http_stream_message){0};
    if (!http_stream_next(stream, &m))
        return "nothing";
    json = json_loadb((const char *)m.json.data, m.json.len, 0, NULL);
    assert_non_null(json);
    const char *service = json_string_value(json_object_get(json, "service"));

    snprintf(text, sizeof(text), "%s%s%s", m.name, service ? " " : "", service ? service : "");
    json_decref(json);
    return text;
}

static void stream_sends_a_snapshot_and_then_changes(void **state)
{
    (void)state;
    follow("/api/v1/changes");
    assert_string_equal(next(), "begin");
    assert_string_equal(next(), "members");
    assert_int_equal(m.position, 0); /* a client that disconnects here must start over */
    assert_string_equal(next(), "service api");
    assert_string_equal(next(), "service web");
    assert_string_equal(next(), "whole");
    assert_true(m.position > 0);
    assert_string_equal(next(), "nothing");
    tell("web", 3);
    tell("api", 4);
    tell("web", 5); /* what it was in between nobody hears of */
    stand_tell_member(&s, &stand_b, MEMBER_STATE_DEAD, "b");
    assert_string_equal(next(), "service api");
    assert_string_equal(next(), "service web");
    assert_non_null(strstr(buf_cstr(&m.json), "8005"));
    assert_string_equal(next(), "members");
    assert_string_equal(next(), "nothing");
}

static void changes_during_the_snapshot_follow_it(void **state)
{
    (void)state;
    follow("/api/v1/changes");
    next();
    next();
    assert_string_equal(next(), "service api");
    tell("api", 3);
    stand_tell_gone(&s, "web");
    assert_string_equal(next(), "whole");
    assert_string_equal(next(), "service api");
    assert_string_equal(next(), "service web");
    assert_non_null(strstr(buf_cstr(&m.json), "\"endpoints\":[]"));
    assert_string_equal(next(), "nothing");
}

static void only_subscribed_changes_wake_the_stream(void **state)
{
    (void)state;
    int owner;

    follow("/api/v1/changes?service=web&service=none&after=now");
    assert_string_equal(next(), "nothing");
    http_stream_watch(stream, &owner);
    tell("api", 3);
    stand_tell_member(&s, &stand_b, MEMBER_STATE_DEAD, "b");
    assert_int_equal(s.woken, 0);
    assert_string_equal(next(), "nothing");
    tell("none", 4);
    assert_int_equal(s.woken, 1);
    assert_string_equal(next(), "service none");
    http_stream_watch(stream, &owner); /* still waiting for the other one */
    tell("web", 5);
    assert_int_equal(s.woken, 2);
    assert_string_equal(next(), "service web");
    follow("/api/v1/changes?members&after=now");
    http_stream_watch(stream, &owner);
    tell("web", 6);
    assert_int_equal(s.woken, 2);
    stand_tell_member(&s, &stand_b, MEMBER_STATE_ALIVE, "b");
    assert_int_equal(s.woken, 3);
    assert_string_equal(next(), "members");
}

static void resumed_stream_sends_missed_changes(void **state)
{
    (void)state;
    char target[64];

    follow("/api/v1/changes?after=now");
    tell("api", 3);
    assert_string_equal(next(), "service api");
    snprintf(target, sizeof(target), "/api/v1/changes?after=%llu", (unsigned long long)m.position);
    tell("web", 4);
    follow(target);
    assert_string_equal(next(), "service web");
    assert_string_equal(next(), "nothing");
}

/* The position is from a previous run or another peer, so the removals since then are unknown. */
static void unknown_position_restarts_with_a_snapshot(void **state)
{
    (void)state;
    follow("/api/v1/changes?after=999");
    assert_string_equal(next(), "begin");
    follow("/api/v1/changes?after=99999999");
    assert_string_equal(next(), "begin");
    assert_int_equal(stand_get(&s, "/api/v1/changes?after=x"), 400);
}

static void subscriptions_per_stream_are_limited(void **state)
{
    (void)state;
    struct buf target = {0};

    buf_str(&target, "/api/v1/changes?service=a");
    for (unsigned i = 1; i < STREAM_SERVICES_MAX; i++)
        buf_str(&target, "&service=a");
    follow(buf_cstr(&target));
    buf_str(&target, "&service=a");
    assert_int_equal(stand_get(&s, buf_cstr(&target)), 400);
    buf_deinit(&target);
}

static void stream_end_includes_a_reason(void **state)
{
    (void)state;
    follow("/api/v1/changes?after=now");
    http_stream_end(stream, "enough");
    assert_string_equal(next(), "end");
    assert_non_null(strstr(buf_cstr(&m.json), "enough"));
    assert_true(http_stream_has_ended(stream));
    tell("web", 3);
    assert_string_equal(next(), "nothing");
}

/* An empty list would wrongly mean that nothing exists. */
static void read_error_ends_the_stream(void **state)
{
    (void)state;
    follow("/api/v1/changes?service=web");
    next();
    s.problem = 1;
    assert_string_equal(next(), "end");
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(stream_sends_a_snapshot_and_then_changes),
        CASE(changes_during_the_snapshot_follow_it),
        CASE(only_subscribed_changes_wake_the_stream),
        CASE(resumed_stream_sends_missed_changes),
        CASE(unknown_position_restarts_with_a_snapshot),
        CASE(subscriptions_per_stream_are_limited),
        CASE(stream_end_includes_a_reason),
        CASE(read_error_ends_the_stream),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
