#include "core/control/catalog/spec_fields.h"

#include "core/control/catalog/spec_cache.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/commands/rewrite_references.h"
#include "core/control/commands/validate.h"
#include "core/control/services/references.h"
#include "test.h"

static void runner_settings_cause_a_restart(void **state)
{
    (void)state;
    struct bytes hook = bytes_str("/bin/drain");
    const struct service_spec before = {.before_stop = {&hook, 1, 1000}};
    struct service_spec numa = before, grace = before, signal = before, timeout = before;
    struct service_spec copied = before, synchronous = before;

    copied.copies = &(struct copies_spec){.count = 1};
    synchronous.copies = &(struct copies_spec){.count = 1, .sync = SYNC_ENGINE_POSTGRES};
    numa.limits.numa_nodes = 1;
    grace.stop.grace_ms = 60000;
    signal.stop.signal = 2;
    timeout.before_stop.timeout_ms = 9000;
    assert_false(spec_same_process(&before, &numa));
    assert_false(spec_same_process(&before, &grace));
    assert_false(spec_same_process(&before, &signal));
    assert_false(spec_same_process(&before, &timeout));
    assert_false(spec_same_process(&before, &synchronous));
    assert_false(spec_same_process(&synchronous, &copied));
    assert_true(spec_same_process(&before, &copied));
}

static void daemon_enforced_settings_cause_no_restart(void **state)
{
    (void)state;
    const struct service_spec before = {.name = bytes_str("web")};
    const struct service_spec after = {
        .name = bytes_str("www"),
        .count = 3,
        .stop = {.signal = 15, .drain_delay_ms = 5000},
        .limits.disk_bytes = 1,
        .resources.cpu_millis = 500,
        .check = {.kind = CHECK_KIND_TCP},
        .partition = PARTITION_OWNER,
    };

    assert_true(spec_same_process(&before, &after));
}

static struct bytes db_is_store(const void *arg, struct bytes name)
{
    (void)arg;
    return bytes_equal_str(name, "db") ? bytes_str("store") : name;
}

static void a_rename_reaches_names_and_variables_at_any_depth(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct bytes db = bytes_str("db"), variable = bytes_str("at ${endpoint.db}");
    struct file_spec file = {.path = variable, .command = {&variable, 1, 0}};
    struct start_dependency dependency = {.service = db};
    const struct service_spec spec = {.tags = &db,
                                      .tags_n = 1,
                                      .files = &file,
                                      .files_n = 1,
                                      .depends_on = &dependency,
                                      .depends_on_n = 1};
    struct service_spec renamed =
        rewrite_references(&(struct name_mapping){db_is_store, NULL, &mem}, &spec);
    struct reference reference;
    uint32_t at = 0;

    assert_true(bytes_equal_str(renamed.files[0].command.argv[0], "at ${endpoint.store}"));
    assert_true(bytes_equal(renamed.files[0].path, variable));
    assert_true(bytes_equal(renamed.tags[0], db));
    assert_true(spec_uses_with_arg(&spec, "endpoint", db));
    assert_false(spec_uses_with_arg(&renamed, "endpoint", db));
    assert_true(references_next(&renamed, &at, &reference));
    assert_string_equal(reference.field_name, "depends_on");
    assert_true(bytes_equal_str(reference.name, "store"));
    assert_false(references_next(&renamed, &at, &reference));
    arena_deinit(&mem);
}

static void a_field_is_refused_below_its_level(void **state)
{
    (void)state;
    const struct service_spec spec = {.container = {.image = bytes_str("redis"), .shm_bytes = 1}};
    struct buf what = {0};

    assert_false(validate_is_unsupported(&spec, 4, &what));
    assert_true(validate_is_unsupported(&spec, 3, &what));
    assert_string_equal(buf_cstr(&what), "do not support container.shm_bytes");
    buf_deinit(&what);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(runner_settings_cause_a_restart),
        cmocka_unit_test(daemon_enforced_settings_cause_no_restart),
        cmocka_unit_test(a_rename_reaches_names_and_variables_at_any_depth),
        cmocka_unit_test(a_field_is_refused_below_its_level),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
