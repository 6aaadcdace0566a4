#include "daemon/telemetry/telemetry.h"

#include <string.h>

#include "test.h"

#define LINE                                                                                       \
    "web web - 200 -- 0 9 us 0 1 _ 4bf92f3577b34da6a3ce929d0e0e4736:00f067aa0ba902b7:-:1000:474554:-:-:2F 2000"

static void the_queue_of_spans_is_bounded(void **state)
{
    (void)state;
    /* With a problem, every attempt fails without a connection. */
    const struct effect on = {.kind = EFFECT_TELEMETRY,
                              .telemetry = {.settings = {.traces = true, .sample_ppm = 5},
                                            .problem = bytes_str("no secret")}};
    const size_t fit = TELEMETRY_SPANS_BYTES / strlen(LINE);
    struct telemetry *t = telemetry_new("");
    struct telemetry_status status;
    struct arena mem = {0};
    uint32_t ppm;

    assert_false(telemetry_get_sample_rate(t, &ppm) || telemetry_poll(t, &status, &mem));
    telemetry_handle_effect(t, &on);
    assert_true(telemetry_get_sample_rate(t, &ppm) && ppm == 5);
    for (size_t i = 0; i < 3 * fit; i++)
        telemetry_queue_span(t, bytes_str(LINE));
    assert_true(telemetry_poll(t, &status, &mem));
    assert_int_equal(status.exports_n, 1);
    /* The thread may hold one queue's worth. */
    assert_in_range(status.exports[0].dropped, fit, 3 * fit - fit * 9 / 10);
    assert_true(status.exports[0].sent == 0 && status.exports[0].error.len > 0);
    telemetry_handle_effect(t, &(struct effect){.kind = EFFECT_TELEMETRY});
    assert_true(telemetry_poll(t, &status, &mem) && status.exports_n == 0);
    assert_false(telemetry_get_sample_rate(t, &ppm));
    telemetry_free(t);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_queue_of_spans_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
