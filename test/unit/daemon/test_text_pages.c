#include "daemon/text_pages.h"

#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Returns this process's resident file-backed memory in KiB. */
static long of_files(void)
{
    char line[128];
    long ret = 0;
    FILE *status = fopen("/proc/self/status", "re");

    assert_non_null(status);
    while (fgets(line, sizeof(line), status)) {
        if (strncmp(line, "RssFile:", 8) == 0)
            ret = strtol(line + 8, NULL, 10);
    }
    fclose(status);
    return ret;
}

static void test_releasing_text_pages_reduces_resident_memory(void **state)
{
    (void)state;
    long before = of_files();

    text_pages_release();
    assert_in_range(of_files(), 1, before - 1);
    assert_int_equal(strtol("42", NULL, 10), 42); /* and all of it still runs */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_releasing_text_pages_reduces_resident_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
