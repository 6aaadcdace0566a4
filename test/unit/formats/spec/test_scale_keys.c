#include "formats/spec/keys/scale_keys.h"

#include "formats/spec/service_file.h"
#include "reading.h"

#define LEAST "service: a\nrun: {exec: [x]}\n"

static void refuse(const char *text, const char *error)
{
    struct service_file file = {0};
    struct reading r;

    reading_begin(&r, text);
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), SPEC_BAD);
    assert_only_error(&r, error);
    reading_end(&r);
}

static void initial_count_is_the_minimum(void **state)
{
    struct service_file file = {0};
    struct reading r;

    (void)state;
    reading_begin(&r, LEAST "scale: {min: 2, max: 5, strict: yes}\n");
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), 0);
    assert_true(file.specs[0].scale.min == 2 && file.specs[0].scale.max == 5 &&
                file.specs[0].scale.strict);
    assert_true(file.specs[0].scale.metric == SCALE_BY_CPU && file.specs[0].count == 2);
    reading_end(&r);
}

static void invalid_settings_are_reported(void **state)
{
    (void)state;
    refuse(LEAST "scale: {min: 3, max: 2}\n", "3:8: scale: min 3 is greater than max 2");
    refuse(LEAST "scale: {min: 1}\n", "3:8: scale.max is missing; write max: 10");
    refuse(LEAST "scale: {max: 5}\ncount: 3\n", "4:8: count: cannot be used with scale");
    refuse(LEAST "scale: {min: 0, max: 5}\n",
           "3:8: scale.min: 0 requires by: queue, or by: requests and `mesh:` or a port");
    refuse(LEAST "scale: {max: 5, by: latency}\n", "3:8: scale.by: latency requires an SLO");
    refuse(LEAST "scale: {max: 5, at_once: 3}\n",
           "3:8: scale.at_once: applies only to by: requests");
    refuse(LEAST "scale: {max: 5}\njob: manual\n", "3:8: scale: a job cannot be autoscaled");
}

static void instances_are_sized_within_bounds(void **state)
{
    struct service_file file = {0};
    struct reading r;

    (void)state;
    reading_begin(&r,
                  LEAST "scale: {min: 2, max: 2, cpu: {min: 250m, max: 2}, memory: {max: 1GiB}}\n");
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), 0);
    const struct scale_spec *s = &file.specs[0].scale;

    assert_true(s->cpu_min == 250 && s->cpu_max == 2000);
    assert_true(s->memory_min == 0 && s->memory_max == 1 << 30);
    reading_end(&r);
    refuse(LEAST "scale: {max: 2, by: requests, cpu: {min: 3, max: 2}}\n",
           "3:8: scale.cpu: min is greater than max");
    refuse(LEAST "scale: {max: 2, cpu: {max: 2}}\n",
           "3:8: scale.cpu: the instance count already scales by CPU");
    refuse(LEAST "scale: {max: 2, memory: {min: 1GiB}}\n", "3:25: scale.memory.max is missing");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(initial_count_is_the_minimum),
        cmocka_unit_test(invalid_settings_are_reported),
        cmocka_unit_test(instances_are_sized_within_bounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
