/* Metrics from a server's monitoring endpoints. The fixtures have the fields common to nats-server 2.9 and 2.10. */
#include "addons/bus/server/bus_metrics.h"

#include "core/control/services/bus_series.h"

#include "test.h"

#define ABSENT (-2)
#define GAP    (-1)

static struct arena mem;
static struct bus_metrics figures;
static struct history_values sample;

static int end(void **state)
{
    (void)state;
    bus_metrics_deinit(&figures);
    arena_deinit(&mem);
    return 0;
}

static json_t *stream(const char *name, const char *retention, int messages, int last)
{
    return json_pack("{s:s, s:{s:s}, s:{s:s}, s:{s:i, s:i, s:i}}", "name", name, "cluster",
                     "leader", "kith-nats-1", "config", "retention", retention, "state", "messages",
                     messages, "bytes", 50 * messages, "last_seq", last);
}

static json_t *with(json_t *object, const char *name, const char *text)
{
    assert_int_equal(json_object_set_new(object, name, json_loads(text, 0, NULL)), 0);
    return object;
}

static json_t *jsz_of(json_t *streams)
{
    return json_pack("{s:i, s:{s:i}, s:[{s:s, s:o}]}", "storage", 250, "config", "max_storage",
                     1000, "account_details", "name", "APP", "stream_detail", streams);
}

static void take(json_t *streams, int at_s)
{
    json_t *jsz = jsz_of(streams), *varz = json_pack("{s:i}", "connections", 7);

    sample = bus_metrics_sample(&figures, jsz, varz, at_s * KITH_SEC, &mem);
    json_decref(jsz);
    json_decref(varz);
}

static int64_t value(const char *series)
{
    for (uint32_t i = 0; i < sample.series_n; i++) {
        if (bytes_equal_str(sample.series[i].series, series))
            return (int64_t)sample.series[i].values[0] - 1;
    }
    return ABSENT;
}

static void queue_messages_count_as_waiting_or_in_flight(void **state)
{
    (void)state;
    const char *workers =
        "[{\"num_ack_pending\": 3, \"num_pending\": 0}, {\"num_ack_pending\": 1}]";

    take(json_pack("[o, o, o]",
                   with(stream("mail", "workqueue", 10, 90), "consumer_detail", workers),
                   with(stream("late", "workqueue", 2, 90), "consumer_detail", workers),
                   stream("ORDERS", "limits", 5, 5)),
         10);
    assert_int_equal(value("queue/mail/waiting"), 6000);
    assert_int_equal(value("queue/mail/taken"), 4000);
    assert_int_equal(value("queue/mail/bytes"), 500);
    assert_int_equal(value("queue/late/waiting"), 0);
    assert_int_equal(value("stream/ORDERS/messages"), 5000);
    assert_int_equal(value("stream/mail/messages"), ABSENT);
    assert_int_equal(value("connections"), 7000);
    assert_int_equal(value("store"), 250);
    assert_int_equal(value("store_used"), 25000);
}

static void consumers_led_by_another_server_are_queried(void **state)
{
    (void)state;
    const char *two =
        "[{\"name\": \"a\", \"num_ack_pending\": 1, \"cluster\": {\"leader\": \"here\"}},"
        "{\"name\": \"b\", \"num_ack_pending\": 0, \"cluster\": {\"leader\": \"there\"}}]";
    json_t *jsz = jsz_of(
        json_pack("[o, o]", with(stream("mail", "workqueue", 10, 90), "consumer_detail", two),
                  with(stream("empty", "workqueue", 0, 90), "consumer_detail", two)));
    json_t *varz = json_pack("{s:s}", "server_name", "here");
    json_t *info = json_pack("{s:i}", "num_ack_pending", 4);
    struct bus_workers workers[BUS_METRICS_WORKERS];

    assert_int_equal(bus_metrics_list_remote(workers, jsz, varz, &mem), 1);
    assert_string_equal(workers[0].subject, "$JS.API.CONSUMER.INFO.mail.b");
    bus_metrics_set_inflight(workers, NULL);
    sample = bus_metrics_sample(&figures, jsz, varz, KITH_SEC, &mem);
    assert_int_equal(value("queue/mail/waiting"), GAP);
    assert_int_equal(value("queue/empty/waiting"), 0);
    bus_metrics_set_inflight(workers, info);
    sample = bus_metrics_sample(&figures, jsz, varz, KITH_SEC, &mem);
    assert_int_equal(value("queue/mail/taken"), 5000);
    assert_int_equal(value("queue/mail/waiting"), 5000);
    json_decref(jsz);
    json_decref(varz);
    json_decref(info);
}

static int64_t rate_at(int at_s, int last, const char *cluster)
{
    take(json_pack("[o]", with(stream("S", "limits", 1, last), "cluster", cluster)), at_s);
    return value("stream/S/in");
}

static void rate_stays_continuous_across_a_leader_change(void **state)
{
    (void)state;
    const char *one = "{\"leader\": \"kith-nats-0\"}", *other = "{\"leader\": \"kith-nats-2\"}";

    assert_int_equal(rate_at(10, 1000, one), GAP);
    assert_int_equal(rate_at(20, 1025, one), 2500);
    assert_int_equal(rate_at(40, 1045, other), 1000);
    assert_int_equal(rate_at(50, 1045, "{\"name\": \"kith\"}"), GAP); /* it is cut off */
    assert_int_equal(value("stream/S/messages"), GAP);
    assert_int_equal(rate_at(60, 9000, one), GAP); /* and has caught up */
    assert_int_equal(rate_at(70, 3, one), GAP);    /* the stream was recreated */
    assert_int_equal(rate_at(80, 3, one), 0);
}

static bool lacks_dead(int messages, int last)
{
    json_t *jsz = jsz_of(json_pack("[o, o]", stream("mail", "workqueue", 0, 0),
                                   stream("DEAD", "limits", messages, last)));
    bool ret = bus_metrics_need_dead_count(&figures, jsz);

    json_decref(jsz);
    return ret;
}

static int64_t dead_by(const char *answer)
{
    json_t *info = json_loads(answer, 0, NULL);

    bus_metrics_count_dead(&figures, info);
    json_decref(info);
    take(json_pack("[o]", stream("mail", "workqueue", 0, 0)), 10);
    return value("queue/mail/dead");
}

static void dead_letters_are_counted_when_they_have_changed(void **state)
{
    (void)state;
    assert_false(lacks_dead(0, 0));
    take(json_pack("[o]", stream("mail", "workqueue", 0, 0)), 10);
    assert_int_equal(value("queue/mail/dead"), 0);
    assert_true(lacks_dead(12, 12));
    assert_int_equal(dead_by("no answer"), GAP);
    assert_true(lacks_dead(12, 12));
    assert_int_equal(
        dead_by("{\"state\": {\"num_subjects\": 2, \"subjects\": {\"dead.mail.w.a\": 2}}}"), GAP);
    assert_int_equal(
        dead_by("{\"state\": {\"num_subjects\": 3, \"subjects\": {\"dead.mail.w.a\": 2, "
                "\"dead.mail.w-low.b\": 3, \"dead.mails.w.a\": 7}}}"),
        5000);
    assert_false(lacks_dead(12, 12));
    assert_true(lacks_dead(11, 12)); /* one was brought back */
}

static void queues_have_priority_at_the_series_limit(void **state)
{
    (void)state;
    static const char *const none[] = {"KITH-LATER", "KV_KITH-RULES", "$MQTT_msgs", "a/b", ""};
    json_t *all = json_pack("[o, o]", stream("A", "limits", 1, 1), stream("DEAD", "limits", 1, 1));

    for (unsigned i = BUS_SERIES_STREAMS; i > 0; i--)
        json_array_append_new(all, stream(arena_printf(&mem, "q%02u", i), "workqueue", 1, 1));
    for (size_t i = 0; i < sizeof(none) / sizeof(*none); i++)
        json_array_append_new(all, stream(none[i], "workqueue", 1, 1));
    take(all, 10);
    assert_true(sample.series_n <= BUS_SERIES_MAX);
    assert_int_equal(value("stream/DEAD/messages"), 1000);
    assert_int_equal(value("queue/q39/waiting"), 1000);
    assert_int_equal(value("queue/q40/waiting"), ABSENT);
    assert_int_equal(value("stream/A/messages"), ABSENT);
    assert_int_equal(value("left_out"), 2000);
}

static void an_account_without_a_limit_is_read(void **state)
{
    (void)state;
    json_t *jsz = bus_metrics_parse_page(
        "\r\n\r\n{\"account_details\": [{\"name\": \"APP\", \"reserved_storage\": 18446744073709551615, "
        "\"stream_detail\": [{\"name\": \"S\", \"state\": {\"bytes\": 9000000001}}]}]}");

    sample = bus_metrics_sample(&figures, jsz, NULL, KITH_SEC, &mem);
    assert_int_equal(value("stream/S/bytes"), 9000000001);
    json_decref(jsz);
}

static void pages_of_another_shape_give_no_streams(void **state)
{
    (void)state;
    take(json_loads("[7, null, {\"name\": 3}, []]", 0, NULL), 10);
    assert_int_equal(sample.series_n, 4);
    sample = bus_metrics_sample(&figures, NULL, NULL, 20 * KITH_SEC, &mem);
    assert_int_equal(value("store_used"), GAP);
    assert_int_equal(value("connections"), GAP);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(queue_messages_count_as_waiting_or_in_flight, end),
        cmocka_unit_test_teardown(consumers_led_by_another_server_are_queried, end),
        cmocka_unit_test_teardown(rate_stays_continuous_across_a_leader_change, end),
        cmocka_unit_test_teardown(dead_letters_are_counted_when_they_have_changed, end),
        cmocka_unit_test_teardown(queues_have_priority_at_the_series_limit, end),
        cmocka_unit_test_teardown(an_account_without_a_limit_is_read, end),
        cmocka_unit_test_teardown(pages_of_another_shape_give_no_streams, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
