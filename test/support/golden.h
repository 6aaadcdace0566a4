#ifndef KITH_TEST_GOLDEN_H
#define KITH_TEST_GOLDEN_H
/* Compares a text with a file of the repository. With KITH_UPDATE_GOLDEN=1 it writes the file, for review as a diff. */
#include "lib/base/buf.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "test.h"

/* `path` is relative to the root of the source tree. */
static inline void assert_golden(const char *path, struct buf *text)
{
    const char *rest = buf_cstr(text);
    char name[4096], line[4096];
    FILE *file;

    snprintf(name, sizeof(name), "%s/%s", KITH_SOURCE_ROOT, path);
    if (getenv("KITH_UPDATE_GOLDEN")) {
        assert_non_null(file = fopen(name, "w"));
        assert_true(fputs(rest, file) >= 0);
        assert_int_equal(fclose(file), 0);
    }
    assert_non_null(file = fopen(name, "r"));
    while (fgets(line, sizeof(line), file) && strncmp(rest, line, strlen(line)) == 0)
        rest += strlen(line);
    bool at_end = feof(file);

    fclose(file);
    if (!at_end || *rest)
        fail_msg("%s differs. If that is intended, run the test with KITH_UPDATE_GOLDEN=1.\n"
                 "expected: %sactual:   %.*s",
                 path, at_end ? "the end\n" : line, (int)strcspn(rest, "\n"), rest);
}

#endif
