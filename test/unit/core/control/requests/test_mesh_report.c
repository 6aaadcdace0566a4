#include "core/control/requests/mesh_report.h"
#include "core/state/journal.h"

#include "test.h"

static void tell(struct mesh_report *m, struct turn *t, const struct mesh_info *all, uint32_t n)
{
    struct buf out = {0};

    mesh_status_encode(&out, &(struct mesh_status){.services = all, .services_n = n});
    t->now_us += KITH_SEC;
    mesh_report_update(m, buf_bytes(&out), t);
    buf_deinit(&out);
}

static void the_begin_and_the_end_of_a_fallback_are_events(void **unused)
{
    (void)unused;
    struct turn t = {.journal = journal_new(), .now_us = KITH_SEC};
    struct mesh_report m = {0};
    struct mesh_info well = {.service = bytes_str("shop")}, ill = well,
                     other = {.service = bytes_str("web")};
    struct events events;
    struct arena mem = {0};

    ill.fallback_active = true;
    tell(&m, &t, (struct mesh_info[]){well, other}, 2);
    tell(&m, &t, (struct mesh_info[]){other, ill}, 2);
    tell(&m, &t, (struct mesh_info[]){ill, other}, 2);
    journal_read(t.journal, 0, 10, &events, &mem);
    assert_int_equal(events.events_n, 1);
    assert_true(bytes_equal_str(events.events[0].type, "falls-back"));
    assert_true(bytes_equal_str(events.events[0].subject, "shop"));
    tell(&m, &t, (struct mesh_info[]){well, other}, 2);
    tell(&m, &t, &ill, 1);
    tell(&m, &t, NULL, 0); /* the service is no longer used on this host */
    journal_read(t.journal, 0, 10, &events, &mem);
    assert_int_equal(events.events_n, 4);
    assert_true(bytes_equal_str(events.events[1].type, "answers-again"));
    assert_true(bytes_equal_str(events.events[2].type, "falls-back"));
    assert_true(bytes_equal_str(events.events[3].type, "answers-again"));
    arena_deinit(&mem);
    mesh_report_deinit(&m);
    journal_free(t.journal);
}

static uint64_t sample_errors(struct mesh_report *m, struct turn *t, const struct mesh_info *s)
{
    struct metric_value values[MESH_REPORT_SERIES];
    struct arena mem = {0};

    tell(m, t, s, 1);
    assert_int_equal(mesh_report_sample(m, t->now_us, values, &mem), MESH_REPORT_SERIES);
    assert_true(bytes_equal_str(values[1].series, "service/shop/errors"));
    arena_deinit(&mem);
    return values[1].value;
}

/* The host may get no further request, while other hosts already serve the new instance. */
static void an_outage_without_requests_ends_with_a_new_endpoint(void **unused)
{
    (void)unused;
    struct turn t = {.journal = journal_new(), .now_us = KITH_SEC};
    struct mesh_report m = {0};
    struct mesh_endpoint endpoint = {.instance = {{1}}};
    struct mesh_info shop = {
        .service = bytes_str("shop"), .endpoints = &endpoint, .endpoints_n = 1};

    for (shop.requests = shop.errors = 1; shop.requests <= 3; shop.errors = ++shop.requests)
        assert_int_equal(sample_errors(&m, &t, &shop), 100000);
    shop.requests = shop.errors = 3;
    assert_int_equal(sample_errors(&m, &t, &shop), METRIC_UNKNOWN);
    shop.endpoints_n = 0;
    assert_int_equal(sample_errors(&m, &t, &shop), METRIC_UNKNOWN);
    shop.requests = shop.errors = 4; /* it fails just before the new instance is up */
    shop.endpoints_n = 1;
    endpoint.instance.b[0] = 2;
    assert_int_equal(sample_errors(&m, &t, &shop), 100000);
    assert_int_equal(sample_errors(&m, &t, &shop), 0);
    mesh_report_deinit(&m);
    journal_free(t.journal);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_begin_and_the_end_of_a_fallback_are_events),
        cmocka_unit_test(an_outage_without_requests_ends_with_a_new_endpoint),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
