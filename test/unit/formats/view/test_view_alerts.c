#include "formats/view/view_alerts.h"

#include "test.h"

#include <jansson.h>
#include <string.h>

static const struct alert_info infos[] = {
    {.id = {(const uint8_t *)"0123456789abcdef", 16},
     .rule = {(const uint8_t *)"short", 5},
     .subject = {(const uint8_t *)"we\nb\x1b[2J", 8},
     .severity = ALERT_SEVERITY_CRITICAL,
     .since_ms = 1767225600000,
     .text = {(const uint8_t *)"two \"are\" missing", 17},
     .advice = {(const uint8_t *)"look", 4}},
    {.rule = {(const uint8_t *)"gone", 4},
     .subject = {(const uint8_t *)"h3", 2},
     .since_ms = 1,
     .resolved_ms = 2},
};

static void test_a_webhook_has_text_and_all_alerts(void **state)
{
    (void)state;
    struct buf out = {0};

    view_alerts_write_webhook(
        &out, &(struct alert_list){.alerts = infos, .alerts_n = 2, .omitted = 9000});
    json_t *json = json_loads(buf_cstr(&out), 0, NULL);
    const char *text = json_string_value(json_object_get(json, "text"));

    assert_non_null(json);
    assert_non_null(
        strstr(text, "CRITICAL: two \"are\" missing (we\\x0ab\\x1b[2J)\nover: gone (h3)\n"));
    assert_non_null(strstr(text, "9000 more"));
    assert_int_equal(json_array_size(json_object_get(json, "alerts")), 2);
    assert_int_equal(json_integer_value(json_object_get(json, "more")), 9000);
    json_decref(json);
    buf_deinit(&out);
}

/* An alert's text must not add lines to the mail header. */
static void test_alert_text_cannot_inject_mail_headers(void **state)
{
    (void)state;
    struct buf out = {0};

    view_alerts_write_mail(&out, &(struct alert_list){.alerts = infos, .alerts_n = 2},
                           bytes_str("a@b\nBcc: c@d"));
    const char *text = buf_cstr(&out);

    assert_ptr_equal(
        strstr(text, "To: a@b?Bcc: c@d\nSubject: [kith] CRITICAL: short we?b?[2J and 1 other\n"
                     "Auto-Submitted: auto-generated\n"),
        text);
    assert_non_null(strstr(text, "\n\nCRITICAL: two \"are\" missing"));
    assert_non_null(strstr(text, "  since 2026-01-01T00:00:00.000Z\n  look\n"));
    buf_deinit(&out);
}

static void test_only_changed_alerts_are_printed_again(void **state)
{
    (void)state;
    static struct view_alerts_seen seen;
    struct alert_info now[] = {{.id = bytes_str("a")},
                               {.id = bytes_str("b")},
                               {.id = bytes_str("more")}},
                      changed[3];
    struct alert_list list = {.alerts = now, .alerts_n = 3};

    assert_int_equal(view_alerts_list_changed(&seen, &list, changed), 2);
    assert_int_equal(view_alerts_list_changed(&seen, &list, changed), 0);
    now[1].acked_by = bytes_str("ada");
    assert_int_equal(view_alerts_list_changed(&seen, &list, changed), 1);
    assert_true(bytes_equal_str(changed[0].id, "b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_webhook_has_text_and_all_alerts),
        cmocka_unit_test(test_alert_text_cannot_inject_mail_headers),
        cmocka_unit_test(test_only_changed_alerts_are_printed_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
