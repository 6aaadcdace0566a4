#include "formats/spec/heal_file.h"

#include "reading.h"

#include <string.h>

static void refuse(const char *text, const char *error)
{
    struct reading r;
    struct heal_flows flows;

    reading_begin(&r, text);
    assert_int_equal(heal_file_read(&flows, r.text, &r.mem, &r.errors), SPEC_BAD);
    assert_only_error(&r, error);
    reading_end(&r);
}

static void every_key(void **state)
{
    (void)state;
    struct reading r;
    struct heal_flows f;

    reading_begin(&r, "flows:\n"
                      "  - name: hung\n    steps: [{do: restart, within: 90s}, {do: move}]\n"
                      "    budget: 3\n    per: 2h\n"
                      "  - {name: slow, when: alert slow-checks, steps: [{do: restart}]}\n"
                      "  - {name: bad-host, off: yes}\n"
                      "on: no\n");
    assert_int_equal(heal_file_read(&f, r.text, &r.mem, &r.errors), 0);
    assert_true(f.flows_n == 3 && !f.enabled);
    assert_true(f.flows[0].trigger == HEAL_TRIGGER_HUNG && f.flows[0].steps_n == 2);
    assert_true(f.flows[0].steps[0].timeout_ms == 90000 && f.flows[0].steps[1].timeout_ms == 60000);
    assert_true(f.flows[0].budget == 3 && f.flows[0].window_ms == 7200000);
    assert_true(f.flows[1].trigger == HEAL_TRIGGER_ALERT && f.flows[1].budget == 20);
    assert_true(bytes_equal_str(f.flows[1].rule, "slow-checks"));
    assert_true(f.flows[2].disabled);
    reading_end(&r);
}

static void errors_are_reported(void **state)
{
    (void)state;
    refuse("flows: [{name: x, steps: [{do: move}]}]", "1:9: flows.when: write crash-loop");
    refuse("flows: [{name: x, when: alert, steps: [{do: move}]}]", "1:25: flows.when: write");
    refuse("flows: [{name: x, when: alert a b, steps: [{do: move}]}]", "1:25: flows.when: write");
    refuse("flows: [{name: hung}]", "1:9: flows.steps is missing");
    refuse("flows: [{name: hung, steps: []}]", "1:29: flows.steps is empty");
    refuse("flows: [{name: hung, steps: [{do: reboot}]}]", "1:35: steps.do");
    refuse("flows: [{name: hung, steps: [{do: move, within: 5}]}]", "1:49: steps.within");
    refuse("flows: [{name: x, off: yes}, {name: x, off: yes}]", "1:37: flows: x is listed twice");
    refuse("", "0:0: workflows must be a map");
    refuse("{}\n---\n{}\n", "3:1: only one YAML document");
}

static void workflows_round_trip(void **state)
{
    (void)state;
    static const char text[] = "flows:\n"
                               "  - name: slow\n"
                               "    when: alert slow-checks\n"
                               "    for: 5s\n"
                               "    steps:\n"
                               "      - {do: restart, within: 700s}\n"
                               "      - {do: move, within: 2m}\n"
                               "    budget: 4\n"
                               "    per: 90m\n"
                               "  - name: hung\n"
                               "    off: true\n"
                               "on: no\n";
    struct reading r;
    struct heal_flows f;
    struct buf out = {0};

    reading_begin(&r, text);
    assert_int_equal(heal_file_read(&f, r.text, &r.mem, &r.errors), 0);
    heal_file_write(&out, &(struct heal_flow_list){
                              .flows = f.flows, .flows_n = f.flows_n, .enabled = f.enabled});
    assert_string_equal(buf_cstr(&out), text);
    buf_deinit(&out);
    reading_end(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_key),
        cmocka_unit_test(errors_are_reported),
        cmocka_unit_test(workflows_round_trip),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
