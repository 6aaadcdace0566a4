/* Whether SIGTERM is for the daemon or for the whole system, as a program says that stands in for systemctl. */
#include "test.h"

#include "daemon/system_down.h"
#include "rig.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* What it does when it is run. */
static bool says(const char *script)
{
    char *folder = rig_folder();
    char path[512];
    snprintf(path, sizeof path, "%s/systemctl", folder);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fprintf(file, "#!/bin/sh\n%s\n", script);
    fclose(file);
    chmod(path, 0755);
    bool stopping = system_says_stopping(path);
    rig_remove(folder);
    free(folder);
    return stopping;
}

static void a_system_that_stops_is_told_from_one_that_goes_on(void **state)
{
    (void)state;
    assert_true(says("[ \"$1\" = is-system-running ] && echo stopping; exit 1"));
    assert_false(says("echo running"));
    assert_false(says("echo degraded; exit 1"));
    assert_false(says("echo stopping by and by"));
    assert_false(says("exit 1"));
}

static void without_an_answer_it_goes_on(void **state)
{
    (void)state;
    assert_false(system_says_stopping("/nowhere/systemctl"));
    assert_false(says("sleep 1000"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_system_that_stops_is_told_from_one_that_goes_on),
        cmocka_unit_test(without_an_answer_it_goes_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
