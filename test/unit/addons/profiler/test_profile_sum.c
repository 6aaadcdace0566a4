/* Reports from profiles: tables, bottlenecks, text and HTML. */
#include "addons/profiler/profile_sum.h"

#include "addons/profiler/profile_page.h"
#include "addons/profiler/profile_text.h"
#include "test.h"

#include <string.h>

static struct buf text;
static json_t *report;

static int end(void **state)
{
    (void)state;
    buf_deinit(&text);
    json_decref(report);
    return 0;
}

/* JSON with ' for ". */
static void sum(const char *profiles)
{
    buf_reset(&text);
    for (; *profiles; profiles++)
        buf_byte(&text, *profiles == '\'' ? '"' : (uint8_t)*profiles);
    json_t *json = json_loads(buf_cstr(&text), 0, NULL);

    assert_non_null(json);
    json_decref(report);
    report = profile_sum_merge(json);
    json_decref(json);
    buf_reset(&text);
    profile_text_render(&text, report, /* wide= */ true);
}

static void says(const char *part)
{
    if (!strstr(buf_cstr(&text), part))
        fail_msg("no \"%s\" in:\n%s", part, buf_cstr(&text));
}

static void test_instances_add_up_and_recursion_counts_once(void **state)
{
    (void)state;
    sum("[{'name': 'a/0', 'cpu': {'t;main;f;f;g': 20, 't;main;f': 30}},"
        " {'name': 'a/1', 'cpu': {'t;main;f': 30, 't;main;h': 20},"
        "  'waits': {'t;main (a);poll (libc.so.6);[events]': 5}}]");
    says(" 60.0 %   80.0 %  f\n 20.0 %   20.0 %  g\n");
    says(" 80.0 %  ################        f\n 20.0 %  ####                     f\n");
    says("100.0 %  [events]             main (a)\n");
    buf_reset(&text);
    profile_text_folded(&text, report);
    says("t;main;f 60\n");
}

static void test_each_bottleneck_is_named(void **state)
{
    (void)state;
    sum("[{'figures': {'ms': 1000, 'user_ms': 300, 'system_ms': 650, 'busiest_ms': 950, 'queued_ms': 500,"
        "   'memory_first': 10485760, 'memory_last': 52428800, 'major_faults': 90},"
        "  'cpu': {'t;f': 3, 't;g': 1}, 'memory': {'t;load;memset (libc.so.6)': 9},"
        "  'waits': {'t;save;fsync (libc.so.6);[disk]': 400000, 't;x;[output]': 100}}]");
    says("75 % of its time is in f.");
    says("One thread is busy all the time");
    says("Kernel: 68 %");
    says("it waited 0.5 s for one");
    says("waited for it for 0.4 s, mostly in save.");
    says("from 10 to 50 MiB; new pages were mostly first used in load.");
    says("Paging: 90 pages");
    assert_null(strstr(buf_cstr(&text), "Output:"));
    sum("[{'figures': {'ms': 1000, 'user_ms': 20}, 'cpu': {'t;f': 3}, 'waits': {'t;[events]': 990000}}]");
    says("No bottleneck");
}

static void test_names_are_escaped(void **state)
{
    (void)state;
    sum("[{'name': '<b>', 'notes': ['\\u001b[2J', 7], 'figures': [], 'memory': 3,"
        "  'cpu': {'t;\\u0022><script>x\\u001b': 1, '': 1, ';;': 'x'}}]");
    assert_null(strchr(buf_cstr(&text), '\x1b'));
    buf_reset(&text);
    profile_page_render(&text, report);
    says("&#34;&#62;&#60;script&#62;x");
    assert_null(strstr(buf_cstr(&text), "<b>"));
    assert_null(strstr(buf_cstr(&text), "<script>x"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_instances_add_up_and_recursion_counts_once),
        cmocka_unit_test(test_each_bottleneck_is_named),
        cmocka_unit_test(test_names_are_escaped),
    };

    return cmocka_run_group_tests(tests, NULL, end);
}
