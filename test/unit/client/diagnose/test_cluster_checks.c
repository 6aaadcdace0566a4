#include "client/diagnose/cluster_checks.h"
#include "core/wire/gen/alert.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/telemetry.h"
#include "core/wire/gen/volume.h"

#include <string.h>

#include "test.h"

static const struct cluster_check *check_named(const char *name)
{
    for (size_t i = 0; i < cluster_checks_n; i++) {
        if (strcmp(cluster_checks[i].name, name) == 0)
            return &cluster_checks[i];
    }
    fail();
    return NULL;
}

static void half_of_the_voters_are_no_quorum(void **state)
{
    (void)state;
    struct member_info members[] = {
        {.name = bytes_str("h1"), .state = MEMBER_STATE_ALIVE, .is_voter = true},
        {.name = bytes_str("h2"), .state = MEMBER_STATE_LEFT, .is_voter = true}};
    struct findings f = {0};
    struct buf out = {0};

    check_named("hosts")->evaluate(&f, &(struct member_list){.members = members, .members_n = 2},
                                   0);
    findings_print(&out, &f);
    assert_string_equal(
        buf_cstr(&out),
        "ok       hosts         1 of 1 alive\n"
        "failed   quorum        only 1 of 2 voters are alive, so locks, jobs and failovers are blocked\n"
        "                       Bring the missing hosts back. If they are permanently lost, see `kith cluster voters reset`.\n"
        "\n1 problem, 0 warnings.\n");
    buf_deinit(&out);
    findings_deinit(&f);
}

static void an_outvoted_realm_is_a_failure(void **state)
{
    (void)state;
    struct bytes name = bytes_str("shop"), missing = bytes_str("a secret");
    struct realm_info realms[] = {
        {.name = name, .phase = REALM_PHASE_NO_QUORUM, .in_sync = true},
        {.name = name, .in_sync = true, .missing = &missing, .missing_n = 1},
        {.name = name, .since_ms = 1000},
        {.name = name, .since_ms = 59000}};
    struct findings f = {0};

    check_named("realms")->evaluate(&f, &(struct realm_list){.realms = realms, .realms_n = 4},
                                    60000);
    assert_int_equal(f.items[0].level, FINDING_FAILED);
    assert_int_equal(f.items[1].level, FINDING_WARNING);
    assert_int_equal(f.items[2].level, FINDING_WARNING);
    assert_int_equal(f.items[3].level, FINDING_OK);
    findings_deinit(&f);
}

static void a_failing_export_is_a_warning_for_a_minute(void **state)
{
    (void)state;
    const struct cluster_check *check = check_named("telemetry");
    struct telemetry_info info = {.exports = &(struct export_info){.failing_ms = 1000,
                                                                   .host = bytes_str("h1"),
                                                                   .error = bytes_str("refused")},
                                  .exports_n = 1};
    struct findings f = {0};

    assert_false(cluster_check_is_supported(check, &(struct info){0}));
    assert_true(cluster_check_is_supported(
        check, &(struct info){.counters = &(struct counter){.name = bytes_str("telemetry.sinks")},
                              .counters_n = 1}));
    check->evaluate(&f, &info, 61000);
    check->evaluate(&f, &info, 61001);
    assert_int_equal(f.items[0].level, FINDING_WARNING);
    assert_int_equal(f.items[1].level, FINDING_FAILED);
    findings_deinit(&f);
}

static void a_missing_permission_is_no_failure_but_silence_is(void **state)
{
    (void)state;
    struct findings f = {0};

    cluster_check_add_failure(&f, check_named("volumes"),
                              &(struct failed){.code = FAIL_CODE_NOT_ALLOWED});
    assert_int_equal(f.items[0].level, FINDING_SKIPPED);
    cluster_check_add_failure(&f, check_named("volumes"), NULL);
    json_t *json = findings_to_json(&f);

    assert_true(json_is_false(json_object_get(json, "ok")));
    assert_int_equal(json_array_size(json_object_get(json, "checks")), 2);
    json_decref(json);
    findings_deinit(&f);
}

static void a_host_without_members_has_not_joined(void **state)
{
    (void)state;
    struct findings f = {0};
    struct buf out = {0};

    check_named("hosts")->evaluate(&f, &(struct member_list){0}, 0);
    findings_print(&out, &f);
    assert_non_null(
        strstr(buf_cstr(&out), "failed   hosts         this host has not joined a cluster\n"));
    assert_non_null(strstr(buf_cstr(&out), "1 problem, 0 warnings."));
    buf_deinit(&out);
    findings_deinit(&f);
}

static void a_lost_volume_with_a_backup_is_to_be_restored(void **state)
{
    (void)state;
    struct bytes service = bytes_str("shop-media");
    struct volume_info volume = {.name = bytes_str("shop_uploads"),
                                 .stack = bytes_str("shop"),
                                 .host = bytes_str("?"),
                                 .services = &service,
                                 .services_n = 1,
                                 .backup_ms = 1};
    struct findings f = {0};
    struct buf out = {0};

    check_named("volumes")->evaluate(&f, &(struct volume_list){.volumes = &volume, .volumes_n = 1},
                                     0);
    findings_print(&out, &f);
    assert_non_null(strstr(buf_cstr(&out), "shop_uploads is on a host that is not in the cluster"));
    assert_non_null(strstr(buf_cstr(&out), "`kith restore -p shop --lost`"));
    buf_deinit(&out);
    findings_deinit(&f);
}

static void a_problem_and_its_alert_count_once(void **state)
{
    (void)state;
    /* Without a condition, as release 0.3.0 sends it. */
    struct service_info web = {
        .id = {{1}}, .name = bytes_str("web"), .problem = bytes_str("exited")};
    struct alert_info alerts[] = {{.rule = bytes_str("service-short"),
                                   .subject = web.name,
                                   .severity = ALERT_SEVERITY_CRITICAL},
                                  {.rule = bytes_str("service-short"),
                                   .subject = bytes_str("db"),
                                   .severity = ALERT_SEVERITY_CRITICAL}};
    struct findings f = {0};

    check_named("services")->evaluate(&f, &(struct services){.services = &web, .services_n = 1}, 0);
    check_named("alerts")->evaluate(&f, &(struct alert_list){.alerts = alerts, .alerts_n = 2}, 0);
    assert_true(f.items[1].duplicate && !f.items[2].duplicate);
    assert_int_equal(f.failures, 2);
    findings_deinit(&f);
}

static void a_service_between_two_crashes_is_not_called_healthy(void **state)
{
    (void)state;
    struct service_info web = {.id = {{1}},
                               .name = bytes_str("web"),
                               .count = 1,
                               .healthy = 1,
                               .condition = SERVICE_CONDITION_DEGRADED,
                               .problem = bytes_str("has crashed repeatedly")};
    struct alert_info alert = {
        .rule = bytes_str("crash-loop"), .subject = web.name, .severity = ALERT_SEVERITY_CRITICAL};
    struct findings f = {0};
    struct buf out = {0};

    check_named("services")->evaluate(&f, &(struct services){.services = &web, .services_n = 1}, 0);
    check_named("alerts")->evaluate(&f, &(struct alert_list){.alerts = &alert, .alerts_n = 1}, 0);
    findings_print(&out, &f);
    assert_non_null(strstr(buf_cstr(&out), "failed   services      web: has crashed repeatedly\n"));
    assert_int_equal(f.failures, 1);
    buf_deinit(&out);
    findings_deinit(&f);
}

static void an_uncounted_alert_is_not_printed_as_a_warning(void **state)
{
    (void)state;
    struct findings f = {0};
    struct buf out = {0};

    findings_add(&f, FINDING_FAILED, "services", NULL, "web has exited");
    findings_set_subject(&f, bytes_str("web"), "service-short");
    findings_add(&f, FINDING_WARNING, "alerts", NULL, "web lacks an instance");
    findings_match_alert(&f, bytes_str("web"), bytes_str("service-short"));
    findings_print(&out, &f);
    assert_string_equal(buf_cstr(&out), "failed   services      web has exited\n"
                                        "related  alerts        web lacks an instance\n"
                                        "\n1 problem, 0 warnings.\n");
    buf_deinit(&out);
    findings_deinit(&f);
}

static void only_a_missing_host_fails_the_status(void **state)
{
    (void)state;
    struct member_info members[] = {
        {.name = bytes_str("h1"), .state = MEMBER_STATE_ALIVE, .is_voter = true},
        {.name = bytes_str("h2"), .state = MEMBER_STATE_LEFT},
        {.name = bytes_str("h3"), .state = MEMBER_STATE_LEFT, .missing = true}};
    struct notice notices[] = {
        {.check = bytes_str("reboots"), .text = bytes_str("the window is open")},
        {.check = bytes_str("tokens"), .advice = bytes_str("Create a new one.")}};
    struct findings f = {0};

    check_named("upkeep")->evaluate(&f, &(struct notice_list){notices, 2}, 0);
    check_named("hosts")->evaluate(&f, &(struct member_list){.members = members, .members_n = 2},
                                   0);
    assert_int_equal(f.failures, 0);
    assert_int_equal(f.warnings, 1);
    uint32_t first = f.count;

    check_named("hosts")->evaluate(&f, &(struct member_list){.members = members, .members_n = 3},
                                   0);
    assert_int_equal(f.failures, 1);
    assert_true(bytes_equal_str(f.items[first].subject, "h3"));
    assert_string_equal(f.items[first].rule, "host-gone");
    findings_deinit(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(half_of_the_voters_are_no_quorum),
        cmocka_unit_test(an_outvoted_realm_is_a_failure),
        cmocka_unit_test(a_failing_export_is_a_warning_for_a_minute),
        cmocka_unit_test(a_missing_permission_is_no_failure_but_silence_is),
        cmocka_unit_test(a_host_without_members_has_not_joined),
        cmocka_unit_test(a_lost_volume_with_a_backup_is_to_be_restored),
        cmocka_unit_test(a_problem_and_its_alert_count_once),
        cmocka_unit_test(a_service_between_two_crashes_is_not_called_healthy),
        cmocka_unit_test(an_uncounted_alert_is_not_printed_as_a_warning),
        cmocka_unit_test(only_a_missing_host_fails_the_status),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
