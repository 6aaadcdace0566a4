/* A response never loses a warning without saying so. */
#include "core/control/common/warnings.h"

#include "lib/base/buf.h"
#include "test.h"

#include <stdlib.h>
#include <string.h>

#define WARNING "; warning: the host path /srv/média is not copied"

static void each_warning_is_kept_or_counted(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct buf text = {0};

    buf_str(&text, "replication starts as soon as the other cluster becomes the standby");
    for (unsigned total = 0; total < 15; total++, buf_str(&text, WARNING)) {
        for (size_t max = 50; max <= text.len + 1; max++, arena_reset(&mem)) {
            const char *fitted = arena_str(&mem, warnings_fit(buf_bytes(&text), max, &mem));
            const char *rest = strstr(fitted, "; warning: ");
            unsigned long kept = 0;

            assert_true(strlen(fitted) <= max && strncmp(fitted, "replication", 11) == 0);
            if (max >= text.len)
                assert_string_equal(fitted, buf_cstr(&text));
            for (; rest && strncmp(rest, WARNING, strlen(WARNING)) == 0; rest += strlen(WARNING))
                kept++;
            if (rest && *rest)
                kept += strtoul(rest + strlen("; warning: "), NULL, 10);
            assert_int_equal(kept, total);
        }
    }
    buf_deinit(&text);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_warning_is_kept_or_counted)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
